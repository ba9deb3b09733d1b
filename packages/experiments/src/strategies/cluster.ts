/**
 * A simulated cluster under one of four failure detection strategies, with the same interface for all: members by number,
 * verdicts and faults. Every member knows all others from the start and considers them alive. Member 0 is the master of
 * the central strategy, and an ordinary member under the others.
 */

import { type Endpoint, lanConfig, type Machine, Rng, type Swim, type SwimEvent } from "@hearsay/core";
import { endpointOf } from "@hearsay/sim/pools/pool";
import type { SwimPool } from "@hearsay/sim/pools/swim-pool";
import type { Network, NetworkConditions } from "@hearsay/sim/world/network";
import type { NetworkNode } from "@hearsay/sim/world/sim-node";
import { type RouteListener, World } from "@hearsay/sim/world/world";
import { memberlistPool } from "../tools/machines.ts";
import { AllToAll } from "./all-to-all.ts";
import { Central } from "./central.ts";
import { GossipHeartbeats } from "./gossip-heartbeats.ts";
import type { HeartbeatMachine, HeartbeatOptions, WatchEvent } from "./heartbeat-machine.ts";
import { Roster } from "./roster.ts";

export type StrategyName = "central" | "all-to-all" | "gossip" | "swim";
export const strategyNames: readonly StrategyName[] = ["central", "all-to-all", "gossip", "swim"];

export interface ClusterOptions {
  readonly strategy: StrategyName;
  readonly seed: number;
  /** At least 2. */
  readonly nodes: number;
  readonly network?: NetworkConditions;
  /** Interval between two heartbeats or probes: ms. */
  readonly intervalMs: number;
  /** central, all-to-all: consecutive missed heartbeats after which a member is declared dead. */
  readonly missed: number;
  /** gossip: φ at which a member is declared dead (exponential model). */
  readonly phi: number;
  /** swim: see `SwimConfig`. */
  readonly suspicionMult: number;
}

/** gossip: number of seeds, which are the first members. Cassandra recommends three in a data centre. */
const seedCount = 3;

export type Cluster = HeartbeatCluster | SwimCluster;

export function createCluster(options: ClusterOptions): Cluster {
  return options.strategy === "swim" ? new SwimCluster(options) : new HeartbeatCluster(options);
}

/** Time without a heartbeat after which a member is declared dead: `missed` intervals and half of one more. */
export function silenceMs(intervalMs: number, missed: number): number {
  return (missed + 0.5) * intervalMs;
}

abstract class WorldCluster<M extends Machine<E>, E> {
  /** Called for each changed verdict. */
  onVerdict: ((observer: number, member: number, alive: boolean, now: number) => void) | undefined;
  protected readonly world: World<M, E>;

  constructor(world: World<M, E>) {
    this.world = world;
  }

  abstract holdsAlive(observer: number, member: number): boolean;

  get network(): Network {
    return this.world.network;
  }

  get nodes(): readonly NetworkNode[] {
    return this.world.nodes;
  }

  get now(): number {
    return this.world.now;
  }

  run(ms: number): void {
    this.world.run(ms);
  }

  /** The host goes down and answers nothing any more. */
  crash(member: number): void {
    this.world.crash(this.world.nodes[member]!, { host: true });
  }

  /** Suspends a member's process. */
  pause(member: number, ms: number): void {
    this.world.stall(this.world.nodes[member]!, ms);
  }

  /** These members no longer reach the others, until `heal`. */
  partition(members: readonly number[]): void {
    this.world.partition(members.map((member) => this.world.nodes[member]!));
  }

  heal(): void {
    this.world.heal();
  }

  onRoute(listener: RouteListener): void {
    this.world.onRoute = listener;
  }
}

class HeartbeatCluster extends WorldCluster<HeartbeatMachine, WatchEvent> {
  constructor(options: ClusterOptions) {
    const { seed, nodes, network } = options;
    super(new World({ seed, fidelity: "bytes", ...(network ? { network } : {}) }));
    const { world } = this;
    const endpoints = Array.from({ length: nodes }, (_, i): Endpoint => endpointOf(i));
    const roster = new Roster(endpoints);
    const rng = new Rng(seed).fork("machines");
    for (let self = 0; self < nodes; self++) {
      const { intervalMs } = options;
      const common = { roster, self, intervalMs, rng: rng.fork(`machine ${self}`), codec: world.fidelity.codec };
      world.add(heartbeatMachine(options, common), endpoints[self]!);
    }
    world.onEvent = (node, event, now) =>
      this.onVerdict?.(node.index, event.member, event.type === "member-alive", now);
  }

  override holdsAlive(observer: number, member: number): boolean {
    return this.world.nodes[observer]!.machine.holdsAlive(member);
  }
}

function heartbeatMachine(options: ClusterOptions, common: HeartbeatOptions): HeartbeatMachine {
  const timeoutMs = silenceMs(options.intervalMs, options.missed);
  switch (options.strategy) {
    case "central":
      return new Central({ ...common, master: 0, timeoutMs });
    case "all-to-all":
      return new AllToAll({ ...common, timeoutMs });
    default: {
      const seeds = Array.from({ length: Math.min(seedCount, common.roster.length) }, (_, i) => i);
      return new GossipHeartbeats({ ...common, seeds, phi: options.phi });
    }
  }
}

class SwimCluster extends WorldCluster<Swim, SwimEvent> {
  readonly #pool: SwimPool;

  constructor(options: ClusterOptions) {
    const { seed, nodes, network, intervalMs, suspicionMult } = options;
    const pool = memberlistPool({
      seed,
      nodes,
      ...(network ? { network } : {}),
      config: {
        // The LAN profile, scaled from one probe per second to the interval.
        probeIntervalMs: intervalMs,
        probeTimeoutMs: intervalMs / 2,
        gossipIntervalMs: (lanConfig.gossipIntervalMs * intervalMs) / lanConfig.probeIntervalMs,
        suspicionMult,
      },
    });
    super(pool.world);
    this.#pool = pool;
    const numbers = new Map(Array.from({ length: nodes }, (_, i) => [pool.nameOf(i), i]));
    pool.world.onEvent = (node, event, now) => {
      // A suspect is still a member: only the end or start of a membership is a verdict.
      if (event.type !== "member-leave" && event.type !== "member-join") return;
      this.onVerdict?.(node.index, numbers.get(event.member.name)!, event.type === "member-join", now);
    };
  }

  override holdsAlive(observer: number, member: number): boolean {
    const state = this.#pool.view(this.#pool.nodes[observer]!, member)?.state;
    return state === "alive" || state === "suspect";
  }
}
