/** All limits of this package; `docs/reference/wire-limits.md` explains them. The unit is bytes unless the name says otherwise. */

/** A label, in UTF-8. */
export const maxLabelBytes = 255;
/** A member's name, in UTF-8. memberlist has no limit, but by default the names are host names. */
export const maxNameBytes = 255;
/** A member's meta. memberlist checks it only when sending; here it is also checked on receipt. */
export const maxMetaBytes = 512;
/** Part of a compound message: its length field has 16 bits. */
export const maxPartBytes = 65_535;
/** Largest UDP payload over IPv4. */
export const maxDatagramBytes = 65_507;
/** Levels of compound and compress messages inside each other. Real senders use two. */
export const maxNesting = 4;
/** Default for the total size of one packet after decompression. */
export const maxPacketInflatedBytes = 1024 * 1024;
/** Default for the size of a stream message after decompression. */
export const maxStreamInflatedBytes = 40 * 1024 * 1024;
/** Encrypted stream message, as given by its length field. */
export const maxSealedStreamBytes = 20 * 1024 * 1024;
/** Default for the buffered bytes of one stream: more than the largest encrypted message with its header and label. */
export const maxStreamBytes = 40 * 1024 * 1024;
/** Default for the number of entries in a push/pull. */
export const maxPushPullNodes = 1_048_576;
/** User state of a push/pull, and a user message on a stream. */
export const maxUserStateBytes = 20 * 1024 * 1024;
/** Levels of nested MessagePack values, in unknown fields and in arbitrary values. */
export const maxMsgpackDepth = 32;
