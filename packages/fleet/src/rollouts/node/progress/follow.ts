/** Polls the status of a roll-out until its end, for `waitForRollout` and `hearsay rollout wait`. Clients load this file, so it imports only types. */

import type { RolloutStatus } from "../model/rollout-api.ts";

/** Time between two reads of the status: ms. */
const POLL_MS = 1000;

/** The status of one name's roll-outs, and the clock by which it is polled. */
export interface StatusSource {
  read(): Promise<RolloutStatus | undefined>;
  /** Monotonic ms. */
  now(): number;
  pause(ms: number): Promise<void>;
}

type EndedStatus = RolloutStatus & { readonly phase: "complete" | "stopped" | "back" };

const hasEnded = (status: RolloutStatus): status is EndedStatus =>
  status.phase !== "running" && status.phase !== "paused";

/**
 * Follows the roll-out of `first` to its end. After a rollback, members and devices get twice the roll-out's time limit to return.
 * @returns the last status, or undefined if the roll-out was replaced or removed
 */
export async function followRollout(
  first: RolloutStatus,
  source: StatusSource,
  onStatus?: (status: RolloutStatus) => void,
): Promise<EndedStatus | undefined> {
  let backAt = Number.POSITIVE_INFINITY;
  for (let status: RolloutStatus | undefined = first; ; status = await source.read()) {
    if (status?.version !== first.version || status.from !== first.from) return undefined;
    onStatus?.(status);
    const { phase, returning = 0, applyTimeoutMs = 0 } = status;
    if (phase === "back") backAt = Math.min(backAt, source.now());
    const isReturning = phase === "back" && returning > 0;
    const isLate = source.now() - backAt > 2 * applyTimeoutMs;
    if (hasEnded(status) && (!isReturning || isLate)) return status;
    await source.pause(POLL_MS);
  }
}
