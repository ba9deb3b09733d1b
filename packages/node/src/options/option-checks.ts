/** Checks of single options. An error message names the option, its value and what is expected. */

import { NodeError, optionError } from "../api/errors.ts";
import { nearestIn, unknownOption } from "./unknown-option.ts";

/** Checks the path of a file. Whether the file can be read or created is found out when the node starts. */
export function checkPath(option: string, path: unknown): string | undefined {
  if (path === undefined) return undefined;
  if (typeof path !== "string" || path === "") throw optionError(option, path, "must be a non-empty string");
  if (path.includes("\0")) throw optionError(option, path, "must not contain null characters");
  return path;
}

/**
 * Checks a number or a boolean.
 * @param range least and greatest value, and whether it must be a whole number
 */
export function checkSetting(
  option: string,
  value: unknown,
  range: readonly [number, number, boolean?] | "boolean",
): number | boolean {
  if (range === "boolean") {
    if (typeof value !== "boolean") throw optionError(option, value, "must be a boolean");
    return value;
  }
  const [least, greatest, whole] = range;
  const fits = typeof value === "number" && value >= least && value <= greatest && (!whole || Number.isInteger(value));
  if (!fits) {
    const kind = whole ? "an integer" : "a number";
    const limits = greatest === Number.MAX_SAFE_INTEGER ? `of at least ${least}` : `from ${least} to ${greatest}`;
    throw optionError(option, value, `must be ${kind} ${limits}`);
  }
  return value;
}

/**
 * Checks the names of settings in an object. Undefined settings are left out.
 * @throws NodeError BAD_OPTION
 */
export function checkNames(option: string, overrides: unknown, known: readonly string[]): Record<string, unknown> {
  if (typeof overrides !== "object" || overrides === null || Array.isArray(overrides))
    throw optionError(option, overrides, "must be an object", { hint: `valid options: ${known.join(", ")}` });
  const said = Object.entries(overrides).filter(([, value]) => value !== undefined);
  for (const [key] of said) {
    if (!known.includes(key)) throw unknownOption(`${option}.${key}`, nearestIn(option, key, known), known);
  }
  return Object.fromEntries(said);
}

/** Returns the settings if the protocol machine accepts them. Otherwise throws its error with the name of the option. */
export function inOptionWords<T>(option: string, settings: T, check: () => unknown): T {
  try {
    check();
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw new NodeError("BAD_OPTION", `${option}: ${error.message}`, { option, cause: error });
  }
  return settings;
}
