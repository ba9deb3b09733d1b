/** Starts a device. */

import { withoutContext } from "@hearsay/node/api/async-context";
import { throwIfAborted } from "@hearsay/node/api/errors";
import { withCopiedKeys } from "@hearsay/node/keys/encryption-key";
import { debugLogger } from "@hearsay/node/log/debug-logger";
import { quietLogger } from "@hearsay/node/log/quiet-logger";
import { requireSupportedNode } from "@hearsay/node/node-version";
import { admitsOtherMachines, applyLoopbackRule } from "@hearsay/node/options/loopback-rule";
import type { Platform } from "@hearsay/node/platform/platform";
import { codecFor, keyringOf } from "@hearsay/node/platform/shared-parts";
import type { BaseDeviceOptions, Device } from "./device-api.ts";
import { deviceSettings } from "./device-options.ts";
import type { OpenDuty } from "./duties.ts";
import { RunningDevice } from "./running-device.ts";

/**
 * Starts a device, as `createDevice`.
 * @param checkDuty checks the options of the device's duty
 */
export async function startDevice(
  platform: Platform,
  options: BaseDeviceOptions,
  checkDuty: (admitsOtherMachines: boolean) => OpenDuty,
): Promise<Device> {
  requireSupportedNode();
  const kept = withCopiedKeys(options);
  const checked = deviceSettings(kept);
  const settings = applyLoopbackRule(checked, platform.isSimulated);
  const openDuty = checkDuty(admitsOtherMachines(settings, platform.isSimulated));
  throwIfAborted(options.signal, "starting");
  const logger = quietLogger(options.logger ?? debugLogger("device"));
  const codec = codecFor(settings, keyringOf(settings.keys));
  const parts = { platform, codec, logger, signal: options.signal, openDuty };
  return withoutContext(() => RunningDevice.start(settings, parts));
}
