/**
 * Cost of synchronising by exchanging the full state, as memberlist's push/pull does: at intervals each node exchanges
 * its whole state with a random other node. This is computed, not simulated: from the actual size of the encoded state,
 * and from the push-pull epidemic with one partner per round that such exchanges form.
 */
import { pushPullScale, type Rng } from "@hearsay/core";
import { roundsToShare, runEpidemic } from "../spread/epidemic.ts";
import { median } from "../tools/quantile.ts";

/** memberlist's push/pull interval for up to 32 members: ms. */
const baseIntervalMs = 30_000;
/** Number of epidemics for the median. */
const runs = 30;

export interface FullState {
  /** Interval between two exchanges that a node starts: ms. */
  readonly intervalMs: number;
  /**
   * Traffic sent by each node, at rest as at any time: bytes per second. Per interval it starts one exchange and answers
   * one.
   */
  readonly bytesPerNodeSecond: number;
  /** Time from a change until all nodes have it: ms. */
  readonly everyoneMs: number;
  /** Bytes sent by each node in this time. */
  readonly bytesPerNode: number;
}

/** memberlist's push/pull interval for this number of nodes, which grows with the pool: ms. */
export function memberlistIntervalMs(nodes: number): number {
  return baseIntervalMs * pushPullScale(nodes);
}

/** @param stateBytes size of the whole encoded state */
export function fullState(nodes: number, stateBytes: number, intervalMs: number, rng: Rng): FullState {
  const epidemic = { mode: "push-pull", nodes, fanout: 1, loss: 0 } as const;
  const rounds = Array.from({ length: runs }, (_, i) => {
    return roundsToShare(runEpidemic(epidemic, rng.fork(`full ${nodes} ${i}`)), nodes, 1) ?? Number.POSITIVE_INFINITY;
  });
  const everyone = median(rounds)!;
  return {
    intervalMs,
    bytesPerNodeSecond: (2 * stateBytes) / (intervalMs / 1000),
    everyoneMs: everyone * intervalMs,
    bytesPerNode: everyone * 2 * stateBytes,
  };
}
