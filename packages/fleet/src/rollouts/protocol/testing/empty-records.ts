/** The counts of a gateway whose records of installations and canaries are empty. */
import type { Unaccounted } from "../device-count.ts";

const noDevices: Unaccounted = { pending: 0, lost: 0, gateways: [] };

/** For a `LoggedRollout`. */
export const emptyLog = { plannedAt: 0, markedAt: 0, unaccounted: noDevices, sampled: noDevices };

/** For a `RolloutCount` without late devices. */
export const emptyRecords = {
  overdue: 0,
  othersOverdue: 0,
  othersAbsent: 0,
  othersUnheard: 0,
  remaining: 0,
  unaccounted: noDevices,
  unwoken: { awaited: 0, latecomers: 0, missed: 0, sampled: noDevices },
};
