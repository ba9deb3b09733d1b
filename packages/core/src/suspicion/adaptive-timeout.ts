/**
 * The adaptive timeout of the failure detector: the one rule for silence under load.
 *
 *   1. A node knows its pool's lag: its own recent stall, or a recent wait that two members have caused (`pool-lag.ts`).
 *   2. Each step towards a verdict lasts at least three lags. If the member's host accepts no connection, only the node's own
 *      stalls count, because the kernel of a busy process still accepts connections.
 *   3. The last step is the node's own unanswered ping (`suspicions.ts`).
 *
 * In a pool that runs on time, SWIM's timeouts are longer than three lags, and nothing waits. `packages/core/README.md`
 * lists the exceptions.
 */

import type { Shared } from "../context/shared.ts";
import { TimerKind } from "../context/timers.ts";
import type { Endpoint } from "../model/endpoint.ts";
import type { WaitCause } from "../model/evidence.ts";
import { minStallMs } from "../model/lateness.ts";
import type { TimerKey } from "../util/timer-heap.ts";
import { maxLagMs, PoolLag } from "./pool-lag.ts";

export const lagsPerStep = 3;
/** Time in which a node is a newcomer: in lags, and its limit. */
const newcomerLags = 10;
const maxNewcomerMs = lagsPerStep * maxLagMs;
/** Duration of a backlog of packets from which TCP decides, and the time for an ack over TCP: in probe intervals. */
const backlogIntervals = 10;
const ackIntervals = 4;

type OnStreamEnd = (failure: string | undefined, hasUnread?: boolean) => void;
/** See `Exchanges.ping`. */
type StreamPing = (to: Endpoint, name: string, seqNo: number, ms: number, done: OnStreamEnd, open: () => void) => void;

/** This node's wait for an answer of one member. */
export class Silence {
  readonly name: string;
  /** Start of the present step: ms. */
  askedAt: number;
  /** Whether the member's host accepts this node's connections; undefined before the first attempt. */
  accepts: boolean | undefined;
  hasStreamAck = false;
  /** Whether the event loop has had a turn to read packets after the end of the step. */
  isRead = false;
  /** The ping over TCP that decides while packets stay unread. */
  backlogPing: "open" | "failed" | undefined;
  /** The latest cause in the evidence log. */
  cause: WaitCause | undefined;

  constructor(name: string, now: number) {
    this.name = name;
    this.askedAt = now;
  }
}

export class AdaptiveTimeout {
  /** End of this process's latest stall that was longer than a step. The answer to an earlier ping may have been dropped. */
  pausedUntil = Number.NEGATIVE_INFINITY;
  startedAt = 0;
  readonly #s: Shared;
  readonly #ping: StreamPing;
  readonly #lag = new PoolLag();
  #firstSuspect: string | undefined;
  #hasHadTwoSuspects = false;

  constructor(shared: Shared, ping: StreamPing) {
    this.#s = shared;
    this.#ping = ping;
  }

  get lagMs(): number {
    return this.#lag.ms(this.#s.now);
  }

  /** Records a wait for this member that has just ended. */
  note(name: string, ms: number): void {
    this.#lag.noteWait(name, ms, this.#s.now);
  }

  noteSuspect(name: string): void {
    this.#firstSuspect ??= name;
    this.#hasHadTwoSuspects ||= name !== this.#firstSuspect;
  }

  noteStall(ms: number): void {
    if (ms > Math.max(this.stepMs, this.#s.config.probeIntervalMs)) this.pausedUntil = this.#s.now;
    this.#lag.noteOwnStall(this.#s.name, ms, this.#s.now);
  }

  /** The shortest step for a member that may be busy. */
  get stepMs(): number {
    return lagsPerStep * this.lagMs;
  }

  /** The shortest step by late peers: 0 while a stall of this node determines the lag. */
  get peerStepMs(): number {
    return this.#lag.members.includes(this.#s.name) ? 0 : this.stepMs;
  }

  /** The shortest step by this node's own stalls since `askedAt`. */
  ownStepMs(askedAt: number): number {
    const { lateness, now } = this.#s;
    return lagsPerStep * Math.min(maxLagMs, lateness.longestSince(askedAt), lateness.ms(now));
  }

  /** Pings the member over TCP, which also shows whether its host accepts connections. */
  dial(silence: Silence, minMs: number, done?: OnStreamEnd, seqNo = this.#s.nextSeqNo()): void {
    const s = this.#s;
    const { endpoint, name, vsn } = s.members.get(silence.name)!;
    if (!s.config.streamPings || vsn[1]! < 3) return;
    const onEnd: OnStreamEnd = (failure, hasUnread) => {
      silence.hasStreamAck ||= failure === undefined;
      done?.(failure, hasUnread);
    };
    silence.accepts ??= false;
    this.#ping(endpoint, name, seqNo, Math.max(minMs, this.stepMs), onEnd, () => {
      silence.accepts = true;
    });
  }

