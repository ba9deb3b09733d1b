/** What devices add to the tables of a node. */

import { optionError } from "@hearsay/node/api/errors";
import type { NodeSettings } from "@hearsay/node/api/settings";
import type { FeatureTables } from "@hearsay/node/options/feature-tables";
import { checkBoolean } from "@hearsay/node/options/option-checks";
import type { WithFiles } from "../../files/node/file-tables.ts";
import type { GatewayOptions } from "./device-api.ts";

export interface WithDevices {
  /** Whether the node answers devices. */
  readonly devices: boolean;
}

export const deviceTables: FeatureTables = {
  options: ["devices"],
  settings(options: GatewayOptions, { isExtended, files }: NodeSettings & WithFiles): WithDevices {
    checkBoolean(options, "devices");
    const { devices = false } = options;
    if (devices && !isExtended)
      throw optionError("devices", true, "needs replicated state, and Serf protocol 3 or more");
    if (devices && files.maxUploads === 0)
      throw optionError("files.maxUploads", 0, "lets this node send nothing, so it cannot answer devices");
    return { devices };
  },
};
