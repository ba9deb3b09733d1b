/** The roll-outs that a device takes part in. Its reports and orders travel in its greetings to a gateway. */

import { join } from "node:path";
import { optionError } from "@hearsay/node/api/errors";
import { checkNames } from "@hearsay/node/options/option-checks";
import type { DeviceDuty, OpenDuty, OrdersContext } from "../../../devices/node/duties.ts";
import { onceAvailable } from "../../../files/node/unavailable-file.ts";
import { encodeDeviceReport, isDeviceVersion, maxDeviceVersionBytes } from "../../protocol/device-messages.ts";
import { Guard } from "../model/guard.ts";
import { checkOperators, checkProgram, isRolloutName, requireOperators } from "../model/option-checks.ts";
import type { RolloutOptions } from "../model/rollout-api.ts";
import { type DevicePartContext, DeviceRolloutPart, type PartOptions } from "./device-rollout-part.ts";
import { stateFiles } from "./state-files.ts";

/**
 * Checks the options `rollouts` and `rolloutOperators` of a device.
 * @throws NodeError BAD_OPTION
 */
export function rolloutDuty(rollouts: unknown, rolloutOperators: unknown, admitsOtherMachines: boolean): OpenDuty {
  const parts = checkRollouts(rollouts);
  const operators = checkOperators(rolloutOperators);
  if (Object.keys(parts).length > 0) requireOperators(rolloutOperators !== undefined, admitsOtherMachines);
  return async ({ device, settings: { files, periodMs }, platform: { disk, scheduler }, logger, awakeMs }) => {
    const path = files.folder && join(files.folder, "signed-rollouts.state");
    const guard = await new Guard({ operators: () => operators, path, logger, disk }).load();
    return DeviceRollouts.open(parts, {
      periodMs,
      time: scheduler.time,
      logger,
      files: stateFiles(files.folder, disk),
      guard,
      awakeMs,
      fetch: async (rollout, version, signal) =>
        guard.pathOf(await onceAvailable(() => device.fetchFile(rollout, { version, signal })), files.publishers),
    });
  };
}

export class DeviceRollouts implements DeviceDuty {
  readonly #periodMs: number;
  readonly #parts: readonly DeviceRolloutPart[];

  /** @param options by name; checked already */
  static async open(
    options: Readonly<Record<string, PartOptions>>,
    context: DevicePartContext,
  ): Promise<DeviceRollouts> {
    const parts = Object.entries(options).map(([name, one]) => new DeviceRolloutPart(name, one, context).load());
    return new DeviceRollouts(context.periodMs, await Promise.all(parts));
  }

  private constructor(periodMs: number, parts: readonly DeviceRolloutPart[]) {
    this.#periodMs = periodMs;
    this.#parts = parts;
  }

  /** The report for the greeting of a wake-up. */
  report(): Uint8Array {
    return this.#parts[0]?.encode() ?? encodeDeviceReport({ name: "", periodMs: this.#periodMs });
  }

  /** Whether the file of this version may be installed, or installed again. */
  needs(name: string, version: string): boolean {
    return this.#parts.some((part) => part.needs(name, version));
  }

  /**
   * Follows the orders of a gateway. Resolves when there is nothing more to do.
   * @param orders the answer to `report`
   */
  async onOrders(orders: Uint8Array, context: OrdersContext): Promise<void> {
    // All at once: the file of one may take many wake-ups.
    const followed = this.#parts.map(async (part, index) => {
      const own = index === 0 ? orders : await context.exchange(part.encode());
      if (own) await part.follow(own, context);
    });
    await Promise.all(followed);
  }
}

function checkRollouts(rollouts: unknown): Readonly<Record<string, PartOptions>> {
  if (typeof rollouts !== "object" || rollouts === null) throw optionError("rollouts", rollouts, "must be an object");
  for (const [name, given] of Object.entries(rollouts)) {
    const option = `rollouts.${name}`;
    if (!isRolloutName(name))
      throw optionError(
        "rollouts",
        name,
        'keys must be 1 to 64 characters long (letters, digits, ".", "_" and "-" only)',
      );
    const part: Partial<RolloutOptions> = checkNames(option, given, [
      "version",
      "apply",
      "isHealthy",
      "checkTimeoutMs",
    ]);
    const { version } = part;
    if (typeof version !== "function" && (typeof version !== "string" || !isDeviceVersion(version)))
      throw optionError(`${option}.version`, version, `must be a string of 1 to ${maxDeviceVersionBytes} bytes`);
    checkProgram(part, `${option}.`);
  }
  return rollouts as Readonly<Record<string, PartOptions>>;
}
