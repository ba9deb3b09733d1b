/**
 * The periods of the pool's devices, in shared keys that outlive a gateway. They tell a new gateway how long to wait for its devices.
 *
 * Periods within a factor of two share a key. With a single key, a gateway that has not received the key yet would overwrite a day with a minute.
 */

import type { StatePort, StoredShared } from "@hearsay/features/state/node/state-port";
import { decodeValue, encodeValue } from "@hearsay/features/state/node/value-codec";
import { devicePrefix } from "@hearsay/features/state/protocol/config/reserved-keys";
import { forgottenAfter } from "../protocol/device-keys.ts";
import { maxScheduleMs } from "../protocol/schedule.ts";

const periodPrefix = `${devicePrefix}period/`;

/** Records the period of a device that has checked in. Rejects if the shared map is full. */
export async function sharePeriod(state: StatePort, periodMs: number): Promise<void> {
  const key = periodPrefix + Math.ceil(Math.log2(periodMs));
  const stored = state.getShared(key);
  const storedMs = stored ? periodIn(stored) : 0;
  const isRecent = stored !== undefined && state.date().getTime() - stored.ms < storedMs;
  if (isRecent && storedMs >= periodMs) return;
  const longestMs = Math.max(storedMs, periodMs);
  await state.setShared(key, encodeValue(longestMs, state.maxValueBytes), forgottenAfter * longestMs, undefined);
}

/** 0 if no period is recorded. */
export function longestSharedPeriodMs(state: StatePort): number {
  let longestMs = 0;
  for (const stored of state.reservedEntries())
    if (stored.key.startsWith(periodPrefix)) longestMs = Math.max(longestMs, periodIn(stored));
  return longestMs;
}

/** 0 for a malformed value. */
function periodIn({ value }: StoredShared): number {
  const ms = decodeValue(value);
  return typeof ms === "number" && ms > 0 && ms <= maxScheduleMs ? Math.ceil(ms) : 0;
}
