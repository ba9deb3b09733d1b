/**
 * Replicated state with a phi accrual failure detector on its heartbeats. The driver calls this object instead of the
 * state for the methods that both have, and calls `sweep` after each call. Everything else is accessed through `state`.
 *
 * A member's heartbeats are expected every `heartbeatHeardMs`, which depends on the size of the pool. Since gossip can miss a
 * node several times in a row by chance, the intervals have a longer tail than the normal distribution. So the acceptable pause
 * is four heartbeat intervals plus fifteen rounds. With the defaults and 5 % packet loss, a crashed member was suspected after
 * some 30 s in a pool of 10 and 47 s in one of 100; with `heartbeatSpread: "gossip"` after 10 and 23 s. In a large pool it
 * takes six to seven intervals; a higher `heartbeatBudgetPerSecond` shortens them.
 *
 * While this process is stalled it receives no heartbeats. So a call that comes much later than requested is reported
 * to the detector as a local pause. The same applies if heartbeats of all members stop while calls come in time: then
 * the local link is broken, this node is isolated, or its messages are not processed in time (the slow processes of the
 * Lifeguard paper). Meanwhile this node suspects no member and leaves that to others (`isReceivingNothing`).
 */
import { type Endpoint, Fifo, Lateness } from "@hearsay/core";
import type { Peer } from "../../../state/protocol/model/peers.ts";
import type { PeerStatus, StateEvent } from "../../../state/protocol/model/types.ts";
import type { ReplicatedState } from "../../../state/protocol/replicated-state.ts";
import { type PhiChange, PhiDetector, type PhiInspection } from "./phi.ts";
import type { PhiSettings } from "./phi-config.ts";
import { type PhiModel, phiOfSilence } from "./phi-tail.ts";

/** Acceptable pause: this many heartbeat intervals, plus this many times the mean delay of gossip. */
const pauseHeartbeats = 4;
const pauseDelays = 10;
/** Minimum interval between evaluations of all members: ms. */
const sweepIntervalMs = 250;
/** Timer slack of an evaluation, to share a wake-up with another timer: ms. */
const sweepSlackMs = 100;
/**
 * If no heartbeat arrives for `silentHeartbeats` mean intervals, the problem is local. This needs at least `minMembers`
 * members, since fewer may well fail together. A node that is cut off together with one other, in a large pool where
 * gossip seldom selects that one, may also conclude this; then the others suspect the failed members.
 */
const silentHeartbeats = 2;
const minMembers = 3;
/** A call that is later than the latest requested time by more than this shows that this process was stalled: ms. */
const lateMs = 200;

export class HeartbeatWatch {
  readonly state: ReplicatedState;
  readonly #detector: PhiDetector;
  readonly #lateness: Lateness;
  /** Acceptable pause set by the user. Undefined: derived from the heartbeat interval. */
  readonly #pauseMs: number | undefined;
  /** The model of `reading`. The intervals of gossiped heartbeats have an exponential tail. */
  readonly #readingModel: PhiModel;
  /** Members that have failed or left: their heartbeat statistics at that moment, and its time. */
  readonly #gone = new Map<string, PhiInspection & { readonly at: number }>();
  /** Live members whose heartbeats have arrived, with the generation of the last one. */
  readonly #members = new Map<string, number>();
  readonly #suspects = new Set<string>();
  /** Suspected members whose heartbeats have resumed since the last sweep. */
  readonly #cleared = new Fifo<PhiChange>();
  #intervalMs = 0;
  /** When the last heartbeat of any member arrived. */
  #heardAt = Number.POSITIVE_INFINITY;
  #calledAt = Number.NEGATIVE_INFINITY;
  #sweptAt = Number.NEGATIVE_INFINITY;
  #sweepAt = Number.POSITIVE_INFINITY;

