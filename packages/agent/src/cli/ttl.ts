/** Parses `-ttl` of the commands for replicated state. */
import { parseDuration } from "../duration.ts";
import { UsageError } from "./spec.ts";

/** ms; undefined if the flag is not given. */
export function readTtl(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const ms = parseDuration(text);
  if (ms === undefined) throw new UsageError(`-ttl must be a duration such as 500ms, 30s or 24h, received "${text}"`);
  if (ms < 1) throw new UsageError(`-ttl must be at least 1ms, received "${text}"`);
  return Math.round(ms);
}
