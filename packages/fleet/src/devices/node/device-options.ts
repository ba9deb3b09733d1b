/** Checks the options of `createDevice`. */

import { optionError } from "@hearsay/node/api/errors";
import { parseTarget, seedFunction } from "@hearsay/node/network/target";
import { checkSetting } from "@hearsay/node/options/option-checks";
import { poolSettings } from "@hearsay/node/options/options";
import { fileSettings } from "../../files/node/file-options.ts";
import type { BaseDeviceOptions, DevicePower } from "./device-api.ts";

export type DeviceSettings = Readonly<ReturnType<typeof deviceSettings>>;

const weekMs = 7 * 86_400_000;
/** Chunks that a device requests at the same time. More would take too long on a weak link. */
const maxRequests = 2;

/** @throws NodeError BAD_OPTION, BAD_KEY */
export function deviceSettings(options: BaseDeviceOptions) {
  const { files, awakeMs = 60_000, periodMs = 600_000, power = "mains", ...others } = options;
  const pool = poolSettings({ bind: "0.0.0.0:0", ...others }, []);
  if (pool.seeds.some((seed) => seed === seedFunction || "lastPort" in parseTarget(seed)))
    throw optionError("seeds", options.seeds, "must be an array of gateway addresses without port ranges");
  if (pool.seeds.length === 0) throw optionError("seeds", options.seeds, "must contain at least one gateway address");
  return {
    ...pool,
    isNamed: options.name !== undefined,
    files: fileSettings({ maxRequests, ...files }),
    awakeMs: Number(checkSetting("awakeMs", awakeMs, [100, weekMs, true])),
    /** 0: the program decides when the device wakes up. */
    periodMs: Number(checkSetting("periodMs", periodMs, [0, weekMs, true])),
    power: checkPower(power),
  };
}

export function checkPower(power: unknown): DevicePower {
  if (power === "mains" || power === "battery") return power;
  throw optionError("power", power, "must be mains or battery");
}
