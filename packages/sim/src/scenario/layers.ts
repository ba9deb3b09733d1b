/** The pool of a scenario, for the layer that its first line names. */
import type { UpdateListener } from "./pool.ts";
import type { PoolSettings } from "./scenario.ts";
import { SerfCluster } from "./serf-cluster.ts";
import { SwimCluster } from "./swim-cluster.ts";

/** Nodes by number, independent of their machines. */
export type Pool = SwimCluster | SerfCluster;

export function createPool(settings: PoolSettings, notify: UpdateListener): Pool {
  return settings.layer === "memberlist" ? new SwimCluster(settings, notify) : new SerfCluster(settings, notify);
}
