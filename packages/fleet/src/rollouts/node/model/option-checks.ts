/** Checks the names and options of roll-outs, for members and for devices. */

import type { Logger } from "@hearsay/node/api/api";
import { optionError } from "@hearsay/node/api/errors";
import { checkSetting } from "@hearsay/node/options/option-checks";
import { isPublicKey } from "../../../files/node/file-options.ts";
import type { RolloutOptions } from "./rollout-api.ts";

/** A member's report has the start of each key. */
const MAX_OPERATORS = 64;

/** Names of roll-outs are part of keys, and of variables for commands. */
export const isRolloutName = (name: unknown): name is string => typeof name === "string" && /^[\w.-]{1,64}$/.test(name);

/** Checks all options but a version that is a text. @param prefix goes before the names in errors */
export function checkProgram({ apply, isHealthy, checkTimeoutMs }: Partial<RolloutOptions>, prefix = ""): void {
  if (typeof apply !== "function") throw optionError(`${prefix}apply`, apply, "must be a function");
  if (isHealthy !== undefined && typeof isHealthy !== "function")
    throw optionError(`${prefix}isHealthy`, isHealthy, "must be a function");
  if (checkTimeoutMs !== undefined) checkSetting(`${prefix}checkTimeoutMs`, checkTimeoutMs, [1, 2 ** 31 - 1, true]);
}

export function checkOperators(keys: unknown): readonly string[] | undefined {
  if (keys === undefined) return undefined;
  if (Array.isArray(keys) && keys.length <= MAX_OPERATORS && keys.every(isPublicKey)) return [...keys];
  throw optionError(
    "rolloutOperators",
    keys,
    `must be an array of up to ${MAX_OPERATORS} public keys of 43 characters each`,
  );
}

export function warnOfAnyOperator(logger: Logger | undefined, name: string): void {
  const text = `roll-out of ${name}: any member of the pool can make this node apply an arbitrary version`;
  logger?.warn(
    { event: "rollout-unguarded", rollout: name },
    `${text}; restrict this with rolloutOperators or -rollout-operator`,
  );
}
