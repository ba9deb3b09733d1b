/**
 * Measures one pool of replicated states: its traffic while nothing changes, and the spread of single changes to an
 * owner's key and to a shared key.
 */

import { Rng } from "@hearsay/core";
import type { ExchangeMode } from "@hearsay/features/state/protocol/config/config";
import { StatePool } from "@hearsay/sim/pools/state-pool";
import { ownKey, sharedKey, valueFor } from "@hearsay/sim/pools/state-warm";
import { advance, advanceUntil, type Steps } from "@hearsay/sim/report/experiment";
import { logNormal } from "@hearsay/sim/world/latency";
import type { Load } from "../tools/pool-watch.ts";

export interface StateWork {
  readonly seed: number;
  readonly nodes: number;
  readonly keysPerNode: number;
  readonly valueBytes: number;
  readonly mode: ExchangeMode;
  /** 0: anti-entropy alone, without gossip. */
  readonly gossipNodes: number;
  readonly gossipIntervalMs: number;
  readonly syncIntervalMs: number;
  readonly loss: number;
  /** Median of one packet's delay. */
  readonly latencyMs: number;
  readonly restMs: number;
  /** Number of measured changes for each kind of map. */
  readonly changes: number;
}

export type MapKind = "own" | "shared";

/** Results of one change. */
export interface Change {
  readonly map: MapKind;
  /**
   * When the nodes received it: ms after the write, ascending, beginning with 0 for the writer. Shorter if some never
   * did.
   */
  readonly timesMs: readonly number[];
  /** Traffic of all nodes for this change, beyond their traffic at rest. */
  readonly packets: number;
  readonly bytes: number;
}

export interface StatePoint {
  readonly work: StateWork;
  /** Traffic of each node per second while nothing changes. */
  readonly restPackets: number;
  readonly restBytes: number;
  /** Size of one message with the complete state. */
  readonly fullStateBytes: number;
  readonly changes: readonly Change[];
}

/** Time before the first measurement: ms. */
const settleMs = 3000;
/** Rounds after which a change that has not reached all nodes is abandoned. It bounds the duration of the experiment. */
const limitRounds = 200;
/** Intervals vary by a fifth. */
const jitter = 1.2;

export function createPool(work: StateWork): Steps<StatePool> {
  const { seed, nodes, keysPerNode, valueBytes, loss, latencyMs } = work;
  const { mode, gossipNodes, gossipIntervalMs, syncIntervalMs } = work;
  return StatePool.create({
    seed,
    nodes,
    network: { loss, latency: logNormal(latencyMs) },
    config: { mode, gossipNodes, gossipIntervalMs, syncIntervalMs },
    contents: { keysPerNode, sharedKeys: 1, valueBytes },
  });
}

export function* measureState(work: StateWork, pool: StatePool): Steps<StatePoint> {
  const { nodes, restMs } = work;
  yield* advance(pool.world, settleMs);
  const before = pool.sent();
  yield* advance(pool.world, restMs);
  const after = pool.sent();
  const rest = { packets: (after.packets - before.packets) / restMs, bytes: (after.bytes - before.bytes) / restMs };

  const rng = new Rng(work.seed).fork("changes");
  const changes: Change[] = [];
  for (const map of ["own", "shared"] as const) {
    for (let i = 0; i < work.changes; i++) {
      const writer = rng.below(nodes);
      const value = valueFor(`${pool.nameOf(writer)} ${changes.length + 1}`, work.valueBytes);
      const key = map === "own" ? ownKey(rng.below(work.keysPerNode)) : sharedKey(0);
      changes.push(yield* measureChange(work, pool, rest, { map, writer, key, value }));
    }
  }
  return {
    work,
    restPackets: (rest.packets * 1000) / nodes,
    restBytes: (rest.bytes * 1000) / nodes,
    fullStateBytes: pool.fullStateBytes,
    changes,
  };
}

interface Write {
  readonly map: MapKind;
  readonly writer: number;
  readonly key: string;
  readonly value: Uint8Array;
}

/** @param rest traffic of the pool per ms while nothing changes */
function* measureChange(work: StateWork, pool: StatePool, rest: Load, write: Write): Steps<Change> {
  const { map, writer, key, value } = write;
  const { world } = pool;
  const owner = pool.nameOf(writer);
  const timesMs: number[] = [];
  const start = world.now;
  const before = pool.sent();
  world.onEvent = (_, event, now) => {
    const isOwn = event.type === "node-change" && event.owner === owner && event.key === key;
    if (map === "own" ? isOwn : event.type === "shared-change") timesMs.push(now - start);
  };
  pool.act(writer, (state, now) => (map === "own" ? state.set(key, value, now) : state.setShared(key, value, now)));
  const everyMs = Math.max(20, work.gossipIntervalMs / 4);
  yield* advanceUntil(world, () => timesMs.length === work.nodes, limitRounds * work.syncIntervalMs, everyMs);
  // The remaining transmissions of the change count too.
  yield* advance(world, tailMs(work));
  world.onEvent = undefined;
  const after = pool.sent();
  const spent = world.now - start;
  return {
    map,
    timesMs,
    packets: Math.max(0, after.packets - before.packets - rest.packets * spent),
    bytes: Math.max(0, after.bytes - before.bytes - rest.bytes * spent),
  };
}

/** Time until the last node that received a change has confirmed it, or has ended its exchange: ms. */
function tailMs({ gossipNodes, gossipIntervalMs, syncIntervalMs }: StateWork): number {
  return jitter * (gossipNodes === 0 ? syncIntervalMs : gossipIntervalMs);
}
