/**
 * The message types of Hearsay's extensions: the first byte of a memberlist user message, or of the body in its envelope. Members of
 * all releases share a pool, so a byte never changes its meaning.
 */

/** Serf uses no type from here up. */
export const firstExtensionType = 0xe0;

export const stateMessageType = 0xe0;
export const envelopeType = 0xe1;
/** The last message of an exchange by stream, which the state machine handles. The rest is its payload. */
export const streamPushType = 0xe2;
/** Between zones, without content: the sender leaves, and does not answer the receiver. */
export const wideRefusalType = 0xe3;
export const readinessMessageType = 0xe4;
/** The handshake of a long-lived connection. */
export const connectionMessageType = 0xe5;
/** Requests to one member and their replies, as frames of a connection. */
export const requestMessageType = 0xe6;
export const counterMessageType = 0xe8;
export const aggregateMessageType = 0xe9;
export const clockNoticeType = 0xea;
export const crashMessageType = 0xeb;
export const channelMessageType = 0xec;
export const claimMessageType = 0xed;
export const cutMessageType = 0xee;
export const treeMessageType = 0xef;
export const levelsMessageType = 0xf0;
export const fileMessageType = 0xf1;
/** Requests of devices, which are not members, and the replies. No envelope: the device's name is in the message. */
export const deviceMessageType = 0xf2;
