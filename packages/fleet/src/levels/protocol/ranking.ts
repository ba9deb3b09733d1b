/**
 * Rendezvous hashing: every member computes the same order of the names for a key, without an election. If a member fails, only
 * the members after it move up.
 */

import { fnvBasis, fnvText } from "@hearsay/core";
import { finish } from "@hearsay/mesh/peers/hash";

/** Score of a name for a key: FNV-1a with a final mix, 32 bits. The highest score is the first. */
export function scoreOf(name: string, key: number): number {
  // FNV alone gives names that differ only at their ends similar high bits.
  return finish(fnvText(name, fnvBasis ^ key));
}

/**
 * Number of names before `own` in the order for the key, counted up to `limit`.
 * @param others may contain `own`
 */
export function rankOf(own: string, others: Iterable<string>, key: number, limit = Number.POSITIVE_INFINITY): number {
  const score = scoreOf(own, key);
  let rank = 0;
  for (const other of others) {
    const theirs = scoreOf(other, key);
    if ((theirs > score || (theirs === score && other < own)) && ++rank >= limit) break;
  }
  return rank;
}

/** The key that decides which bridges relay the events of a member: 21 bits, not 0. @param upperName its name in the upper pool */
export function senderKeyOf(upperName: string): number {
  return scoreOf(upperName, 0) >>> 11 || 1;
}
