/** What devices add to the tables of a node. */

import { Capability } from "@hearsay/mesh/peers/capabilities";
import { NodeError, optionError } from "@hearsay/node/api/errors";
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
      throw new NodeError("BAD_OPTION", "devices requires replicated state and Serf protocol 3 or later", {
        option: "devices",
      });
    if (devices && files.maxUploads === 0)
      throw optionError("files.maxUploads", 0, "must be at least 1 to serve devices");
    return { devices };
  },
  letters: ({ devices }: NodeSettings & WithDevices) => (devices ? Capability.devices : ""),
};
