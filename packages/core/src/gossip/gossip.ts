/**
 * Gossip: sends the waiting broadcasts to random members, and adds them to other packets that have space left (SWIM section
 * 4.1; memberlist state.go gossip).
 *
 * A round goes to `gossipNodes` members, at most once per `gossipIntervalMs`. memberlist's gossip timer always runs. Here the
 * timer is only set while broadcasts wait: an idle node does not wake up, and a broadcast after an idle time is sent almost at
 * once, not half an interval later.
 *
 * In pools of up to `2 * gossipNodes + 1` members, each member sends each broadcast to all others, unless the broadcasts fill
 * more than a packet. memberlist's random targets, and its count of the copies in pings and acks, can leave out a member. No
 * push/pull would repair that for a query. A target that drops out between two rounds lowers the limit, so that this node can
 * leave out one member. The other members still forward the broadcast.
 */

import { copiesPerZone } from "../context/peer-choice.ts";
import { maxParts, type Shared } from "../context/shared.ts";
import { TimerKind } from "../context/timers.ts";
import { retransmitLimit } from "../model/formulas.ts";
import type { Member } from "../model/member.ts";
import { MemberState } from "../model/messages.ts";

/** Longest wait before the first round, as a share of the interval, so that broadcasts queued together share a packet. */
const burstShare = 0.05;

/** Longest member list, dead and left members included, that is searched for each packet. */
const maxSearched = 16;

export class Gossip {
  readonly #s: Shared;
  #lastRound = Number.NEGATIVE_INFINITY;
  /** Names of the members of a small pool, which get gossip in turns: the next one first. */
  #turns: readonly string[] = [];

  constructor(shared: Shared) {
    this.#s = shared;
  }

  /** A broadcast is waiting: sets the timer of the next round unless it is set. */
  schedule(): void {
    const s = this.#s;
    const interval = s.config.gossipIntervalMs;
    if (interval <= 0 || s.timers.get(TimerKind.gossip) !== undefined) return;
    const soon = s.now + s.rng.jitter.float() * interval * burstShare;
    s.timers.set(TimerKind.gossip, 0, Math.max(soon, this.#lastRound + s.rng.jitter.jitter(interval, 0.1)));
  }

  /** One round: a packet of broadcasts for each of the random targets. Members that have left get none. */
  onTick(): void {
    const s = this.#s;
    if (this.#waiting() === 0) return;
    const targets = this.targets(s.config.gossipNodes);
    // Without a target, the broadcasts wait for the next member to join.
    if (targets.length === 0) return;
    s.counters.gossipRounds++;
    this.#lastRound = s.now;
    for (const gossipTo of targets) s.sends.push({ gossipTo });
    s.timers.set(TimerKind.gossip, 0, s.now + s.rng.jitter.jitter(s.config.gossipIntervalMs, 0.1));
  }

  /**
   * Appends to `parts` the broadcasts that fit into `byteBudget` bytes: membership changes first, then user messages. A share
   * of the budget (`userShare`) is kept for user messages if any wait. A backlog of user messages has packets of its own
   * (`backlog-sender.ts`).
   * @param isRound whether the packet belongs to a gossip round. In small pools, the copies in other packets leave one
   *   transmission for each member, because they can all go to the same one.
   * @returns the bytes appended, without framing
   */
  fill(parts: Uint8Array[], byteBudget: number, isRound: boolean): number {
    const s = this.#s;
    const few = this.#fewTargets();
    const limit = this.transmitLimit(few);
    const reserved = few && !isRound && s.config.gossipIntervalMs > 0 ? few.length : 0;
    const messages = s.hasBacklog ? undefined : s.messageQueue;
    let userBytes = messages === undefined ? 0 : messages.bytes + 2 * messages.length;
    for (const queue of s.userQueues) userBytes += queue.bytes + 2 * queue.length;
    const kept = Math.min(userBytes, Math.floor(byteBudget * s.config.userShare));
    const memberByteBudget = byteBudget - kept;
    const before = parts.length;
    let left = byteBudget - s.memberQueue.take(parts, 2, memberByteBudget, maxParts - 1 - before, limit, reserved);
    for (const queue of s.userQueues) {
      if (queue.length > 0) left -= queue.take(parts, 2, left, maxParts - 1 - parts.length, limit, reserved);
    }
    if (messages !== undefined && messages.length > 0) {
      left -= messages.take(parts, 2, left, maxParts - 1 - parts.length, limit, reserved);
    }
    return byteBudget - left - 2 * (parts.length - before);
  }

  /**
   * Number of transmissions of each broadcast. In small pools there is at least one for each other member: the logarithm alone
   * gives two in a pool of four with the local profile, and then one leave in thirty reaches some member too late.
   */
  transmitLimit(few = this.#fewTargets()): number {
    const { config, members } = this.#s;
    const others = few?.length ?? Math.min(members.aliveCount - 1, 2 * config.gossipNodes);
    return Math.max(1, others, retransmitLimit(config.retransmitMult, members.length));
  }

  /** Up to `count` members that get gossip: random ones, or in small pools those that have waited longest for their turn. */
  targets(count: number): readonly Member[] {
    const { members, peers, rng } = this.#s;
    const isTarget = (member: Member) => this.#wantsGossip(member);
    const few = this.#fewTargets();
    if (few === undefined) return peers.random(count, this.transmitLimit(few), copiesPerZone, rng.gossip, isTarget);
    const chosen = members.random(few.length, rng.gossip, isTarget);
    // Members without a turn so far come first, in random order.
    chosen.sort((a, b) => this.#turns.indexOf(a.name) - this.#turns.indexOf(b.name));
    const later = chosen.splice(count);
    this.#turns = [...later, ...chosen].map(({ name }) => name);
    return chosen;
  }

  /**
   * The members that get gossip, if each of them can get every broadcast. These are the living ones and those that have died a
   * short time ago. Undefined in larger pools.
   */
  #fewTargets(): readonly Member[] | undefined {
    const { config, members } = this.#s;
    const most = 2 * config.gossipNodes;
    if (members.length > maxSearched || members.aliveCount - 1 > most) return undefined;
    const targets = members.all().filter((member) => this.#wantsGossip(member));
    return targets.length <= most ? targets : undefined;
  }

  #waiting(): number {
    const s = this.#s;
    let waiting = s.memberQueue.length + (s.hasBacklog ? 0 : s.messageQueue.length);
    for (const queue of s.userQueues) waiting += queue.length;
    return waiting;
  }

  #wantsGossip({ name, state, since }: Member): boolean {
    const s = this.#s;
    if (name === s.name) return false;
    if (state === MemberState.dead) return s.now - since <= s.config.gossipToTheDeadMs;
    return state !== MemberState.left;
  }
}
