/** Reads the environment variables that applications, agents and devices have in common. */

import { optionError } from "../api/errors.ts";

/** `docker run --env-file` and the `set` of Windows pass quotes and spaces on. */
export function textOf(value: string | undefined): string {
  return String(value ?? "").replace(/^[\s"']+|[\s"']+$/g, "");
}

/**
 * @param value of `HEARSAY_INSECURE`
 * @throws NodeError BAD_OPTION
 */
export function isInsecure(value: string | undefined): boolean {
  const text = textOf(value).toLowerCase();
  if (text === "true" || text === "1") return true;
  if (text === "" || text === "false" || text === "0") return false;
  throw optionError("HEARSAY_INSECURE", value, "must be true, false, 1 or 0");
}
