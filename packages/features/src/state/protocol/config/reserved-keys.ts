/** Shared keys that belong to Hearsay itself. The public API neither shows nor writes them. */

/** Before the name of a published file. */
export const filePrefix = "\0file/";
/** Before the name of a staged roll-out. */
export const rolloutPrefix = "\0rollout/";
/** Before the name of a scheduled job. */
export const jobPrefix = "\0job/";
/** Before the records that gateways share about their devices. */
export const devicePrefix = "\0device/";

/** The first two are before the name of a deleted counter, and before the mark of `clock-mark.ts`. */
const prefixes = ["\0counter/", "\0clock/", filePrefix, rolloutPrefix, jobPrefix, devicePrefix];

/** The prefix that makes a shared key a reserved one. Undefined for other keys. */
export function reservedPrefixOf(key: string): string | undefined {
  return key.startsWith("\0") ? prefixes.find((prefix) => key.startsWith(prefix)) : undefined;
}

export type KeyKind = "public" | "reserved";

export function kindOfKey(key: string): KeyKind {
  return reservedPrefixOf(key) === undefined ? "public" : "reserved";
}