  /**
   * Throws a RangeError for a setting out of range.
   * @param settings of the detector, except `expectedIntervalMs`, which follows from the state's configuration
   */
  constructor(
    state: ReplicatedState,
    settings: Partial<Omit<PhiSettings, "expectedIntervalMs">> = {},
    lateness = new Lateness(),
  ) {
    this.#lateness = lateness;
    this.state = state;
    this.#detector = new PhiDetector(settings);
    this.#pauseMs = settings.acceptablePauseMs;
    this.#readingModel = settings.model ?? "exponential";
  }

  // Methods of the state

  start(now: number, wallMs: number): void {
    this.state.start(now, wallMs);
    this.#calledAt = now;
  }

  setHeartbeatsNeeded(areNeeded: boolean, now: number): void {
    this.state.setHeartbeatsNeeded(areNeeded, now);
    // Without heartbeats, silence means nothing from now on.
    if (!areNeeded) this.#updateInterval();
  }

  setPeer(name: string, endpoint: Endpoint, status: PeerStatus, now: number): void {
    this.state.setPeer(name, endpoint, status, now);
    this.#onStatus(name, status !== "dead", now);
  }

  updatePeer(peer: Peer, now: number): void {
    this.state.updatePeer(peer, now);
    this.#onStatus(peer.name, peer.alive, now);
  }

  removePeer(name: string): void {
    this.state.removePeer(name);
    this.#gone.delete(name);
    this.#forget(name);
  }

  handlePacket(from: Endpoint, bytes: Uint8Array, now: number): boolean {
    this.#detectStall(now);
    return this.state.handlePacket(from, bytes, now);
  }

  handleTimeout(now: number): void {
    this.#detectStall(now);
    this.state.handleTimeout(now);
  }

  /**
   * Polls the state's events. Read all events after each call, because the time of the last call counts as the arrival time of
   * a heartbeat.
   */
  pollEvent(): StateEvent | undefined {
    const event = this.state.pollEvent();
    if (event?.type === "heartbeat") this.#onHeartbeat(event.owner, event.generation);
    return event;
  }

