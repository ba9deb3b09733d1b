/**
 * User broadcasts in a simulated pool of converged `Swim` machines. An application on each node forwards a message on
 * first receipt, as Serf does; memberlist and `Swim` leave forwarding to the layer above.
 */

import type { SwimPool } from "@hearsay/sim/pools/swim-pool";
import { advance, advanceUntil, type Steps } from "@hearsay/sim/report/experiment";
import type { Latency } from "@hearsay/sim/world/latency";
import { memberlistPool } from "../tools/machines.ts";
import type { Load } from "../tools/pool-watch.ts";

export interface SpreadPoolOptions {
  readonly seed: number;
  readonly nodes: number;
  readonly gossipNodes: number;
  readonly gossipIntervalMs: number;
  readonly loss: number;
  readonly latency: Latency;
  /** Size of a message: bytes, at least `headBytes`. */
  readonly payloadBytes: number;
}

/** Results of one broadcast. */
export interface Broadcast {
  /**
   * When the nodes received it: ms after the start, ascending, beginning with 0 for the source. Shorter if some never
   * did.
   */
  readonly timesMs: readonly number[];
  /** Largest number of hops on the path by which a node first received it. */
  readonly hops: number;
  /** Number of messages that arrived, including those at nodes that already had it. */
  readonly copies: number;
  /** Traffic of the whole pool in the gossip interval with the most packets. */
  readonly peak: Load;
}

/** Size of the message's header: number of the broadcast and its hops, 16 bits each. */
export const headBytes = 4;
/** Gossip intervals after which a broadcast that has not reached all nodes is abandoned. */
const limitRounds = 100;
/** Time before the first broadcast: ms. */
const settleMs = 1000;

export class SpreadPool {
  readonly pool: SwimPool;
  readonly #options: SpreadPoolOptions;
  /** By node: number of the last broadcast received. */
  readonly #seen: Uint16Array;
  #current = 0;
  #startedAt = 0;
  #times: number[] = [];
  #hops = 0;
  #copies = 0;

  constructor(options: SpreadPoolOptions) {
    const { seed, nodes, gossipNodes, gossipIntervalMs, loss, latency } = options;
    this.#options = options;
    this.#seen = new Uint16Array(nodes);
    this.pool = memberlistPool({ seed, nodes, network: { latency, loss }, config: { gossipNodes, gossipIntervalMs } });
    for (const node of this.pool.nodes) {
      node.onEvent = (event) => {
        if (event.type === "user-message") this.#onMessage(node.index, event.payload);
      };
    }
  }

  /** Runs the pool for a while, so that the machines no longer act in step after their common start. */
  settle(): Steps {
    return advance(this.pool.world, settleMs);
  }

  /** Sends one broadcast from `source`, and runs until all nodes have it and no node transmits it any more. */
  *broadcast(source: number): Steps<Broadcast> {
    const { world } = this.pool;
    const { nodes, gossipIntervalMs } = this.#options;
    this.#current++;
    this.#startedAt = world.now;
    this.#times = [];
    this.#hops = 0;
    this.#copies = 0;
    const byInterval = [{ packets: 0, bytes: 0 }];
    world.onPacket = (_from, _to, _packet, bytes, now) => {
      const load = (byInterval[Math.floor((now - this.#startedAt) / gossipIntervalMs)] ??= { packets: 0, bytes: 0 });
      load.packets++;
      load.bytes += bytes;
    };
    this.#take(source, 0);
    const limitMs = limitRounds * gossipIntervalMs;
    const everyMs = Math.max(1, gossipIntervalMs / 4);
    yield* advanceUntil(world, () => this.#times.length === nodes, limitMs, everyMs);
    // The next broadcast must start with empty queues.
    yield* advanceUntil(world, () => this.#quiet(), limitMs, gossipIntervalMs);
    // A node forwards at once only if its last round is more than an interval ago.
    yield* advance(world, 2 * gossipIntervalMs);
    const peak = byInterval.reduce((most, load) => (load.packets > most.packets ? load : most));
    return { timesMs: this.#times, hops: this.#hops, copies: this.#copies, peak };
  }

  #quiet(): boolean {
    return this.pool.nodes.every((node) => node.machine.queueLength(0) === 0);
  }

  #onMessage(index: number, payload: Uint8Array): void {
    if (((payload[0]! << 8) | payload[1]!) !== this.#current) return;
    this.#copies++;
    if (this.#seen[index] !== this.#current) this.#take(index, (payload[2]! << 8) | payload[3]!);
  }

  /** Records a node's first receipt after `hops` hops, and forwards the message. */
  #take(index: number, hops: number): void {
    this.#seen[index] = this.#current;
    this.#times.push(this.pool.world.now - this.#startedAt);
    this.#hops = Math.max(this.#hops, hops);
    const payload = new Uint8Array(this.#options.payloadBytes);
    const next = hops + 1;
    payload.set([this.#current >> 8, this.#current & 255, next >> 8, next & 255]);
    this.pool.world.act(this.pool.nodes[index]!, (machine, now) => machine.broadcastUser(payload, 0, now));
  }
}

/** Time until this share of the nodes had it: ms; undefined if that never happened. */
export function shareMs(broadcast: Pick<Broadcast, "timesMs">, nodes: number, share: number): number | undefined {
  return broadcast.timesMs[Math.ceil(share * nodes - 1e-9) - 1];
}

/** Share of the nodes without it at a time after the start. */
export function uninformedAt({ timesMs }: Pick<Broadcast, "timesMs">, nodes: number, ms: number): number {
  return 1 - (timesMs.findLastIndex((time) => time <= ms) + 1) / nodes;
}
