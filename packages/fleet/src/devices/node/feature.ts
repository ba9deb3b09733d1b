/** A node as a gateway for devices. */

import { stateFeature } from "@hearsay/features/state/node/feature";
import { Capability } from "@hearsay/mesh/peers/capabilities";
import { badOption, optionError } from "@hearsay/node/api/errors";
import type { NodeSettings } from "@hearsay/node/api/settings";
import { checkFlag } from "@hearsay/node/options/call-checks";
import type { Feature, Host } from "@hearsay/node/port/feature";
import { filesFeature } from "../../files/node/feature.ts";
import type { WithFiles } from "../../files/node/file-options.ts";
import { DeviceStreams, devicesExtension } from "../protocol/extension.ts";
import type { GatewayOptions } from "./device-api.ts";
import { DeviceCalls } from "./device-calls.ts";

export interface WithDevices {
  /** Whether the node answers devices. */
  readonly devices: boolean;
}

export const devicesFeature: Feature<DeviceCalls | undefined> = {
  name: "devices",
  options: ["devices"],
  settings(options: GatewayOptions, { isExtended, files }: NodeSettings & WithFiles): WithDevices {
    checkFlag("devices", options.devices);
    const { devices = false } = options;
    if (devices && !isExtended) throw badOption("devices", "requires replicated state and Serf protocol 3 or later");
    if (devices && files.maxUploads === 0)
      throw optionError("files.maxUploads", 0, "must be at least 1 to serve devices");
    return { devices };
  },
  letters: ({ devices }: NodeSettings & WithDevices) => (devices ? Capability.devices : ""),
  extensions: ({ devices }: NodeSettings & WithDevices) => (devices ? [devicesExtension] : []),
  open: (host: Host<WithDevices>) =>
    host.settings.devices
      ? new DeviceCalls({
          ...host,
          keys: host.machine.scope.get(DeviceStreams).keys,
          files: host.service(filesFeature)!,
          state: host.service(stateFeature)!,
        })
      : undefined,
};
