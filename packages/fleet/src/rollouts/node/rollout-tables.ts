/** What roll-outs add to the tables of a node. Their metrics are not among them, because the main thread reads those. */

import type { FeatureTables } from "@hearsay/node/options/feature-tables";
import type { GatewayOptions } from "../../devices/node/device-api.ts";
import { checkOperators, requireOperators, type WithRollouts } from "./model/option-checks.ts";
import type { RolloutNodeOptions } from "./model/rollout-api.ts";
import { takesPartKey } from "./model/takes-part.ts";

export const rolloutTables: FeatureTables = {
  options: ["rolloutOperators"],
  reasonsWithWarning: ["no-operators"],
  settings: (options: RolloutNodeOptions): WithRollouts => ({
    rolloutOperators: checkOperators(options.rolloutOperators),
    areOperatorsStated: options.rolloutOperators !== undefined,
  }),
  checkTogether(options: RolloutNodeOptions & GatewayOptions & { readonly [takesPartKey]?: boolean }, remote) {
    if (options.devices || options[takesPartKey]) requireOperators(options.rolloutOperators !== undefined, remote);
  },
};