  /** Next timer, of the state or for a sweep: monotonic ms. */
  nextDeadline(): number {
    return Math.min(this.state.nextDeadline(), this.#sweepAt);
  }

  /**
   * The latest time to which `nextDeadline` may be deferred.
   * @param slackMs see `ReplicatedState.latestDeadline`
   */
  latestDeadline(slackMs: number): number {
    return Math.min(this.state.latestDeadline(slackMs), this.#sweepAt + sweepSlackMs);
  }

  // Methods of the detector

  /** Phi accrual suspicion level of a member. 0 if no heartbeat of it was received. */
  phi(name: string, now: number): number {
    return this.#detector.phi(name, now);
  }

  /**
   * The phi that programs read. It omits the derived acceptable pause, which outlasts SWIM's verdict, and keeps rising after a
   * verdict. Undefined if no heartbeat of the member was received.
   */
  reading(name: string, now: number): number | undefined {
    const gone = this.#gone.get(name);
    const known = gone ?? this.#detector.inspect(name, now);
    if (!known) return undefined;
    const silentMs = known.silentMs + (gone ? now - gone.at : 0);
    const meanMs = Math.max(1, known.meanMs) + (this.#pauseMs ?? 0);
    return phiOfSilence(this.#readingModel, silentMs, meanMs, known.deviationMs);
  }

  inspect(name: string, now: number): PhiInspection | undefined {
    return this.#detector.inspect(name, now);
  }

  /** The members that `inspect` knows. */
  names(): string[] {
    return this.#detector.names();
  }

  /**
   * Whether the heartbeats of all members have stopped, which indicates a local problem. Meanwhile no member is
   * suspected.
   */
  isReceivingNothing(now: number): boolean {
    return this.#detector.size >= minMembers && now - this.#heardAt > silentHeartbeats * this.#intervalMs;
  }

  /** Whether stalls repeat. Stalls do not count as silence, so phi may then never rise. */
  isBusy(now: number): boolean {
    return this.#lateness.usualMs(now) > lateMs;
  }

  /**
   * Returns the members that have become suspected, or are no longer suspected, since the last call. Evaluates all
   * members only when one may have passed its threshold.
   */
  sweep(now: number): PhiChange[] {
    this.#detectStall(now);
    const changes: PhiChange[] = [];
    for (let change = this.#cleared.shift(); change !== undefined; change = this.#cleared.shift()) changes.push(change);
    if (now < this.#sweepAt) return changes;
    if (this.isReceivingNothing(now)) {
      this.#sweepAt = now + sweepIntervalMs;
      return changes;
    }
    for (const change of this.#detector.sweep(now)) {
      changes.push(change);
      if (change.suspected) this.#suspects.add(change.name);
      else this.#suspects.delete(change.name);
    }
    this.#sweptAt = now;
    this.#sweepAt = Number.POSITIVE_INFINITY;
    for (const name of this.#members.keys()) this.#sweepBy(this.#detector.suspectAt(name));
    return changes;
  }

  // Internals

  #onHeartbeat(name: string, generation: number): void {
    // The member is dead or unknown here. Heartbeats forwarded by others do not change that.
    if (!this.state.isLivePeer(name)) return;
    if (this.isReceivingNothing(this.#calledAt))
      this.#detector.localPause(this.#calledAt - this.#heardAt, this.#calledAt);
    this.#heardAt = this.#calledAt;
    if (this.#suspects.delete(name)) this.#cleared.push({ name, suspected: false, phi: 0 });
    if (this.#members.get(name) !== generation) {
      this.#members.set(name, generation);
      this.#detector.forget(name);
    }
    this.#detector.heartbeat(name, this.#calledAt);
    this.#sweepBy(this.#detector.suspectAt(name));
  }

  #onStatus(name: string, isAlive: boolean, now: number): void {
    if (isAlive) {
      this.#gone.delete(name);
      return;
    }
    const known = this.#detector.inspect(name, now);
    if (known) this.#gone.set(name, { ...known, at: now });
    this.#forget(name);
  }

  #forget(name: string): void {
    this.#members.delete(name);
    this.#suspects.delete(name);
    this.#detector.forget(name);
  }

  #forgetHeartbeats(): void {
    for (const name of this.#members.keys()) this.#detector.forget(name);
    this.#members.clear();
    this.#gone.clear();
    this.#suspects.clear();
    this.#sweepAt = Number.POSITIVE_INFINITY;
  }

  /** Detects stalls of this process. Called first by each method that is given a time. */
  #detectStall(now: number): void {
    const sinceMs = now - this.#calledAt;
    const lateness = this.#lateness;
    const isBehind = sinceMs > lateMs ? lateness.isBehind(this.latestDeadline(0), now, lateMs) : lateness.hasUnread;
    // The first call has no earlier call to compare with.
    if (Number.isFinite(sinceMs) && sinceMs > 0 && isBehind) {
      // Count the whole interval since the last call, since the start of the stall is not known.
      this.#detector.localPause(sinceMs, now);
      if (this.#suspects.size > 0) this.#sweepBy(now);
    }
    this.#calledAt = Math.max(this.#calledAt, now);
    this.#updateInterval();
  }

  #updateInterval(): void {
    const { heartbeatHeardMs: heardMs, heartbeatEveryMs: everyMs } = this.state;
    if (heardMs === this.#intervalMs) return;
    this.#intervalMs = heardMs;
    if (heardMs === 0) this.#forgetHeartbeats();
    else this.#detector.expect(heardMs, this.#pauseMs ?? pauseHeartbeats * everyMs + pauseDelays * (heardMs - everyMs));
  }

  #sweepBy(at: number): void {
    this.#sweepAt = Math.min(this.#sweepAt, Math.max(at, this.#sweptAt + sweepIntervalMs));
  }
}