  /** Call when the timer of a step is due. If the silence proves nothing yet, sets the timer again and returns true. */
  waits(silence: Silence, kind: TimerKind, key: TimerKey): boolean {
    const { config, lateness, timers, now } = this.#s;
    const wait = this.#waitOf(silence, kind);
    if (wait) {
      this.explain(silence, wait.cause);
      // The lag fades, so the step may end earlier.
      timers.set(kind, key, Math.min(wait.until, now + config.probeTimeoutMs));
      return true;
    }
    // After a stall, timers fire before the packets of that time are read.
    silence.isRead = !silence.isRead && lateness.longestSince(now) > 0;
    if (silence.isRead) timers.set(kind, key, now + 1);
    return silence.isRead;
  }

  /** Records for `why` what this node waits for. */
  explain(silence: Silence, cause: WaitCause): void {
    if (silence.cause === cause) return;
    const s = this.#s;
    const { name, incarnation } = s.members.get(silence.name)!;
    silence.cause = cause;
    // A probe and a suspicion of the same member can begin to wait at the same time.
    if (s.log.about(name).some((one) => one.type === "waited" && one.at === s.now && one.cause === cause)) return;
    const lateMembers = this.#lag.members.join(", ");
    s.evidence(name, { type: "waited", at: s.now, incarnation, cause, lagMs: this.lagMs, lateMembers });
  }

  /**
   * A newcomer has not met the slowest members, so it leaves the verdict on a host that accepts connections to older nodes.
   * Two suspects are the sign of a lag that a joiner has not measured yet. The joiner then waits for its first round of probes.
   * Only the newcomer's own verdict waits, not its verification of another node's verdict.
   */
  get #newcomerUntil(): number {
    const { config, members, joinedAt } = this.#s;
    const byLag = this.startedAt + Math.min(newcomerLags * this.lagMs, maxNewcomerMs);
    if (joinedAt === undefined || !this.#hasHadTwoSuspects) return byLag;
    return Math.max(byLag, joinedAt + Math.min(members.aliveCount * config.probeIntervalMs, maxNewcomerMs));
  }

  #waitOf(silence: Silence, kind: TimerKind): { cause: WaitCause; until: number } | undefined {
    const { config, lateness, options, now } = this.#s;
    // The queue of a flooded seed overflows, so even its host can seem silent.
    if (kind === TimerKind.suspicion && options.carrier?.isSwamped) return { cause: "rush", until: Infinity };
    const { askedAt } = silence;
    const mayBeBusy = silence.accepts !== false;
    const until = askedAt + Math.max(this.ownStepMs(askedAt), mayBeBusy ? this.stepMs : 0);
    if (now < until) return { cause: mayBeBusy ? "lag" : "stall", until };
    const newUntil = this.#newcomerUntil;
    if (kind === TimerKind.suspicion && mayBeBusy && now < newUntil) return { cause: "newcomer", until: newUntil };
    if (!lateness.hasUnread || silence.backlogPing === "failed") return undefined;
    // A pool whose members never catch up with their packets must still detect failures.
    if (!silence.backlogPing && lateness.unreadMs(now) > backlogIntervals * config.probeIntervalMs) {
      silence.backlogPing = "open";
      this.dial(silence, ackIntervals * config.probeIntervalMs, (failure) => {
        silence.backlogPing = failure !== undefined && this.pausedUntil <= now ? "failed" : undefined;
      });
    }
    return { cause: "unread", until: now + minStallMs };
  }
}
