/** A simulated pool of complete Hearsay nodes with the extensions to Serf, to study phi accrual and mixed pools. */

import { usesPhiFromStart } from "@hearsay/features/detectors/protocol/phi/heartbeats";
import { withCapabilities } from "@hearsay/mesh/capabilities";
import { SeenPeers } from "@hearsay/mesh/capable-peers";
import { ExtendedSerf } from "@hearsay/mesh/extended-serf";
import type { ExtendedEvent, ExtensionSettings } from "@hearsay/mesh/types";
import type { NameTable, SerfOptions, Tags } from "@hearsay/serf";
import type { SimNode } from "../world/sim-node.ts";
import { PoolOfSerfs, type SerfPoolOptions } from "./serf-pool.ts";

export type ExtendedNode = SimNode<ExtendedSerf, ExtendedEvent>;

export interface ExtendedPoolOptions extends SerfPoolOptions {
  /** Extension settings by node name; undefined makes a plain Serf node. Default: all nodes with default settings. */
  readonly extensions?: (name: string) => Partial<ExtensionSettings> | undefined;
}

/** Wall-clock time at world time 0: ms since 1970, in 2026. */
const wallOffsetMs = 1_790_000_000_000;

/** Makes the machines of a world: Hearsay nodes with these settings, or plain Serf nodes without settings. */
export function extendedMachines(): (options: SerfOptions, settings?: Partial<ExtensionSettings>) => ExtendedSerf {
  let counterGeneration = 0;
  // Each pool has a table of names.
  const seen = new Map<NameTable | undefined, SeenPeers>();
  return ({ extensions: _, ...options }, settings) => {
    if (settings === undefined) return new ExtendedSerf(options);
    const generation = wallOffsetMs + ++counterGeneration;
    const seenPeers = seen.get(options.names) ?? new SeenPeers();
    seen.set(options.names, seenPeers);
    const extensions = { wallOffsetMs, generation, counterGeneration, ...settings };
    return new ExtendedSerf({ ...options, seenPeers, extensions });
  };
}

export class ExtendedPool extends PoolOfSerfs<ExtendedSerf, ExtendedEvent> {
  readonly #extensions: (name: string) => Partial<ExtensionSettings> | undefined;
  readonly #machine = extendedMachines();

  constructor({ extensions = () => ({}), ...options }: ExtendedPoolOptions) {
    super(options);
    this.#extensions = extensions;
  }

  protected make(options: SerfOptions): ExtendedSerf {
    return this.#machine(options, this.#extensions(options.name));
  }

  protected override tagsOf(name: string, tags: Tags): Tags {
    const settings = this.#extensions(name);
    if (settings === undefined) return tags;
    return withCapabilities(tags, {
      usesPhi: usesPhiFromStart(settings),
      findsCrashes: settings.crashGraceMs !== 0,
      usesCuts: settings.detector === "cut",
      usesTree: settings.usesTree !== false,
      publicKey: settings.identity?.signer.publicKey,
      hasAuthority: settings.identity?.trust?.authority !== undefined,
      hasLevels: settings.hasLevels === true,
    });
  }
}
