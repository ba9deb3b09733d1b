/** A node as a gateway for devices. */

import { stateFeature } from "@hearsay/features/state/node/feature";
import type { NodeSettings } from "@hearsay/node/api/settings";
import type { Feature, Host } from "@hearsay/node/port/feature";
import { filesFeature } from "../../files/node/feature.ts";
import { DeviceStreams, devicesExtension } from "../protocol/extension.ts";
import { DeviceCalls } from "./device-calls.ts";
import { deviceTables, type WithDevices } from "./device-tables.ts";

export const devicesFeature: Feature<DeviceCalls | undefined> = {
  ...deviceTables,
  name: "devices",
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
