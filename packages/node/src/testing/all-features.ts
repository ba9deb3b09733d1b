/** The list of features, for tests of the tables that they fill together. */

import type { WithChannels } from "@hearsay/features/channels/node/channel-tables";
import type { WithDetectors } from "@hearsay/features/detectors/node/detector-tables";
import type { WithIdentity } from "@hearsay/features/identity/node/identity-options";
import type { WithState } from "@hearsay/features/state/node/state-options";
import type { WithDevices } from "@hearsay/fleet/devices/node/feature";
import type { WithFiles } from "@hearsay/fleet/files/node/file-options";
import type { WithLevels } from "@hearsay/fleet/levels/node/levels-tables";
import type { WithRollouts } from "@hearsay/fleet/rollouts/node/model/option-checks";
import type { NodeOptions } from "hearsay/api";
import { features } from "hearsay/features";
import type { NodeSettings } from "../api/settings.ts";
import { nodeSettings } from "../options/options.ts";

export { features };

export const settingsOf = (options: NodeOptions) =>
  nodeSettings(options, features) as NodeSettings &
    WithState &
    WithChannels &
    WithIdentity &
    WithDetectors &
    WithFiles &
    WithDevices &
    WithRollouts &
    WithLevels;
