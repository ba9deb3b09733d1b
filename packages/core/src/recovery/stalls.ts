/**
 * The failure detector's reaction to its own lateness (`lateness.ts`). Acks and refutations may be unread, so verdicts wait. Gossip,
 * probes and push/pull continue, however late each wake-up is.
 */

import type { Shared } from "../context/shared.ts";
import { TimerKind } from "../context/timers.ts";
import { suspicionMinMs } from "../model/formulas.ts";
import { minStallMs } from "../model/lateness.ts";
import type { PushPuller } from "../push-pull/push-pull.ts";
import type { AdaptiveTimeout } from "../suspicion/adaptive-timeout.ts";
import type { TimerKey } from "../util/timer-heap.ts";

/** A call that is later than its deadline by more than this share of the probe timeout may have left acks unread. */
const toleranceShare = 0.5;
/** Time between two push/pulls of a node with unread packets, as a share of the shortest suspicion timeout. */
const syncShare = 0.6;
/** The timers that take a missing packet as evidence against an address. Probes and suspicions follow `adaptive-timeout.ts`. */
const verdicts: readonly TimerKind[] = [TimerKind.move, TimerKind.reclaim];
/** Short waits for an ack, which do not run during a stall. */
const shortWaits = [TimerKind.relay, TimerKind.move, TimerKind.reclaim];
const routines = [TimerKind.gossip, TimerKind.pushPull, TimerKind.earlySync, TimerKind.reconnect, TimerKind.leave];

export class Stalls {
  readonly #s: Shared;
  readonly #timeout: AdaptiveTimeout;
  readonly #pushPuller: PushPuller;
  /** The time up to which stalls are handled: ms. */
  #handledUntil = Number.NEGATIVE_INFINITY;
  /** The start of the present stall, until the event loop has turned. A program can give commands while it blocks the loop. */
  #beganAt: number | undefined;
  /** Whether the timers were put off, and none has fired since. */
  #isSpread = false;
  #syncAt = 0;

  constructor(shared: Shared, timeout: AdaptiveTimeout, pushPuller: PushPuller) {
    this.#s = shared;
    this.#timeout = timeout;
    this.#pushPuller = pushPuller;
  }

  /** A call has come after the next deadline. Drivers may delay a wake-up until `latest`: that is no stall. */
  onLateCall(latest: number): void {
    const s = this.#s;
    const overdueMs = s.now - Math.max(latest, this.#handledUntil);
    if (overdueMs <= s.config.probeTimeoutMs * toleranceShare) s.lateness.noteWakeUp(overdueMs, s.now);
    else this.#onStall(Math.max(s.timers.next, this.#handledUntil));
  }

  /** The event loop has delivered a packet or a timeout. */
  onTurn(): void {
    const { lateness, config, members, now } = this.#s;
    this.#beganAt = undefined;
    if (!lateness.hasUnread || now < this.#syncAt || lateness.unreadMs(now) < config.probeIntervalMs) return;
    // A suspicion of this node may wait among the unread packets. A push/pull overtakes them.
    this.#syncAt = now + syncShare * suspicionMinMs(config.suspicionMult, members.length, config.probeIntervalMs);
    this.#pushPuller.onLongStall();
  }

  /** Called for each due timer. Sets the timer again if its verdict could be wrong because of unread packets, and returns true then. */
  defers(kind: TimerKind, key: TimerKey): boolean {
    const { lateness, timers, now } = this.#s;
    this.#isSpread = false;
    if (!lateness.hasUnread || !verdicts.includes(kind)) return false;
    timers.set(kind, key, now + minStallMs);
    return true;
  }

  #onStall(dueAt: number): void {
    const s = this.#s;
    const lateMs = s.now - dueAt;
    const beganAt = this.#beganAt ?? dueAt;
    const isPause = s.lateness.isPause(beganAt, s.now, 0);
    this.#beganAt = beganAt;
    this.#handledUntil = s.now;
    s.lateness.noteWakeUp(s.now - beganAt, s.now);
    s.counters.stalls++;
    s.awareness.apply(Math.floor(lateMs / Math.max(1, s.config.probeIntervalMs)));
    this.#timeout.noteStall(s.now - beganAt);
    for (const kind of shortWaits) s.timers.postpone(kind, lateMs);
    if (isPause && !this.#isSpread) this.#spreadTimers();
    s.evidence(s.name, { type: "stalled", at: s.now, incarnation: s.incarnation, lateMs });
    if (lateMs >= s.config.probeIntervalMs) this.#pushPuller.onLongStall(lateMs);
  }

  /** After a pause, overdue timers are set again, most of them with jitter, instead of all firing at this moment. */
  #spreadTimers(): void {
    const { timers, config, rng, now } = this.#s;
    this.#isSpread = true;
    const isOverdue = (kind: TimerKind) => (timers.get(kind) ?? Number.POSITIVE_INFINITY) <= now;
    if (isOverdue(TimerKind.probe)) timers.set(TimerKind.probe, 0, now + config.probeIntervalMs);
    for (const kind of routines.filter(isOverdue))
      timers.set(kind, 0, now + rng.jitter.float() * config.gossipIntervalMs);
    if (timers.get(TimerKind.reclaim) !== undefined)
      timers.set(TimerKind.reclaim, 0, now + config.probeTimeoutMs + config.gossipIntervalMs);
  }
}
