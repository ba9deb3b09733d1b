/** A simulated pool of complete Hearsay nodes with the extensions to Serf, to study phi accrual and mixed pools. */
import type { SwimConfig } from "@hearsay/core";
import { heartbeatDefaults } from "@hearsay/features/detectors/protocol/phi/heartbeats";
import { inheritedGossip } from "@hearsay/features/state/protocol/config/config";
import type { ExtensionClass } from "@hearsay/mesh/model/extension";
import { SeenPeers } from "@hearsay/mesh/peers/capable-peers";
import type { NameTable, SerfOptions, Tags } from "@hearsay/serf";
import type { SimNode } from "../world/sim-node.ts";
import type { World } from "../world/world.ts";
import {
  announcedTags,
  type ExtendedEvent,
  type ExtendedOptions,
  type ExtensionSettings,
  HearsayMachine,
} from "./hearsay-machine.ts";
import { PoolOfSerfs, type SerfPoolOptions } from "./serf-pool.ts";

export type ExtendedNode = SimNode<HearsayMachine, ExtendedEvent>;

export interface ExtendedPoolOptions extends SerfPoolOptions {
  /** Extension settings by node name; undefined makes a plain Serf node. Default: all nodes with default settings. */
  readonly extensions?: (name: string) => Partial<ExtensionSettings> | undefined;
}

/** Wall-clock time at world time 0: ms since 1970, in 2026. */
const wallOffsetMs = 1_790_000_000_000;

/**
 * Makes the options for the machines of a world: Hearsay nodes with these settings, or plain Serf nodes without settings.
 * @param config the settings of SWIM that the user has given, without the values of a profile
 */
export function machineOptions(
  config?: Partial<SwimConfig>,
): (options: SerfOptions, settings?: Partial<ExtensionSettings>) => ExtendedOptions {
  let counterGeneration = 0;
  // Each pool has a table of names.
  const seen = new Map<NameTable | undefined, SeenPeers>();
  return ({ extensions: _, ...options }, settings) => {
    if (settings === undefined) return options;
    const generation = wallOffsetMs + ++counterGeneration;
    const seenPeers = seen.get(options.names) ?? new SeenPeers();
    seen.set(options.names, seenPeers);
    const state = { ...inheritedGossip(config), ...heartbeatDefaults(settings.detector ?? "swim"), ...settings.state };
    return { ...options, seenPeers, extensions: { wallOffsetMs, generation, counterGeneration, ...settings, state } };
  };
}

/** Makes these machines. */
export function extendedMachines(
  config?: Partial<SwimConfig>,
): (options: SerfOptions, settings?: Partial<ExtensionSettings>) => HearsayMachine {
  const optionsOf = machineOptions(config);
  return (options, settings) => new HearsayMachine(optionsOf(options, settings));
}

/** Runs a command of one of a node's extensions. */
export function runIn<T, R>(
  world: World<HearsayMachine, ExtendedEvent>,
  node: ExtendedNode,
  type: ExtensionClass<T>,
  command: (extension: T, now: number) => R,
): R {
  return world.act(node, (machine, now) => machine.run(now, () => command(machine.scope.get(type), now)));
}

export class ExtendedPool extends PoolOfSerfs<HearsayMachine, ExtendedEvent> {
  readonly #extensions: (name: string) => Partial<ExtensionSettings> | undefined;
  readonly #machine: ReturnType<typeof extendedMachines>;

  constructor({ extensions = () => ({}), ...options }: ExtendedPoolOptions) {
    super(options);
    this.#extensions = extensions;
    this.#machine = extendedMachines(options.config);
  }

  protected make(options: SerfOptions): HearsayMachine {
    return this.#machine(options, this.#extensions(options.name));
  }

  protected override tagsOf(name: string, tags: Tags): Tags {
    const settings = this.#extensions(name);
    return settings ? announcedTags(tags, settings) : tags;
  }
}
