/**
 * Decides whether this node is a slow joiner in a rush of joins, and so accuses no member (`Carrier.isSwamped`). All such joiners
 * probe the same first members, whose queues then overflow.
 */
import type { ZoneScope } from "@hearsay/mesh/model/extension";
import type { JoinRush } from "./join-rush.ts";

/** A joiner with a short list cannot see the rush. It assumes that the rush lasts this many times as long as its join. */
const rushFactor = 10;
/** Turns of the event loops that one join takes. */
const joinTurns = 4;
/** The rush of a join begins within the first time after that join, and excuses the node for at most the second: probe intervals. */
const beginIntervals = 180;
const longestIntervals = 600;
/** A process that has run on time for this long assumes no rush: probe intervals. */
const calmIntervals = 20;

export class SlowJoin {
  startedAt = 0;
  readonly #scope: ZoneScope;
  readonly #rush: JoinRush;
  #wasPrompt = false;
  /** The end of the first slow join. */
  #endedAt = Number.NEGATIVE_INFINITY;
  /** Set if the first joins have shown a lag of over a probe interval. */
  #assumedUntil: number | undefined;

  constructor(scope: ZoneScope, rush: JoinRush) {
    this.#scope = scope;
    this.#rush = rush;
  }

  get isJoining(): boolean {
    const { config, lateness, isLargePool, now } = this.#scope;
    const rush = this.#rush;
    if (now - this.#endedAt > longestIntervals * config.probeIntervalMs) return false;
    if (rush.beganAt - this.#endedAt > beginIntervals * config.probeIntervalMs) return false;
    // The lists of a crowd can take longer to spread than `JoinRush` allows.
    if (rush.isCrowd && lateness.usualMs(now) > config.gossipIntervalMs) return true;
    if (this.#assumedUntil === undefined) return rush.isOn && (isLargePool || rush.isFrugal);
    const isLate = lateness.longestSince(now - calmIntervals * config.probeIntervalMs) > 0;
    return rush.isOn || (isLate && (rush.lacksHalf || now < this.#assumedUntil));
  }

  /** Returns whether the join has succeeded promptly. A late failure counts as a slow join, because a busy seed may still merge it. */
  onResult(hasSucceeded: boolean): boolean {
    const { config, lateness, serf, now } = this.#scope;
    const [ageMs, ms] = [now - this.startedAt, serf.swim.latestJoinMs];
    const isPrompt = ageMs < config.gossipIntervalMs;
    this.#wasPrompt ||= isPrompt && hasSucceeded;
    if (ms < config.gossipIntervalMs || this.#wasPrompt) return isPrompt && hasSucceeded;
    if (this.#endedAt < this.startedAt) this.#endedAt = now;
    // Connecting and the exchange each have the time limit of a stream. Later results come from retries.
    if (
      ageMs < 2 * config.streamTimeoutMs &&
      Math.max(lateness.longestMs(now), ms / joinTurns) > config.probeIntervalMs
    )
      this.#assumedUntil = Math.max(this.#assumedUntil ?? now, now + rushFactor * ms);
    return false;
  }
}
