/**
 * A swarm run: a randomised test of a whole pool. One seed determines the pool, its settings and its faults. In the first
 * phase faults occur, and the checkers look for violations of the protocol. Then all faults end: the nodes must agree
 * within a bounded time, receive every broadcast, and stay stable. The same seed gives the same run, byte for byte.
 *
 * The machines are `Swim`, as in a raw memberlist pool, or `Serf` around it for one seed in five.
 */
import { type ProfileName, profiles, Rng, type Swim, type SwimConfig, type SwimOptions } from "@hearsay/core";
import type { ExtensionSettings } from "@hearsay/sim/pools/hearsay-machine";
import type { JoiningMachine } from "@hearsay/sim/pools/pool";
import type { FidelityName } from "@hearsay/sim/world/fidelity";
import type { Violation } from "./checkers/checker.ts";
import { Checkers } from "./checkers/checkers.ts";
import { completeMs, SwarmChannels } from "./swarm-channels.ts";
import { drawFaults, type Fault, faultKinds, watchFaultKinds } from "./swarm-faults.ts";
import { rawSwarm, type SwarmLayer, serfSwarm } from "./swarm-layer.ts";
import { SwarmFaults } from "./swarm-play.ts";
import { SwarmPool } from "./swarm-pool.ts";

/** Nodes of raw memberlist pools, Serf nodes, or Hearsay nodes with all their extensions. */
export type SwarmMachines = "swim" | "serf" | "hearsay";

export interface SwarmOptions {
  readonly seed: number;
  /** Members at the start, from … to. Default 5 … 50. */
  readonly nodes?: readonly [from: number, to: number];
  /** Default: drawn from the seed, "objects" in one case of four. */
  readonly fidelity?: FidelityName;
  /**
   * Default: drawn from the seed, "serf" in one case of five. With "hearsay" there are more kinds of faults.
   */
  readonly machines?: SwarmMachines;
  /** Settings of Hearsay nodes by name. Called for each process. Default: none. */
  readonly extensions?: (name: string) => Partial<ExtensionSettings>;
  /** Replaces the faults drawn from the seed. */
  readonly faults?: readonly Fault[];
  /** Replaces settings drawn from the seed. */
  readonly settings?: Partial<SwarmSettings>;
  /** Makes the machines of a raw pool, so that tests can inject defects. */
  readonly machine?: (options: SwimOptions) => Swim;
}

/** Settings that a seed determines, in addition to the faults. */
export interface SwarmSettings {
  readonly nodes: number;
  readonly machines: SwarmMachines;
  readonly profile: ProfileName;
  /** Differences from the profile. */
  readonly config: Partial<SwimConfig>;
  readonly fidelity: FidelityName;
  /** Nodes start with the complete member list; otherwise they join. */
  readonly converged: boolean;
  /** Length of the phase with faults: ms. */
  readonly breakMs: number;
}

export interface SwarmResult {
  readonly seed: number;
  readonly settings: SwarmSettings;
  readonly faults: readonly Fault[];
  /** Checksum over the times and sizes of all packets and streams. */
  readonly digest: string;
  /** Number of events of all machines. */
  readonly events: number;
  readonly packets: number;
  /** Length of the whole run in virtual time: ms. */
  readonly virtualMs: number;
  /** Time from the end of the faults until all nodes agreed: ms; undefined when they did not. */
  readonly agreedAfterMs: number | undefined;
  readonly violations: readonly Violation[];
}

/** Interval between inspections of all machines: ms. */
const lookMs = 1000;
/** Broadcasts at the end of a run, which every node must receive. */
const lastBroadcasts = 12;
/** Probe intervals at the end of a run in which nothing may change. */
const quietProbes = 8;

/** Runs a seed from beginning to end. */
export function runSwarm(options: SwarmOptions): SwarmResult {
  const settings = { ...drawSettings(options.seed, options), ...options.settings };
  if (settings.machines === "swim") return play(options, settings, rawSwarm(options.machine));
  const { extensions = () => ({}) } = options;
  return play(options, settings, serfSwarm(settings.machines === "hearsay" ? extensions : undefined));
}

