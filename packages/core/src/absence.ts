/**
 * Absence: a time in which this node has heard no peer, because its machine was suspended or cut off. Members may have left or
 * failed meanwhile. Peers forget such members after `gossipToTheDeadMs`, and would take this node's old entries for joins.
 *
 * After an absence, each living member is therefore unconfirmed, and this node omits it from its lists and gossip. A peer's list or
 * the member's own ack confirms it. A member that stays unconfirmed while peers answer becomes suspect.
 */
import { setNewest } from "./bounded.ts";
import type { Checks } from "./checks.ts";
import { suspicionMinMs } from "./formulas.ts";
import { isDeadOrLeft } from "./member.ts";
import { MemberState, type PushPullNode } from "./messages.ts";
import type { Shared } from "./shared.ts";
import { TimerKind } from "./timers.ts";

/** Most pings to unconfirmed members in one probe interval. */
const pingsPerRound = 32;
const pingsBeforeSuspicion = 3;

/** The pings to an unconfirmed member. They have one sequence number, so that a late ack counts. */
interface Inquiry {
  readonly seqNo: number;
  pings: number;
}

export class Absence {
  readonly #s: Shared;
  readonly #checks: Checks;
  readonly #onMissing: (name: string) => void;
  /** Key: name of the member. */
  readonly #unconfirmed = new Map<string, Inquiry>();
  /** `returning`: a peer was heard again, but no list has arrived. */
  #state: "present" | "absent" | "returning" = "present";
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
    for (const member of s.members.all()) {
      if (member.name === s.name || isDeadOrLeft(member)) continue;
      this.settle(member.name);
      this.#unconfirmed.set(member.name, { seqNo: s.nextSeqNo(), pings: 0 });
      if (member.state === MemberState.alive) s.memberQueue.remove(member.name);
    }
  }

  /** The entries of this node's list that peers may get. */
  confirmedOf(nodes: PushPullNode[]): PushPullNode[] {
    this.review();
    return this.#unconfirmed.size === 0 ? nodes : nodes.filter(({ name }) => !this.#unconfirmed.has(name));
  }

  /** A ping, an ack or a list of a peer has arrived. */
  onHeard(): void {
    const { options, timers, now } = this.#s;
    this.review();
    this.#heardAt = now;
    this.#heardAtWall = options.wallNow?.() ?? now;
    if (this.#state !== "absent") return;
    this.#state = "returning";
    if (this.#unconfirmed.size > 0) timers.set(TimerKind.absence, 0, now);
  }

  /** A peer's list has arrived, and is merged next. */
  onList(nodes: readonly PushPullNode[]): void {
    this.onHeard();
    if (nodes.length > 0) this.#state = "present";
    if (this.#unconfirmed.size === 0) return;
    for (const { name, state } of nodes) if (state === MemberState.alive) this.settle(name);
  }

  /** The member's entry is up to date: the member is known to be alive, or is gone. */
  settle(name: string): void {
    const inquiry = this.#unconfirmed.get(name);
    if (!inquiry) return;
    this.#unconfirmed.delete(name);
    this.#checks.forgetPing(inquiry.seqNo);
  }

  /** Pings the next unconfirmed members, in turn. */
  onTick(): void {
    const { config, lateness, timers, leaving, now } = this.#s;
    if (this.#unconfirmed.size === 0 || leaving) return;
    timers.set(TimerKind.absence, 0, now + config.probeIntervalMs);
    if (lateness.hasUnread) return;
    for (const [name, inquiry] of [...this.#unconfirmed].slice(0, pingsPerRound)) {
      setNewest(this.#unconfirmed, name, inquiry, config.maxMembers);
      this.#ping(name, inquiry);
      if (inquiry.pings > pingsBeforeSuspicion && this.#state === "present") this.#onMissing(name);
    }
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
    // The other half of this time covers news from just before the silence, and the first exchange after it.
    if (silentMs < config.gossipToTheDeadMs / 2) return false;
    // A node without probes expects no acks, and a flooded seed gets them late.
    if (config.probeIntervalMs <= 0 || options.carrier?.isSwamped) return false;
    return silentMs >= 2 * suspicionMinMs(config.suspicionMult, members.length, config.probeIntervalMs);
  }
}
