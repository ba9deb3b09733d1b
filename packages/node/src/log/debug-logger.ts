/** The log of nodes without a logger, if the environment variable `NODE_DEBUG` contains `hearsay`. It goes to standard error. */

import { debuglog } from "node:util";
import type { Logger } from "../api/api.ts";

const log = debuglog("hearsay");

/** @param name the node's name, which is in each line */
export function debugLogger(name: string): Logger | undefined {
  if (!log.enabled) return undefined;
  const line = (level: string) => (_fields: object, message: string) => log("%s %s: %s", level, name, message);
  return { trace: line("trace"), debug: line("debug"), info: line("info"), warn: line("warn"), error: line("error") };
}
