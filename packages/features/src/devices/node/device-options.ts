/** Checks the options of `createDevice`. */

import { optionError } from "@hearsay/node/errors";
import { checkNames, checkSetting } from "@hearsay/node/option-checks";
import { poolSettings } from "@hearsay/node/options";
import type { PoolSettings } from "@hearsay/node/settings";
import type { FileSettings } from "../../files/node/file-options.ts";
import { fileSettings } from "../../files/node/file-options.ts";
import { checkOperators, checkProgram, isRolloutName } from "../../rollouts/node/option-checks.ts";
import type { RolloutOptions } from "../../rollouts/node/rollout-api.ts";
import { isDeviceVersion, maxDeviceVersionBytes } from "../../rollouts/protocol/device-messages.ts";
import type { DeviceOptions, DevicePower } from "./device-api.ts";

export interface DeviceSettings extends PoolSettings {
  /** Whether `name` was given. */
  readonly isNamed: boolean;
  readonly files: FileSettings;
  readonly awakeMs: number;
  /** 0: the program decides when the device wakes up. */
  readonly periodMs: number;
  readonly power: DevicePower;
  readonly rollouts: NonNullable<DeviceOptions["rollouts"]>;
  readonly rolloutOperators: readonly string[] | undefined;
}

const weekMs = 7 * 86_400_000;
/** Chunks that a device requests at the same time. More would take too long on a weak link. */
const maxRequests = 2;

/** @throws NodeError BAD_OPTION, BAD_KEY */
export function deviceSettings(options: DeviceOptions): DeviceSettings {
  const {
    files,
    awakeMs = 60_000,
    periodMs = 600_000,
    power = "mains",
    rollouts = {},
    rolloutOperators,
    ...others
  } = options;
  const pool = poolSettings({ bind: "0.0.0.0:0", ...others }, [], "createDevice");
  if (pool.seeds.length === 0) throw optionError("seeds", options.seeds, "names no gateway; want one address at least");
  return {
    ...pool,
    isNamed: options.name !== undefined,
    files: fileSettings({ maxRequests, ...files }),
    awakeMs: Number(checkSetting("awakeMs", awakeMs, [100, weekMs, true])),
    periodMs: Number(checkSetting("periodMs", periodMs, [0, weekMs, true])),
    power: checkPower(power),
    rollouts: checkRollouts(rollouts),
    rolloutOperators: checkOperators(rolloutOperators),
  };
}

export function checkPower(power: unknown): DevicePower {
  if (power === "mains" || power === "battery") return power;
  throw optionError("power", power, "is neither mains nor battery");
}

function checkRollouts(rollouts: unknown): DeviceSettings["rollouts"] {
  if (typeof rollouts !== "object" || rollouts === null) throw optionError("rollouts", rollouts, "is no object");
  for (const [name, given] of Object.entries(rollouts)) {
    const option = `rollouts.${name}`;
    if (!isRolloutName(name))
      throw optionError("rollouts", name, 'is no name of a roll-out; want 1 to 64 letters, digits, ".", "_" and "-"');
    const part = checkNames(option, given, [
      "version",
      "apply",
      "isHealthy",
      "checkTimeoutMs",
    ]) as Partial<RolloutOptions>;
    const { version } = part;
    if (typeof version !== "function" && (typeof version !== "string" || !isDeviceVersion(version)))
      throw optionError(`${option}.version`, version, `is no text of 1 to ${maxDeviceVersionBytes} bytes`);
    checkProgram(part, `${option}.`);
  }
  return rollouts as DeviceSettings["rollouts"];
}
