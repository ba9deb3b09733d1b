/**
 * Counters beside members and files of 0.13.0, which know no marks. Their deletion is a record: a shared key with a time, which voids all
 * instances born until then. Each instance takes one of their 16,384 places, and a full table announces by a watermark that it has dropped
 * expired instances early. Stored records must stay readable. All else ends with the support of that release.
 */
import { FixedReader, FixedWriter } from "@hearsay/wire";
import { StateError } from "../../../state/protocol/config/errors.ts";
import type { ReplicatedState } from "../../../state/protocol/replicated-state.ts";
import { graceMs } from "../table/counter-limits.ts";
import { largestTime } from "../table/counter-names.ts";

/** Prefix of the shared keys that are reserved for counters. No counter has the empty name, so the watermark's key is this prefix. */
const prefix = "\0counter/";
/** Exists while a bridge lists a member of 0.13.0, which the members of other zones cannot see. */
const presenceKey = `${prefix}\0previous release`;
/** The life of a record: ms, 7 days. */
const recordMs = 7 * 24 * 3600 * 1000;

/** A table with more names rounds the times of new instances. */
export const maxExactNames = 1024;
/** The longest step of rounded times: ms. It exceeds the usual difference between clocks plus the delay of a new counter. */
const longestStepMs = 10_000;
/** A time to live has at least this many steps. */
const stepsInTtl = 10;
/** A step begins this share of its length before a round time, so that clocks around a full minute fall into one step. */
const leadShare = 0.25;

export type SharedKeys = { getShared(key: string): { readonly value: Uint8Array } | undefined };

/** The time in a counter's record: wall-clock ms. -1: the counter has no record. */
export function recordedDeletion(keys: SharedKeys, counter: string): number {
  return (counter !== "" && decodeDeletion(keys.getShared(prefix + counter)?.value)) || -1;
}

/** The expiry up to which members of 0.13.0 have dropped instances: wall-clock ms. */
export function watermarkOf(keys: SharedKeys): number {
  return decodeDeletion(keys.getShared(prefix)?.value);
}

/** Throws StateError. @param deletedAt wall-clock ms */
export function writeRecord(state: ReplicatedState, counter: string, deletedAt: number, now: number): void {
  state.setShared(prefix + counter, encodeDeletion(deletedAt), now, recordMs);
}

/** Tells all zones, for a few minutes, that the scope has a member of 0.13.0. */
export function announcePreviousRelease(state: ReplicatedState, now: number): void {
  try {
    state.setShared(presenceKey, Uint8Array.of(1), now, graceMs);
  } catch (error) {
    // Health reports a full map.
    if (!(error instanceof StateError)) throw error;
  }
}

export function isPreviousReleaseAnnounced(keys: SharedKeys): boolean {
  return keys.getShared(presenceKey) !== undefined;
}

/** @param ms wall-clock time */
export function encodeDeletion(ms: number): Uint8Array {
  return new FixedWriter().f64(ms).finish();
}

/** Inverse of `encodeDeletion`. 0: missing or invalid. */
export function decodeDeletion(value: Uint8Array | undefined): number {
  if (value?.length !== 8) return 0;
  const ms = new FixedReader(value).f64();
  return ms > 0 && ms <= largestTime ? ms : 0;
}

/**
 * The first and the last moment that count as the time of a creation, so that members which create a counter together choose one name.
 * A ttl with a fraction of a second is usually computed from a deadline. It differs between members, so rounding would gain nothing.
 */
export function stepAround(wallMs: number, ttlMs: number | undefined): readonly [first: number, last: number] {
  if ((ttlMs ?? 0) % 1000 !== 0) return [wallMs, wallMs];
  const stepMs = Math.min(longestStepMs, Math.ceil((ttlMs ?? Number.POSITIVE_INFINITY) / stepsInTtl));
  const first = wallMs - ((wallMs + Math.floor(stepMs * leadShare)) % stepMs);
  return [first, first + stepMs - 1];
}
