/** The kinds of nodes that an experiment can use: raw memberlist nodes, or complete Hearsay nodes. */

import { ExtendedPool } from "@hearsay/sim/pools/extended-pool";
import type { ExtensionSettings } from "@hearsay/sim/pools/hearsay-machine";
import { type PoolOptions, SwimPool } from "@hearsay/sim/pools/swim-pool";
import { setting } from "./read-settings.ts";

export const machinesSetting = setting.choice(
  "nodes as in raw memberlist pools, or complete Hearsay nodes, which take more time and memory",
  "memberlist",
  ["memberlist", "hearsay"],
);

type ConvergedOptions = Pick<PoolOptions, "seed" | "config" | "network"> & { readonly nodes: number };

export function memberlistPool({ nodes, ...options }: ConvergedOptions): SwimPool {
  const pool = new SwimPool({ ...options, size: nodes, fidelity: "objects" });
  pool.addConverged(nodes);
  return pool;
}

export function hearsayPool(
  { nodes, ...options }: ConvergedOptions,
  extensions: Partial<ExtensionSettings> = {},
): ExtendedPool {
  const pool = new ExtendedPool({ ...options, size: nodes, fidelity: "objects", extensions: () => extensions });
  pool.addConverged(nodes);
  return pool;
}
