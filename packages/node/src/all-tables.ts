/** The tables of all features, and the settings that they make. */

import { aggregateTables } from "@hearsay/features/aggregates/node/aggregate-tables";
import type { WithChannels } from "@hearsay/features/channels/node/channel-tables";
import { channelTables } from "@hearsay/features/channels/node/channel-tables";
import { counterTables } from "@hearsay/features/counters/node/counter-tables";
import type { WithDetectors } from "@hearsay/features/detectors/node/detector-tables";
import { detectorTables } from "@hearsay/features/detectors/node/detector-tables";
import type { WithDevices } from "@hearsay/features/devices/node/device-tables";
import { deviceTables } from "@hearsay/features/devices/node/device-tables";
import type { WithFiles } from "@hearsay/features/files/node/file-tables";
import { fileTables } from "@hearsay/features/files/node/file-tables";
import type { WithIdentity } from "@hearsay/features/identity/node/identity-options";
import { identityTables } from "@hearsay/features/identity/node/identity-tables";
import type { WithLevels } from "@hearsay/features/levels/node/levels-tables";
import { levelsTables } from "@hearsay/features/levels/node/levels-tables";
import type { WithRollouts } from "@hearsay/features/rollouts/node/rollout-tables";
import { rolloutTables } from "@hearsay/features/rollouts/node/rollout-tables";
import type { WithState } from "@hearsay/features/state/node/state-options";
import { stateTables } from "@hearsay/features/state/node/state-tables";
import type { FeatureTables } from "./feature-tables.ts";
import type { NodeSettings } from "./settings.ts";

export const allTables: readonly FeatureTables[] = [
  stateTables,
  counterTables,
  aggregateTables,
  channelTables,
  identityTables,
  detectorTables,
  fileTables,
  deviceTables,
  rolloutTables,
  levelsTables,
];

export type AllSettings = NodeSettings &
  WithState &
  WithChannels &
  WithIdentity &
  WithDetectors &
  WithFiles &
  WithDevices &
  WithRollouts &
  WithLevels;
