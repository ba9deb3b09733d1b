/**
 * Phi accrual failure detector: computes a suspicion level phi for each member from the time since its last heartbeat
 * and the distribution of its earlier intervals. It sends no messages: the caller reports heartbeats and queries the
 * result.
 *
 * Its accuracy depends on the intervals that it excludes. It does not learn the interval that ends an outage, nor
 * heartbeats that were queued while this process was stalled. After several outages in a row it accepts that the
 * interval has changed. A wrong suspicion raises the threshold of that member, and a full window of heartbeats lowers
 * it again.
 * Sources: Hayashibara et al., "The phi accrual failure detector", 2004; the detectors of Cassandra, Akka and chitchat
 * for problems in practice.
 */
import { type PhiSettings, phiSettings } from "./phi-config.ts";
import { deviationsForPhi, phiOfSilence } from "./phi-tail.ts";
import { empty, IntervalWindows } from "./phi-window.ts";

/**
 * Result of reporting a heartbeat. "first": the member is new. "learnt": the interval was added to the window.
 * "outage": the interval was excluded, because the member had been silent for too long. "relearnt": after several
 * outages in a row, the window starts again from the last interval. "settling": too soon after a local pause to learn
 * from. "refused": `maxMembers` are watched already, and nothing was changed.
 */
type HeartbeatOutcome = "first" | "learnt" | "outage" | "relearnt" | "settling" | "refused";

export interface PhiChange {
  readonly name: string;
  readonly suspected: boolean;
  readonly phi: number;
}

export interface PhiInspection {
  readonly phi: number;
  readonly suspected: boolean;
  /** Current threshold of this member. */
  readonly suspectPhi: number;
  readonly samples: number;
  readonly meanMs: number;
  /** Standard deviation, at least `minDeviationMs`. */
  readonly deviationMs: number;
  readonly silentMs: number;
}

/** If the expected interval grows by more than this share, all windows start again. */
const growthShare = 0.25;
/** Longest expected interval: ms. With it the initial samples are within the range of a window. */
const maxExpectedMs = 400_000;
/** Longest interval that is learnt: this many expected intervals, but no more than a window can hold (ms). */
const maxIntervals = 8;
const maxWindowMs = 524_287;

export class PhiDetector {
  readonly settings: PhiSettings;
  readonly #rows = new Map<string, number>();
  readonly #free: number[] = [];
  readonly #windows: IntervalWindows;
  #capacity = 0;
  /** Time of the last heartbeat: ms. Local pauses are added to it. */
  #heardAt = empty.f64;
  #thresholds = empty.f32;
  #suspected = empty.u8;
  #outages = empty.u8;
  /** Heartbeats since the threshold was last changed. */
  #sinceThresholdChange = empty.u16;
  /**
   * The expected interval for new members, the acceptable pause, and the expected interval when the windows were last
   * started: ms.
   */
  #expectedMs: number;
  #acceptablePauseMs: number;
  #seededMs: number;
  /** Until then no member becomes suspected and no interval is learnt. */
  #settledAt = Number.NEGATIVE_INFINITY;
  /** Deviations by threshold. Few different thresholds occur. */
  readonly #deviations = new Map<number, number>();

  /** Throws a RangeError for a setting out of range. */
  constructor(settings: Partial<PhiSettings> = {}) {
    this.settings = phiSettings(settings);
    this.#windows = new IntervalWindows(this.settings.windowSamples);
    this.#expectedMs = this.settings.expectedIntervalMs;
    this.#acceptablePauseMs = this.settings.acceptablePauseMs;
    this.#seededMs = this.#expectedMs;
  }

  get size(): number {
    return this.#rows.size;
  }

