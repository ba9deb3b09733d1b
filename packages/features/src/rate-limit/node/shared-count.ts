/** Warns of two Express limiters without a `prefix` that have different limits and count the same key. */

import { warnOnce } from "@hearsay/node/log/process-warning";

/** The options that express-rate-limit passes to its store. Version 6 has `max` in place of `limit`. */
type Settings = { readonly windowMs: number } & Partial<Record<"limit" | "max" | "keyGenerator", unknown>>;

/** The latest key and its limit, by ring and window length. Limiters with key generators of their own may never share a key. */
const latestUses = new WeakMap<object, Map<number, { key?: string; limit?: string; hasWarned?: true }>>();

/** Returns a function that takes the key of each hit. */
export function watchSharedCount(ring: object, settings: Settings): (key: string) => void {
  const { windowMs, keyGenerator } = settings;
  const limit = String(settings.limit ?? settings.max);
  const windows = latestUses.get(ring) ?? latestUses.set(ring, new Map()).get(ring)!;
  const latest = windows.get(windowMs) ?? windows.set(windowMs, {}).get(windowMs)!;
  const onKey = (key: string) => {
    if (latest.limit !== limit && latest.key === key && !latest.hasWarned) {
      latest.hasWarned = true;
      warnOnce(
        "HEARSAY_SHARED_COUNT",
        `two rate limiters (limits ${latest.limit} and ${limit} per ${windowMs} ms) are sharing the same per-client count; ` +
          'give each store its own prefix: expressStore(node, { prefix: "login" })',
      );
    }
    latest.key = key;
    latest.limit = limit;
  };
  // Default key generators give equal keys, so the warning needs no hit. Only the source text identifies such a generator.
  if (keyGenerator === undefined || String(keyGenerator).includes(".xForwardedForHeader(")) onKey("default key");
  return onKey;
}