function play<M extends JoiningMachine<E>, E>(
  options: SwarmOptions,
  settings: SwarmSettings,
  layer: SwarmLayer<M, E>,
): SwarmResult {
  const { seed } = options;
  const { nodes, breakMs } = settings;
  const kinds = settings.machines === "hearsay" ? [...faultKinds, ...watchFaultKinds] : faultKinds;
  const faults =
    options.faults ?? drawFaults(new Rng(seed).fork("faults"), kinds, nodes, Math.min(10_000, breakMs / 4), breakMs);
  const config = { ...profiles[settings.profile], ...settings.config };
  const pool = new SwarmPool({ ...settings, seed, config, layer });
  const { world } = pool;
  const checkers = new Checkers(world, config, layer);
  pool.begin();
  checkers.watch(lookMs);
  const nameOf = (machine: M) => layer.detectorOf(machine).name;
  const channels =
    layer.channels && new SwarmChannels(world, layer.channels, checkers, new Rng(seed).fork("channels"), nameOf);

  const troubles = new SwarmFaults(pool, checkers.history, breakMs);
  for (const fault of faults) world.at(fault.at, () => troubles.begin(fault));
  world.run(breakMs);

  checkers.healed(troubles.heal());
  const { agreementMs } = checkers.bounds();
  world.runUntil(() => checkers.agreed, checkers.healedAt - world.now + agreementMs + 2 * lookMs, lookMs);
  if (checkers.agreed) runFinalPhase(pool, checkers, config, new Rng(seed).fork("peace"));
  if (checkers.agreed && channels) {
    world.runUntil(() => channels.isComplete, completeMs, 50);
    channels.judge();
  }
  const { agreedAt, healedAt } = checkers;
  return {
    seed,
    settings,
    faults,
    digest: world.digest?.toString() ?? "",
    events: checkers.events,
    packets: world.nodes.reduce((sum, node) => sum + node.traffic.packetsSent, 0),
    virtualMs: world.now,
    agreedAfterMs: checkers.agreed ? agreedAt - healedAt : undefined,
    violations: checkers.violations,
  };
}

/** Final phase, after all nodes agree: every broadcast must reach every node, and nothing else may change. */
function runFinalPhase<M extends JoiningMachine<E>, E>(
  pool: SwarmPool<M, E>,
  checkers: Checkers<M, E>,
  config: SwimConfig,
  rng: Rng,
): void {
  const { world } = pool;
  const speakers = pool.living().filter((member) => !member.leaving);
  for (let i = 0; i < lastBroadcasts; i++) {
    const member = speakers[rng.below(speakers.length)]!;
    const from = checkers.processAt(member.place);
    const payload = pool.broadcast(member, 8 + rng.below(200));
    if (payload) checkers.delivery.expect(payload, from, checkers);
    world.run(config.gossipIntervalMs * rng.float());
  }
  world.runUntil(() => checkers.delivery.complete, checkers.bounds().spreadMs, 100);
  world.run(quietProbes * config.probeIntervalMs);
  checkers.look();
}

function drawSettings(seed: number, options: SwarmOptions): SwarmSettings {
  const rng = new Rng(seed).fork("settings");
  const [from, to] = options.nodes ?? [5, 50];
  const nodes = from + rng.below(to - from + 1);
  const profile = (["lan", "lan", "lan", "lan", "local", "local", "wan"] as const)[rng.below(7)]!;
  const config: { -readonly [K in keyof SwimConfig]?: SwimConfig[K] } = {};
  // Each setting stays as in the profile, or differs widely in one case of four.
  const some = () => rng.below(4) === 0;
  if (some()) config.retransmitMult = 2 + rng.below(7);
  if (some()) config.gossipNodes = 1 + rng.below(6);
  if (some()) config.maxPacketBytes = 600 + rng.below(800);
  if (some()) config.indirectChecks = rng.below(6);
  if (some()) config.deadNodeReclaimMs = rng.below(2) === 0 ? 5000 : 30_000;
  if (some()) config.userShare = rng.below(6) / 10;
  if (some()) config.streamPings = false;
  const fidelity = rng.below(4) === 0 ? "objects" : "bytes";
  // Drawn from a separate generator, so that it does not change the seed's other settings.
  const machines = new Rng(seed).fork("machines").below(5) === 0 ? "serf" : "swim";
  return {
    nodes,
    machines: options.machine ? "swim" : (options.machines ?? machines),
    profile,
    config,
    fidelity: options.fidelity ?? fidelity,
    converged: rng.below(2) === 0,
    breakMs: Math.round(20_000 * 6 ** rng.float()),
  };
}
