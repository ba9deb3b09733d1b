/**
 * Absence: a time in which this node has heard no peer, because its machine was suspended or cut off. Members may have left or
 * failed meanwhile. Peers forget such members after `gossipToTheDeadMs`, and would take this node's old entries for joins.
 *
 * After an absence, each living member is therefore unverified, and this node omits it from its lists and gossip. A peer's list or
 * the member's own ack verifies it. A member that stays unverified while peers answer becomes suspect.
 *
 * The packets and connections that the kernel has queued during a pause are as old as the list, so they verify no member.
 */

import type { Shared } from "../context/shared.ts";
import { TimerKind } from "../context/timers.ts";
import { suspicionMinMs } from "../model/formulas.ts";
import { isDeadOrLeft } from "../model/member.ts";
import { MemberState, type PushPullNode } from "../model/messages.ts";
import type { Checks } from "../suspicion/checks.ts";
import { setNewest } from "../util/bounded.ts";

/** Most pings to unverified members in one probe interval. */
const pingsPerRound = 32;
const pingsBeforeSuspicion = 3;

/** The pings to an unverified member. They have one sequence number, so that a late ack counts. */
interface Inquiry {
  readonly seqNo: number;
  pings: number;
}

export class Absence {
  readonly #s: Shared;
  readonly #checks: Checks;
  readonly #onMissing: (name: string) => void;
  /** Key: name of the member. */
  readonly #unverified = new Map<string, Inquiry>();
  /** `returning`: a peer was heard again, but has not replied with its list. */
  #state: "present" | "absent" | "returning" = "present";
  /** Until when input may stem from the absence: ms. */
  #wakingUntil = Number.NEGATIVE_INFINITY;
  #heardAt = Number.POSITIVE_INFINITY;
  /** `#heardAt` by the wall clock, because the monotonic clock may stop while a machine is suspended. */
  #heardAtWall = Number.POSITIVE_INFINITY;

  /** @param onMissing called for a member that answers no ping, and that no peer has listed as alive */
  constructor(shared: Shared, checks: Checks, onMissing: (name: string) => void) {
    this.#s = shared;
    this.#checks = checks;
    this.#onMissing = onMissing;
  }

  /** Detects an absence. To be called before this node sends a list or gossip. */
  review(): void {
    if (this.#state === "absent" || !this.#isSilenceLong()) return;
    const s = this.#s;
    this.#state = "absent";
    s.timers.clear(TimerKind.absence);
    if (s.members.aliveCount > 1) this.#wakingUntil = s.now + s.config.probeTimeoutMs;
    for (const member of s.members.all()) {
      if (member.name === s.name || isDeadOrLeft(member)) continue;
      this.#doubt(member.name);
      if (member.state === MemberState.alive) s.memberQueue.remove(member.name);
    }
  }

  /** The entries of this node's list that peers may get. */
  verifiedOf(nodes: PushPullNode[]): PushPullNode[] {
    this.review();
    return this.#unverified.size === 0 ? nodes : nodes.filter(({ name }) => !this.#unverified.has(name));
  }

  /** Whether this node has just woken, and has had no time to verify its members. */
  get isWaking(): boolean {
    const { config, lateness, now } = this.#s;
    this.review();
    if (now < this.#wakingUntil) return true;
    if (this.#state === "present" || this.#unverified.size === 0) return false;
    // A process that swaps, or that runs its program's overdue timers first, reads the old input later.
    return lateness.hasUnread || lateness.longestSince(now - config.probeTimeoutMs) > 0;
  }

  /** An alive message has changed a member's entry. Returns whether the message is recent, so that this node may gossip it. */
  onAlive(name: string): boolean {
    if (!this.isWaking) {
      this.settle(name);
      return true;
    }
    this.#doubt(name);
    this.#s.timers.set(TimerKind.absence, 0, this.#s.timers.get(TimerKind.absence) ?? this.#s.now);
    return false;
  }

  /** A ping, an ack or a list of a peer has arrived. */
  onHeard(): void {
    const { options, timers, now } = this.#s;
    this.review();
    this.#heardAt = now;
    this.#heardAtWall = options.wallNow?.() ?? now;
    if (this.#state !== "absent") return;
    this.#state = "returning";
    if (this.#unverified.size > 0) timers.set(TimerKind.absence, 0, now);
  }

  /** A peer's list has arrived, and is merged next. `isReply`: this node has asked for the list. */
  onList(nodes: readonly PushPullNode[], isReply: boolean): void {
    this.onHeard();
    if (isReply) this.#state = "present";
    if (this.#unverified.size === 0 || (this.isWaking && !isReply)) return;
    for (const { name, state } of nodes) if (state === MemberState.alive) this.settle(name);
  }

  /** The member's entry is up to date: the member is known to be alive, or is gone. */
  settle(name: string): void {
    const inquiry = this.#unverified.get(name);
    if (!inquiry) return;
    this.#unverified.delete(name);
    this.#checks.forgetPing(inquiry.seqNo);
  }

  /** Pings the next unverified members, in turn. */
  onTick(): void {
    const { config, lateness, timers, leaving, now } = this.#s;
    if (this.#unverified.size === 0 || leaving) return;
    timers.set(TimerKind.absence, 0, now + config.probeIntervalMs);
    if (lateness.hasUnread) return;
    for (const [name, inquiry] of [...this.#unverified].slice(0, pingsPerRound)) {
      setNewest(this.#unverified, name, inquiry, config.maxMembers);
      this.#ping(name, inquiry);
      if (inquiry.pings > pingsBeforeSuspicion && this.#state === "present") this.#onMissing(name);
    }
  }

  #doubt(name: string): void {
    this.settle(name);
    this.#unverified.set(name, { seqNo: this.#s.nextSeqNo(), pings: 0 });
  }

  #ping(name: string, inquiry: Inquiry): void {
    const { addr, members } = this.#s;
    inquiry.pings++;
    const path = { addr, seqNo: inquiry.seqNo, onAck: () => this.settle(name) };
    this.#checks.pingFrom(path, members.get(name)!.endpoint, name);
  }

  #isSilenceLong(): boolean {
    const { config, members, options, now } = this.#s;
    const silentMs = Math.max(now - this.#heardAt, (options.wallNow?.() ?? now) - this.#heardAtWall);
    // The limit has a margin, because a member may have departed just before the silence, and the first exchange comes after it.
    if (silentMs < config.gossipToTheDeadMs / 2) return false;
    // A node without probes expects no acks, and a flooded seed gets them late.
    if (config.probeIntervalMs <= 0 || options.carrier?.isSwamped) return false;
    return silentMs >= 2 * suspicionMinMs(config.suspicionMult, members.length, config.probeIntervalMs);
  }
}
