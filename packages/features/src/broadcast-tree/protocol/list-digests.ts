/**
 * Anti-entropy for the member list of a large pool. Each ack carries a digest of its sender's list, and a node whose probes find
 * another digest than its own starts a push/pull.
 *
 *     0xfa   living members, u32   checksum, i32   1 if the list has settled, else 0. In a rush of joins: if it is whole
 */
import { digestType, type Endpoint, type Member } from "@hearsay/core";
import type { ZoneScope } from "@hearsay/mesh/extension";
import type { JoinRush } from "./join-rush.ts";

export const digestBytes = 10;
/** A list has settled if it has not changed for this many gossip intervals. No news is then on its way. */
const settleIntervals = 3;
/** A list that is longer by this factor shows that this node is behind, even while the lists change. */
const aheadFactor = 1.1;
/**
 * Consecutive differing digests that cause an exchange, with settled lists and with changing ones. After a single one, the peer
 * may be the member that is behind.
 */
const settledMismatches = 2;
const changingMismatches = 15;
/** Other zones get digests only for this long after a change: probe intervals. */
const recentIntervals = 15;
/** Limit of the exponential backoff after exchanges that did not end the difference. */
const maxBackoff = 16;

export class ListDigests {
  readonly #scope: ZoneScope;
  readonly #rush: JoinRush;
  #checksum = 0;
  #changedAt = Number.NEGATIVE_INFINITY;
  #mismatches = 0;
  #backoff = 1;
  /** A peer with a much longer list. This node pulls that list at `at`, unless the news has arrived by then. */
  #ahead: { readonly peer: Endpoint; readonly count: number; readonly at: number } | undefined;

  constructor(scope: ZoneScope, rush: JoinRush) {
    this.#rush = rush;
    this.#scope = scope;
  }

  get isSettled(): boolean {
    this.noteChange();
    return this.#scope.now - this.#changedAt >= this.#settleMs;
  }

  get deadline(): number {
    return this.#ahead?.at ?? Number.POSITIVE_INFINITY;
  }

  noteChange(): void {
    const { membersChecksum } = this.#scope.serf.swim;
    if (membersChecksum === this.#checksum) return;
    this.#changedAt = this.#scope.now;
    this.#checksum = membersChecksum;
  }

  /** Returns this node's digest, followed by the payload of an ack to a member. */
  prepend(to: string, payload: Uint8Array | null): Uint8Array | null {
    const { zone, now, config } = this.#scope;
    if (!zone.has(to) && now - this.#changedAt > recentIntervals * config.probeIntervalMs) return payload;
    const { aliveCount, membersChecksum } = this.#scope.serf.swim;
    const bytes = new Uint8Array(digestBytes + (payload?.length ?? 0));
    const view = new DataView(bytes.buffer);
    view.setUint8(0, digestType);
    view.setUint32(1, aliveCount);
    view.setInt32(5, membersChecksum);
    view.setUint8(9, Number(this.#rush.isOn ? this.#rush.isWhole(this.isSettled) : this.isSettled));
    if (payload) bytes.set(payload, digestBytes);
    return bytes;
  }

  /** Compares the digest in the payload of a peer's ack, if there is one. Returns the rest of the payload. */
  take(peer: Member, payload: Uint8Array | null): Uint8Array | null {
    if (payload?.[0] !== digestType || payload.length < digestBytes) return payload;
    const view = new DataView(payload.buffer, payload.byteOffset);
    this.#compare(peer, view.getUint32(1), view.getInt32(5), view.getUint8(9) === 1);
    return payload.length > digestBytes ? payload.subarray(digestBytes) : null;
  }

  /**
   * Pulls the seed's list once more. News of members that join at the same time ends at each joiner that had them in its first list,
   * and so misses many of the others.
   */
  pullAgain(seed: Endpoint): void {
    this.#ahead ??= { peer: seed, count: Number.POSITIVE_INFINITY, at: this.#scope.now + this.#settleMs };
  }

  handleTimeout(now: number): void {
    const ahead = this.#ahead;
    if (!ahead || now < ahead.at) return;
    this.#ahead = undefined;
    if (this.#isBehind(ahead.count) && (Number.isFinite(ahead.count) || this.#scope.isLargePool))
      this.#sync(ahead.peer, true);
  }

  #compare({ name, endpoint: peer }: Member, count: number, checksum: number, isPeerSettled: boolean): void {
    const { now, serf, zone } = this.#scope;
    if (checksum === serf.swim.membersChecksum) {
      this.#mismatches = 0;
      this.#backoff = 1;
      this.#rush.onEqualList();
      return;
    }
    if (count !== serf.swim.aliveCount && this.#rush.isOn) {
      if (this.#rush.onOtherList(count, isPeerSettled, now - this.#changedAt)) serf.swim.syncWith(peer, true, now);
      return;
    }
    // If this node's whole zone is behind, the next digest will be equal again.
    this.#mismatches += zone.has(name) ? 1 : settledMismatches;
    const mismatches = this.#mismatches / this.#backoff;
    if (this.#isBehind(count)) {
      if (mismatches >= 1) this.#ahead ??= { peer, count, at: now + this.#settleMs / 2 };
    } else if (mismatches >= (isPeerSettled && this.isSettled ? settledMismatches : changingMismatches)) {
      this.#sync(peer, false);
    }
  }

  #sync(peer: Endpoint, isPull: boolean): void {
    const { now, serf } = this.#scope;
    if (!serf.swim.syncWith(peer, isPull, now)) return;
    this.#mismatches = 0;
    this.#backoff = Math.min(1.5 * this.#backoff, maxBackoff);
  }

  #isBehind(count: number): boolean {
    return count > this.#scope.serf.swim.aliveCount * aheadFactor;
  }

  get #settleMs(): number {
    const { config, lateness, now } = this.#scope;
    return settleIntervals * config.gossipIntervalMs + lateness.allowanceMs(now);
  }
}
