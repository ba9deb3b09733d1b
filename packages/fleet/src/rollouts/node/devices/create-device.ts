/** `createDevice`: a device whose duty is to take part in roll-outs. */

import { type Platform, systemPlatform } from "@hearsay/node/platform/platform";
import type { Device } from "../../../devices/node/device-api.ts";
import { startDevice } from "../../../devices/node/start-device.ts";
import type { DeviceOptions } from "../model/rollout-api.ts";
import { rolloutDuty } from "./device-rollouts.ts";

/**
 * Starts a device that sleeps most of the time: it wakes up, checks in with a gateway, fetches files, and sleeps again. Resolves when its folder is
 * open; the device then wakes up for the first time, unless `periodMs` is 0. Keeps the process alive until `close`, except between the
 * calls of `wake()` if `periodMs` is 0.
 * @throws NodeError BAD_OPTION, BAD_KEY, FILE_STORAGE, UNSUPPORTED (Node.js is too old), ABORTED
 * @example
 * const device = await createDevice({ bind: "127.0.0.1:0", seeds: ["127.0.0.1"], files: { folder: "/var/lib/sensor" } });
 */
export async function createDevice(options: DeviceOptions): Promise<Device> {
  return createDeviceOn(systemPlatform(), options);
}

/** As `createDevice`, on another platform, such as a simulated network. */
export async function createDeviceOn(platform: Platform, options: DeviceOptions): Promise<Device> {
  const { rollouts = {}, rolloutOperators, ...others } = options;
  return startDevice(platform, others, (admitsOtherMachines) =>
    rolloutDuty(rollouts, rolloutOperators, admitsOtherMachines),
  );
}
