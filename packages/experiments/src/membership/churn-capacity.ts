/**
 * Rate of updates that a pool can carry: packets per second × updates per packet / transmissions of each update. Above
 * it, queues grow faster than they are sent. Pure; `churn.ts` makes the measurements for comparison.
 */
import { lanConfig, MessageType, retransmitLimit } from "@hearsay/core";
import { addressOf } from "@hearsay/sim/pools/pool";
import type { SwimPool } from "@hearsay/sim/pools/swim-pool";

/** Updates for one member that ends and one that joins: an alive, and either a left or three suspicions and a dead. */
export function updatesPerChange(crashShare: number, suspicionMult = lanConfig.suspicionMult): number {
  const suspicions = 1 + Math.max(0, suspicionMult - 2);
  return 1 + (1 - crashShare) + crashShare * (suspicions + 1);
}

/** Ends and joins per second for which the packets have space. */
export function churnCapacity(pool: SwimPool, nodes: number, metaBytes: number, crashShare: number) {
  const { gossipNodes, gossipIntervalMs, probeIntervalMs, maxPacketBytes, retransmitMult } = pool.config;
  const codec = pool.world.fidelity.codec;
  const alive = codec.encode({
    type: MessageType.alive,
    incarnation: 1,
    node: pool.nameOf(0),
    addr: addressOf(0),
    port: 7946,
    meta: new Uint8Array(metaBytes),
    vsn: Uint8Array.of(1, 5, 2, 0, 0, 0),
  });
  const suspect = codec.encode({
    type: MessageType.suspect,
    incarnation: 1,
    node: pool.nameOf(0),
    from: pool.nameOf(1),
  });
  const updates = updatesPerChange(crashShare, pool.config.suspicionMult);
  // Each part of a compound packet has a length of two bytes.
  const updateBytes = (alive.length + (updates - 1) * suspect.length) / updates + 2;
  const packetsPerSecond = (gossipNodes * 1000) / gossipIntervalMs + 2000 / probeIntervalMs;
  const transmissions = retransmitLimit(retransmitMult, nodes);
  const updatesPerSecond = (packetsPerSecond * Math.floor(maxPacketBytes / updateBytes)) / transmissions;
  return { updateBytes, updatesPerSecond, changesPerSecond: updatesPerSecond / updates };
}
