/** `createDevice`. The code of devices is loaded with the first one. */
import { debugLogger } from "@hearsay/node/debug-logger";
import { throwIfAborted } from "@hearsay/node/errors";
import { requireSupportedNode } from "@hearsay/node/node-version";
import { type Platform, systemPlatform } from "@hearsay/node/platform";
import { quietLogger } from "@hearsay/node/quiet-logger";
import { codecFor, keyringOf } from "@hearsay/node/shared-parts";
import type { Device, DeviceOptions } from "./device-api.ts";

/**
 * Starts a device that sleeps most of the time: it wakes up, greets a gateway, fetches files, and sleeps again. Resolves when its folder is
 * open; the device then wakes up for the first time, unless `periodMs` is 0. Keeps the process alive until `close`, except between the
 * calls of `wake()` if `periodMs` is 0.
 * @throws NodeError BAD_OPTION, BAD_KEY, FILE_STORAGE, UNSUPPORTED (Node.js is too old), ABORTED
 */
export async function createDevice(options: DeviceOptions): Promise<Device> {
  return createDeviceOn(systemPlatform(), options);
}

/** As `createDevice`, on another platform, such as a simulated network. */
export async function createDeviceOn(platform: Platform, options: DeviceOptions): Promise<Device> {
  requireSupportedNode();
  const { deviceSettings } = await import("./device-options.ts");
  const settings = deviceSettings(options);
  throwIfAborted(options.signal, "starting");
  const { RunningDevice } = await import("./running-device.ts");
  const logger = quietLogger(options.logger ?? debugLogger("device"));
  const codec = codecFor(settings, keyringOf(settings.keys));
  return RunningDevice.start(settings, { platform, codec, logger, signal: options.signal });
}
