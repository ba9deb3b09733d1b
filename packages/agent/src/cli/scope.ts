/** The flag `-scope`: the members of the agent's zone, of all zones in its region, or of all zones. */
import type { Scope } from "@hearsay/node/api/serf-api";
import { UsageError } from "./spec.ts";

export function scopeOf(text = "zone"): Scope {
  if (text === "zone" || text === "region" || text === "all") return text;
  throw new UsageError(`-scope must be zone, region or all, received "${text}"`);
}
