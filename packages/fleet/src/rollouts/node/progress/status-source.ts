/** A node's side of `waitForRollout`: the status, as far as the node can vouch for it. Not part of the public API. */

import { keyOfCopies } from "@hearsay/node/api/version";
import type { Records } from "../model/records.ts";
import type { RolloutStatus } from "../model/rollout-api.ts";
import type { StatusSource } from "./follow.ts";
import { hasDevices } from "./gateway-counts.ts";
import { statusOf } from "./status.ts";

export const statusSourceMethod = keyOfCopies("roll-out status");

/** Resolves when the node has the data of its pool. @throws NodeError BAD_KEY_NAME, UNSUPPORTED, LEFT, CLOSED, ABORTED */
export type OpenStatusSource = (name: string, signal: AbortSignal | undefined) => Promise<StatusSource>;

/**
 * The status, with a `returning` of at least 1 while the node cannot see the end of a rollback. `statusOf` counts only reachable
 * members and gateways, so their silence would look like a finished rollback.
 */
export function cautiousStatusOf(records: Records, name: string): RolloutStatus | undefined {
  const status = statusOf(records, name);
  if (status?.returning !== 0) return status;
  const { versions = [], away = 0, isLearning = false } = status.devices ?? {};
  // After a change of the gateways, a device is missing from the counts until its next check-in.
  const areDevicesCounted = (versions.length > 0 || away > 0) && !isLearning;
  const { plan, marks } = records.rollout(name)!;
  const hasBegun = marks.stage >= 0 && hasDevices(records, name, plan);
  const isKnown = records.reachesMost() && (areDevicesCounted || !hasBegun);
  return isKnown ? status : { ...status, returning: 1 };
}
