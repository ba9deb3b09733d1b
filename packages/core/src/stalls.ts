/**
 * The failure detector's reaction to its own lateness (`lateness.ts`). Acks and refutations may be unread, so verdicts wait. Gossip,
 * probes and push/pull continue, however late each wake-up is.
 */

import type { Claims } from "./claims.ts";
import { suspicionMinMs } from "./formulas.ts";
import { minStallMs } from "./lateness.ts";
import type { Prober } from "./probe.ts";
import type { PushPuller } from "./push-pull.ts";
import type { Shared } from "./shared.ts";
import { checksBeforeDeath } from "./suspicion.ts";
import type { TimerKey } from "./timer-heap.ts";
import { TimerKind } from "./timers.ts";

/** A call that is later than its deadline by more than this share of the probe timeout may have left acks unread. */
const toleranceShare = 0.5;
/** Time between two push/pulls of a node with unread packets, as a share of the shortest suspicion timeout. */
const syncShare = 0.6;
/** The timers that take a missing packet as evidence against a member. The end of a probe has a rule of its own. */
const verdicts: readonly TimerKind[] = [TimerKind.suspicion, TimerKind.verification, TimerKind.move, TimerKind.reclaim];
/** Short waits for an ack, which do not run during a stall. */
const shortWaits = [TimerKind.relay, TimerKind.verification, TimerKind.move, TimerKind.reclaim];
const routines = [TimerKind.gossip, TimerKind.pushPull, TimerKind.earlySync, TimerKind.reconnect, TimerKind.leave];

export class Stalls {
  readonly #s: Shared;
  readonly #claims: Claims;
  readonly #prober: Prober;
  readonly #pushPuller: PushPuller;
  /** The time up to which stalls are handled: ms. */
  #handledUntil = Number.NEGATIVE_INFINITY;
  /** The start of the present stall, until the event loop has turned. A program can give commands while it blocks the loop. */
  #beganAt: number | undefined;
  /** Whether the timers were put off, and none has fired since. */
  #isSpread = false;
  #syncAt = 0;

  constructor(shared: Shared, claims: Claims, prober: Prober, pushPuller: PushPuller) {
    this.#s = shared;
    this.#claims = claims;
    this.#prober = prober;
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
    const { lateness, timers, config, now } = this.#s;
    this.#isSpread = false;
    if (kind === TimerKind.suspicion && this.#s.options.carrier?.isSwamped) {
      // The refutation may have missed this node, so its own pings decide afterwards.
      this.#claims.suspicionOf(key as string)!.checksLeft = checksBeforeDeath;
      timers.set(kind, key, now + config.probeIntervalMs);
      return true;
    }
    if (!lateness.hasUnread || !verdicts.includes(kind)) return false;
    const isByStream = kind === TimerKind.suspicion && this.#prober.byStream.isNeeded;
    if (isByStream) this.#judgeByStream(key as string);
    timers.set(kind, key, now + Math.max(minStallMs, isByStream ? config.probeIntervalMs : 0));
    return true;
  }

  #judgeByStream(name: string): void {
    const suspicion = this.#claims.suspicionOf(name);
    this.#prober.byStream.check(name, () => {
      if (this.#claims.suspicionOf(name) === suspicion) this.#claims.onSuspicionTimeout(name);
    });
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
    s.awareness.apply(Math.max(1, Math.floor(lateMs / Math.max(1, s.config.probeIntervalMs))));
    if (isPause && !s.options.carrier?.isSwamped) this.#prober.abandon();
    else this.#prober.extend(lateMs);
    this.#claims.extendSuspicions(lateMs, isPause);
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
