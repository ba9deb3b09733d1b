/**
 * Upper bounds for convergence after all faults have ended, computed from the configuration. Each bound is the sum of the
 * steps that lead to the result, each at its slowest. A step with a random outcome gets so many attempts that all of them
 * fail only once in a million runs.
 */
import { pushPullScale, retransmitLimit, type SwimConfig, suspicionMinMs } from "@hearsay/core";

export interface Bounds {
  /** Until the last wrong suspicion from the time of the faults is resolved: ms. */
  readonly verdictsMs: number;
  /** Until no running node is dead, left or unknown in another's list: ms. */
  readonly reunionMs: number;
  /** Until all member lists are equal: ms. */
  readonly agreementMs: number;
  /** Until a broadcast is no longer transmitted: ms. */
  readonly spreadMs: number;
}

/** Probability that counts as impossible. */
const never = 1e-6;

/** @param names number of names ever used, @param living members at the end */
export function boundsOf(config: SwimConfig, names: number, living: number): Bounds {
  const longestProbeMs = config.probeIntervalMs * config.awarenessMaxMult;
  const verdictsMs = longestProbeMs + 2 * config.streamTimeoutMs;
  const suspicionMs =
    suspicionMinMs(config.suspicionMult, names, config.probeIntervalMs) * config.suspicionMaxTimeoutMult;
  // Probability that a given lost member is contacted within a reconnect interval. The whole pool makes about one attempt per
  // interval (1 - 1/e). A node without living members tries one random lost member in each interval, and some lost members
  // never return.
  const perTry = Math.min(1 - 1 / Math.E, Math.max(1, living - 1) / Math.max(1, names - 1));
  const tries = Math.ceil(Math.log(never) / Math.log(1 - perTry)) + Math.ceil(Math.log2(names));
  const reunionMs =
    verdictsMs +
    suspicionMs +
    tries * config.reconnectIntervalMs +
    6 * config.settleIntervalMs +
    spreadMs(config, names);
  // One push/pull with a node whose list is correct corrects a member list. Nearly all lists are correct by then, so
  // three intervals suffice: the node starts three exchanges, and other nodes start about as many with it.
  const exchangeMs = config.pushPullIntervalMs * pushPullScale(names) * 1.05;
  return { verdictsMs, reunionMs, agreementMs: reunionMs + 3 * exchangeMs, spreadMs: spreadMs(config, names) };
}

/** Transmissions of one broadcast by one member that knows `known` members, as `Gossip` computes them. */
export function transmitLimit(config: SwimConfig, known: number): number {
  const everyone = Math.min(known - 1, 2 * config.gossipNodes);
  return Math.max(1, everyone, retransmitLimit(config.retransmitMult, known));
}

/** Assumes that all hops follow one another, and that each takes as long as all transmissions of one member. */
function spreadMs(config: SwimConfig, names: number): number {
  const rounds = Math.ceil(transmitLimit(config, names) / config.gossipNodes) + 1;
  const hops = Math.ceil(Math.log2(Math.max(2, names))) + 4;
  return rounds * hops * config.gossipIntervalMs * 1.1;
}