  /** Reports a heartbeat of `name`. All times here are in ms. If times of a member go backwards, the interval is 0. */
  heartbeat(name: string, now: number): HeartbeatOutcome {
    const row = this.#rows.get(name);
    if (row === undefined) return this.#admit(name, now);
    const intervalMs = Math.max(0, now - this.#heardAt[row]!);
    // Compute phi before the new heartbeat changes its inputs.
    const phi = this.#phiOf(row, now);
    this.#heardAt[row] = Math.max(now, this.#heardAt[row]!);
    const wasSuspected = this.#suspected[row] === 1;
    if (wasSuspected) this.#raiseThreshold(row);
    this.#suspected[row] = 0;
    if (now < this.#settledAt) return "settling";
    if (!wasSuspected && phi < this.#thresholds[row]! && intervalMs <= this.#maxIntervalMs) {
      this.#outages[row] = 0;
      this.#windows.push(row, intervalMs);
      this.#lowerThreshold(row);
      return "learnt";
    }
    if (++this.#outages[row]! < this.settings.relearnAfter) return "outage";
    this.#seed(row, Math.min(intervalMs, this.#maxIntervalMs));
    return "relearnt";
  }

  /** Suspicion level of a member. 0 if it is not watched. */
  phi(name: string, now: number): number {
    const row = this.#rows.get(name);
    return row === undefined ? 0 : this.#phiOf(row, now);
  }

  /**
   * Whether the member is suspected now, with hysteresis. The result changes only here, in `sweep` and by a heartbeat.
   */
  suspected(name: string, now: number): boolean {
    const row = this.#rows.get(name);
    return row !== undefined && this.#judge(row, this.#phiOf(row, now), now);
  }

  /** Evaluates all members. Returns those whose suspicion has changed, in the order of their first heartbeats. */
  sweep(now: number): PhiChange[] {
    const changes: PhiChange[] = [];
    for (const [name, row] of this.#rows) {
      const before = this.#suspected[row] === 1;
      const phi = this.#phiOf(row, now);
      const suspected = this.#judge(row, phi, now);
      if (suspected !== before) changes.push({ name, suspected, phi });
    }
    return changes;
  }

  /**
   * When the member will be suspected if it stays silent: ms. Infinity if it is suspected already or not watched.
   * Changes with each heartbeat and local pause.
   */
  suspectAt(name: string): number {
    const row = this.#rows.get(name);
    if (row === undefined || this.#suspected[row] === 1) return Number.POSITIVE_INFINITY;
    const threshold = this.#thresholds[row]!;
    const meanMs = this.#meanMs(row);
    const silentMs =
      this.settings.model === "exponential"
        ? threshold * Math.LN10 * meanMs
        : meanMs + this.#deviationMs(row) * this.#deviationsFor(threshold);
    // Add a thousandth, since rounding may lose the last bits when phi is computed from this time.
    return Math.max(this.#settledAt, this.#heardAt[row]! + Math.max(0, silentMs) + 0.001);
  }

  /**
   * Reports that this process was stalled for the `ms` before `now`. This time does not count as silence of any member,
   * and after a long pause no member is suspected for `settleMs`. Call it before processing the packets that were
   * queued during the pause.
   */
  localPause(ms: number, now: number): void {
    if (!(ms > 0)) return;
    const since = now - ms;
    for (const row of this.#rows.values()) if (this.#heardAt[row]! <= since) this.#heardAt[row]! += ms;
    if (ms >= this.settings.pauseMs) this.#settledAt = Math.max(this.#settledAt, now + this.settings.settleMs);
  }

  /**
   * Sets the expected interval and acceptable pause of all members, in place of `expectedIntervalMs` and
   * `acceptablePauseMs`. A longer interval would be taken for silence, so all windows start again from it, unless it is
   * only a little longer. A shorter one is learnt. Suspected members stay suspected. Throws a RangeError before any
   * change.
   * @param intervalMs at least 0.125; limited to 400,000
   * @param pauseMs acceptable pause, 0 or more
   */
  expect(intervalMs: number, pauseMs: number): void {
    if (!(intervalMs >= 0.125) || !(pauseMs >= 0))
      throw new RangeError(`phi: invalid heartbeat interval (${intervalMs} ms) or pause (${pauseMs} ms)`);
    this.#expectedMs = Math.min(intervalMs, maxExpectedMs);
    this.#acceptablePauseMs = pauseMs;
    if (this.#expectedMs > this.#seededMs * (1 + growthShare)) {
      this.#seededMs = this.#expectedMs;
      for (const row of this.#rows.values()) if (this.#suspected[row] === 0) this.#seed(row, this.#expectedMs);
    } else this.#seededMs = Math.min(this.#seededMs, this.#expectedMs);
  }

  /** Removes a member that has left or has restarted, with its history. */
  forget(name: string): boolean {
    const row = this.#rows.get(name);
    if (row === undefined) return false;
    this.#rows.delete(name);
    this.#free.push(row);
    return true;
  }

  inspect(name: string, now: number): PhiInspection | undefined {
    const row = this.#rows.get(name);
    if (row === undefined) return undefined;
    return {
      phi: this.#phiOf(row, now),
      suspected: this.#suspected[row] === 1,
      suspectPhi: this.#thresholds[row]!,
      samples: this.#windows.count(row),
      meanMs: this.#windows.mean(row),
      deviationMs: this.#deviationMs(row),
      silentMs: Math.max(0, now - this.#heardAt[row]!),
    };
  }

  /** The members that `inspect` knows. */
  names(): string[] {
    return [...this.#rows.keys()];
  }

  /** Memory for each member, without its name: bytes. */
  get memberBytes(): number {
    return this.#windows.rowBytes + 16;
  }

  #admit(name: string, now: number): HeartbeatOutcome {
    if (this.#rows.size >= this.settings.maxMembers) return "refused";
    const row = this.#free.pop() ?? this.#rows.size;
    if (row >= this.#capacity) this.#grow();
    this.#rows.set(name, row);
    this.#heardAt[row] = now;
    this.#thresholds[row] = this.settings.suspectPhi;
    this.#suspected[row] = 0;
    this.#sinceThresholdChange[row] = 0;
    this.#seed(row, this.#expectedMs);
    return "first";
  }

  /**
   * Starts a window with two samples around the interval. With them a member can be suspected after its first
   * heartbeat, but not for a small delay.
   */
  #seed(row: number, intervalMs: number): void {
    this.#windows.clear(row);
    this.#windows.push(row, intervalMs * 0.75);
    this.#windows.push(row, intervalMs * 1.25);
    this.#outages[row] = 0;
  }

  #phiOf(row: number, now: number): number {
    const silentMs = Math.max(0, now - this.#heardAt[row]!);
    return phiOfSilence(this.settings.model, silentMs, this.#meanMs(row), this.#deviationMs(row));
  }

  /** Mean interval plus the acceptable pause. At least an eighth of a millisecond, the resolution of intervals. */
  #meanMs(row: number): number {
    return Math.max(0.125, this.#windows.mean(row)) + this.#acceptablePauseMs;
  }

  get #maxIntervalMs(): number {
    // A limit set for one interval must not prevent learning a longer one.
    const { expectedIntervalMs, maxIntervalMs } = this.settings;
    if (this.#expectedMs <= expectedIntervalMs) return maxIntervalMs;
    return Math.min(maxWindowMs, Math.max(maxIntervalMs, maxIntervals * this.#expectedMs));
  }

  #deviationMs(row: number): number {
    return Math.max(this.settings.minDeviationMs, this.#windows.deviation(row));
  }

  #judge(row: number, phi: number, now: number): boolean {
    if (this.#suspected[row] === 1) {
      if (phi < this.settings.trustPhi) this.#suspected[row] = 0;
    } else if (phi >= this.#thresholds[row]! && now >= this.#settledAt) this.#suspected[row] = 1;
    return this.#suspected[row] === 1;
  }

  #raiseThreshold(row: number): void {
    this.#thresholds[row] = Math.min(this.settings.maxSuspectPhi, this.#thresholds[row]! + this.settings.raisePhi);
    this.#sinceThresholdChange[row] = 0;
  }

  #lowerThreshold(row: number): void {
    if (this.#thresholds[row]! <= this.settings.suspectPhi) return;
    if (++this.#sinceThresholdChange[row]! < this.settings.windowSamples) return;
    this.#sinceThresholdChange[row] = 0;
    this.#thresholds[row] = Math.max(this.settings.suspectPhi, this.#thresholds[row]! - this.settings.raisePhi);
  }

  #deviationsFor(threshold: number): number {
    let deviations = this.#deviations.get(threshold);
    if (deviations === undefined) {
      deviations = deviationsForPhi(threshold);
      if (this.#deviations.size >= 64) this.#deviations.clear();
      this.#deviations.set(threshold, deviations);
    }
    return deviations;
  }

  #grow(): void {
    const capacity = Math.max(16, this.#capacity * 2);
    const heardAt = this.#heardAt;
    const thresholds = this.#thresholds;
    const suspected = this.#suspected;
    const outages = this.#outages;
    const sinceThresholdChange = this.#sinceThresholdChange;
    (this.#heardAt = new Float64Array(capacity)).set(heardAt);
    (this.#thresholds = new Float32Array(capacity)).set(thresholds);
    (this.#suspected = new Uint8Array(capacity)).set(suspected);
    (this.#outages = new Uint8Array(capacity)).set(outages);
    (this.#sinceThresholdChange = new Uint16Array(capacity)).set(sinceThresholdChange);
    this.#windows.grow(capacity);
    this.#capacity = capacity;
  }
}
