/** Connects the roll-outs of devices with the node that is their gateway. */

import { stateFeature } from "@hearsay/features/state/node/feature";
import type { WithState } from "@hearsay/features/state/node/state-options";
import type { Host } from "@hearsay/node/port/feature";
import { aggregatesFeature } from "../../../aggregates/node/feature.ts";
import type { MakeGatewayDuty } from "../../../devices/node/duties.ts";
import { homeGateway } from "../../../devices/node/home-gateway.ts";
import { filesFeature } from "../../../files/node/feature.ts";
import { Guard, type GuardContext, guardedRecords } from "../model/guard.ts";
import { namesImages, recordsOf } from "../model/records.ts";
import { GatewayRollouts } from "./gateway-rollouts.ts";

export async function gatewayDuty(
  host: Host<WithState>,
  operators: GuardContext["operators"],
): Promise<MakeGatewayDuty> {
  const { machine, platform, logger, hasJoined } = host;
  const stateFile = host.settings.state?.file;
  // With `isolate`, the node's own guard is in another thread.
  const path = stateFile && `${stateFile}.signed-device-rollouts`;
  const guard = await new Guard({ operators, path, logger, disk: platform.disk }).load();
  const records = recordsOf(
    host.service(stateFeature)!,
    () => machine.serf.members(),
    host.service(stateFeature, "all"),
  );
  return (gateways) => {
    const rollouts = new GatewayRollouts({
      self: machine.name,
      scheduler: platform.scheduler,
      logger,
      hasJoined,
      gateways,
      homeOf: homeGateway,
      records: guardedRecords(records, guard),
      meanOf: (aggregate) => host.service(aggregatesFeature)?.reading(aggregate)?.mean,
      prefetch: async (name, version) => (await host.service(filesFeature)!.serve()).prefetch(name, version),
    });
    host.service(stateFeature)!.listen({
      sharedChanged({ key }) {
        if (namesImages(key)) rollouts.onChange();
      },
    });
    return rollouts;
  };
}
