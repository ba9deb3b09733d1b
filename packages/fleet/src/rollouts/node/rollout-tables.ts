/** What roll-outs add to the tables of a node. Their metrics are not among them, because the main thread reads those. */

import type { FeatureTables } from "@hearsay/node/options/feature-tables";
import { checkOperators } from "./model/option-checks.ts";
import type { RolloutNodeOptions } from "./model/rollout-api.ts";

export interface WithRollouts {
  /** Undefined: any member may command roll-outs. */
  readonly rolloutOperators: readonly string[] | undefined;
}

export const rolloutTables: FeatureTables = {
  options: ["rolloutOperators"],
  settings: (options: RolloutNodeOptions): WithRollouts => ({
    rolloutOperators: checkOperators(options.rolloutOperators),
  }),
};
