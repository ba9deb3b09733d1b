/** The limits and intervals of all channels of a node. */

/** Over several zones: most channels of a node that are in use. */
export const maxChannels = 1024;
/** Closed channels of which a node remembers the number of its last message. */
export const maxClosed = 16_384;
/** Channels without subscribers stay open for their messages: one for this many bytes of `maxTotalBytes`, and at least `maxChannels`. */
export const channelBytes = 4096;
/**
 * Over several zones, a new bridge greets the members of its zone that use channels in this one, which has no messages. They then greet
 * the bridge in their channels.
 */
export const callChannel = "\0";
/** A bridge closes the channels that no program uses any more at this interval: ms. */
export const cleanMs = 60_000;
/** A bridge that takes part in as many channels as it can looks at these intervals for some that no program uses any more: ms. */
export const spaceMs = 1000;
/** And at this one, it asks the members whether they still use theirs: ms. */
export const askMs = 60_000;
/** Packets that may wait when it asks about a further channel. The others are asked about another time. */
export const maxAsking = 2048;
/** Most channels whose timers run in one call. More would delay probes. */
export const maxDue = 4096;
/** A new bridge may not know the bridges of other zones yet: ms. */
export const newBridgeMs = 3000;
