/**
 * Reads the deletions of counters in the stored data of 0.13.0 and earlier. Such a deletion is a record: a shared key with a time, which
 * voids all instances born until then. A further key, the watermark, says that a full table has dropped expired instances early.
 */
import { FixedReader } from "@hearsay/wire";
import { largestTime } from "../table/counter-names.ts";

/** Prefix of the shared keys that are reserved for counters. No counter has the empty name, so the watermark's key is this prefix. */
const prefix = "\0counter/";

export type SharedKeys = { getShared(key: string): { readonly value: Uint8Array } | undefined };

/** The time in a counter's record: wall-clock ms. -1: the counter has no record. */
export function recordedDeletion(keys: SharedKeys, counter: string): number {
  return (counter !== "" && decodeDeletion(keys.getShared(prefix + counter)?.value)) || -1;
}

/** The expiry up to which instances have been dropped: wall-clock ms. */
export function watermarkOf(keys: SharedKeys): number {
  return decodeDeletion(keys.getShared(prefix)?.value);
}

/** The time in a record or a watermark: wall-clock ms. 0: missing or invalid. */
export function decodeDeletion(value: Uint8Array | undefined): number {
  if (value?.length !== 8) return 0;
  const ms = new FixedReader(value).f64();
  return ms > 0 && ms <= largestTime ? ms : 0;
}
