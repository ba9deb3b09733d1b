/**
 * Settings of the phi accrual failure detector. They determine how soon a silent member is suspected, and how often
 * wrongly.
 */
import type { PhiModel } from "./phi-tail.ts";

/** Settings of the phi accrual failure detector. */
export interface PhiSettings {
  /**
   * Expected interval between heartbeats until `expect` sets another: ms, at least 0.125. Used for members with few
   * samples. Default 1,000.
   */
  readonly expectedIntervalMs: number;
  /**
   * Intervals kept for each member, 2 ... 512, at 4 bytes each. More make phi steadier but slower to adapt. Default
   * 100.
   */
  readonly windowSamples: number;
  /**
   * Distribution of the intervals. Default "normal". "exponential" suits heartbeats by gossip, which can arrive at any
   * time with the same probability.
   */
  readonly model: PhiModel;
  /**
   * Threshold: a member is suspected at this phi and above. Its meaning depends on the model. Default 8: with the
   * normal model, one wrong suspicion in 10^8 decisions if the intervals are normally distributed.
   */
  readonly suspectPhi: number;
  /** A suspected member is trusted again below this phi: at most `suspectPhi`. Default 1. */
  readonly trustPhi: number;
  /**
   * Amount by which a wrong suspicion raises the threshold of that member. A full window of heartbeats lowers it again.
   * Default 1.
   */
  readonly raisePhi: number;
  /** Highest threshold of a member. Default 16. */
  readonly maxSuspectPhi: number;
  /**
   * Lower bound of the standard deviation: ms, > 0. On a very regular network it prevents suspicion for a single late
   * packet. Default 100.
   */
  readonly minDeviationMs: number;
  /** Acceptable pause: silence that is always tolerated, added to the mean. ms. Default 0; Akka's is 3,000. */
  readonly acceptablePauseMs: number;
  /** Longest interval that is learnt: ms, at most 524,287. Default 60,000. */
  readonly maxIntervalMs: number;
  /**
   * After this many outages in a row without a learnt interval, the interval itself is considered changed, and the
   * window starts again from the last one. 1 ... 255. Default 5.
   */
  readonly relearnAfter: number;
  /** Shortest local pause after which the detector waits for `settleMs`: ms. Default 1,000. */
  readonly pauseMs: number;
  /** Time after such a pause during which no member is suspected and no interval is learnt: ms. Default 2,000. */
  readonly settleMs: number;
  /** Maximum number of members watched. Default 65,536. */
  readonly maxMembers: number;
}

export const phiDefaults: PhiSettings = {
  expectedIntervalMs: 1_000,
  windowSamples: 100,
  model: "normal",
  suspectPhi: 8,
  trustPhi: 1,
  raisePhi: 1,
  maxSuspectPhi: 16,
  minDeviationMs: 100,
  acceptablePauseMs: 0,
  maxIntervalMs: 60_000,
  relearnAfter: 5,
  pauseMs: 1_000,
  settleMs: 2_000,
  maxMembers: 65_536,
};

/** Fills in the defaults. Throws a RangeError that names an invalid setting and its range. */
export function phiSettings(given: Partial<PhiSettings> = {}): PhiSettings {
  const settings = { ...phiDefaults, ...given };
  const within = (key: Exclude<keyof PhiSettings, "model">, least: number, most: number, whole = false): void => {
    const value = settings[key];
    if (value >= least && value <= most && (!whole || Number.isInteger(value))) return;
    throw new RangeError(
      `${key} must be ${whole ? "an integer" : "a number"} from ${least} to ${most}, received ${value}`,
    );
  };
  if (settings.model !== "normal" && settings.model !== "exponential")
    throw new RangeError(`model must be "normal" or "exponential", received "${String(settings.model)}"`);
  within("expectedIntervalMs", 0.125, 524_287);
  within("windowSamples", 2, 512, true);
  within("suspectPhi", 0.5, 1_000);
  within("trustPhi", 0.31, settings.suspectPhi);
  within("raisePhi", 0, 1_000);
  within("maxSuspectPhi", settings.suspectPhi, 1_000);
  within("minDeviationMs", 0.001, 524_287);
  within("acceptablePauseMs", 0, 86_400_000);
  within("maxIntervalMs", settings.expectedIntervalMs, 524_287);
  within("relearnAfter", 1, 255, true);
  within("pauseMs", 0, 86_400_000);
  within("settleMs", 0, 86_400_000);
  within("maxMembers", 1, 1_048_576, true);
  return settings;
}
