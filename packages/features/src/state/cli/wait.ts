/** Reads `-wait` and `-timeout`, for the commands that change a key or a counter. */

import { type Flags, UsageError } from "@hearsay/agent/cli/spec";
import { parseDuration } from "@hearsay/agent/duration";
import type { Waiting } from "../operations.ts";

/** 5 s below the time for which a client waits for an answer (`FETCH_LIMIT_MS`): ms. */
const MAX_TIMEOUT_MS = 45_000;

/** Throws UsageError. */
export function readWait(flags: Flags): Waiting {
  const text = flags.text("timeout");
  if (text === undefined) return flags.on("wait") ? { wait: true } : {};
  if (!flags.on("wait")) throw new UsageError("-timeout needs -wait");
  const ms = parseDuration(text) ?? 0;
  if (ms < 1 || ms > MAX_TIMEOUT_MS)
    throw new UsageError(`-timeout must be a duration from 1ms to ${MAX_TIMEOUT_MS / 1000}s, received "${text}"`);
  return { wait: true, timeoutMs: Math.round(ms) };
}
