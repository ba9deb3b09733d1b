/** The lab's pool of `Swim` machines: the pool that `hearsay sim run` creates for a scenario. */
import { SwimCluster } from "@hearsay/sim/scenario/swim-cluster";
import type { LabListener } from "./model.ts";
import { PoolModel } from "./pool-model.ts";
import type { LabSettings } from "./settings.ts";

export class SwimModel extends PoolModel {
  constructor(settings: LabSettings, listener: LabListener) {
    super(settings, listener, "memberlist", (pool, notify) => new SwimCluster(pool, notify));
  }
}
