/**
 * Default settings of heartbeats and of the phi accrual detector, for each failure detector. The measurements behind the values
 * are in docs/internals/experiments.md.
 */

import { type StateConfig, stateDefaults } from "../../../state/protocol/config/config.ts";
import type { PhiSettings } from "./phi-config.ts";

export type Detector = "swim" | "phi" | "cut";

export interface PhiChoice {
  /**
   * Failure detector: "swim" (failed probes, default), "phi" (phi accrual, for members that send heartbeats) or "cut"
   * (several observers, for members that use it too).
   */
  readonly detector?: Detector;
  /** Overrides single settings of `phiDefaults`; with the detector "phi", of those that `phiOf` chooses. */
  readonly phi?: Partial<PhiSettings>;
  /** Use phi accrual from the start, so that all members send heartbeats. Default: only with the detector "phi". */
  readonly usesPhi?: boolean;
}

/** Whether a node with these settings uses phi accrual from the start. */
export function usesPhiFromStart({ detector, usesPhi }: PhiChoice): boolean {
  return usesPhi ?? detector === "phi";
}

/** Shortest interval between two heartbeats of a member: ms. */
const heartbeatIntervalMs = 1000;

/**
 * With "swim", failed probes decide. Heartbeats only inform, and travel in packets that are sent anyway.
 *
 * With "phi", missing heartbeats decide, so heartbeats are sent more often and in packets of their own:
 *
 * - Each member retransmits a heartbeat often enough that few members miss it. With 4 transmissions 2 % miss one, and one in a
 *   million misses four in a row.
 * - The budget is twice the default. At 64 heartbeats a second, each of up to 65 members sends one every second.
 * - The thresholds assume the default interval and fan-out, so replicated state does not inherit SWIM's.
 */
export function heartbeatDefaults(detector: Detector): Partial<StateConfig> {
  if (detector !== "phi") return { heartbeatIntervalMs };
  const { gossipIntervalMs, gossipNodes } = stateDefaults;
  return {
    gossipIntervalMs,
    gossipNodes,
    heartbeatIntervalMs,
    heartbeatSpread: "gossip",
    heartbeatMult: 2,
    heartbeatBudgetPerSecond: 64,
  };
}

/**
 * With "swim": the defaults of `HeartbeatWatch`, which are a threshold of phi 8 with the normal model and a pause that is
 * always accepted. Needless suspicions are very rare.
 *
 * With "phi": the exponential model, whose threshold counts mean intervals; phi 2 is a silence of 4.6 mean intervals. The
 * number of consecutive missed heartbeats decides: intervals are nearly whole multiples of the heartbeat interval, with an
 * exponential tail. A pause or a deviation in ms would mean something different in each pool.
 *
 * This threshold suspects a live member about once in a million intervals. That costs only the suspect message, since a live
 * suspect refutes it. Other systems use higher thresholds (8 and more, or 18 mean intervals), because there the detector's
 * first decision is final.
 */
export function phiOf(detector: Detector, given: Partial<PhiSettings> = {}): Partial<PhiSettings> {
  if (detector !== "phi") return given;
  const { suspectPhi = 2 } = given;
  // Derived from the threshold, so that a higher `suspectPhi` does not exceed `maxSuspectPhi`.
  const limit = { maxSuspectPhi: 2 * suspectPhi, raisePhi: suspectPhi / 4 };
  return { model: "exponential", acceptablePauseMs: 0, ...limit, ...given, suspectPhi };
}
