/**
 * `-retry-join`: repeats a join until another member is alive. From then on the node itself rejoins its seeds when it is isolated.
 * The list may contain this agent's own address, so that all agents can share one list: a join that reached only this agent counts
 * as failed.
 */

import { setTimeout as sleep } from "node:timers/promises";
import type { JoinResult, Logger } from "@hearsay/node/api/api";
import type { ConditionLog } from "@hearsay/node/log/condition-log";
import type { AgentConfig } from "../config/config.ts";
import { formatDuration } from "../duration.ts";
import { joinErrorText, oneLine } from "../rpc/commands/join-error.ts";

/** Interval at which the member list is checked while an admission may be under way: ms. */
const ADMISSION_POLL_MS = 50;

type RetrySettings = Pick<AgentConfig, "retryJoin" | "retryIntervalMs" | "retryMaxAttempts">;

export interface RetryJoinHost {
  readonly log: Logger;
  readonly conditions: ConditionLog;
  join(targets: readonly string[]): Promise<JoinResult>;
  /** Whether another member is alive. */
  hasPeer(): boolean;
  /** Longest time from a member's answer to a join until the node lists the member: ms. */
  admissionMs(): number;
  /** Called when the attempts are used up, with one line for the user. */
  onGiveUp(message: string): void;
}

/** Resolves when a join has succeeded, the attempts are used up, or the signal fires. Never rejects. */
export async function retryJoin(host: RetryJoinHost, settings: RetrySettings, signal: AbortSignal): Promise<void> {
  const { retryJoin: targets, retryIntervalMs, retryMaxAttempts } = settings;
  try {
    for (let retries = 0; ; retries++) {
      const result = await host.join(targets);
      const admissionMs = host.admissionMs();
      const wasAnswered = result.contacted > 0;
      if (wasAnswered) await waitForPeer(host, admissionMs, signal);
      if (signal.aborted) return;
      if (wasAnswered && host.hasPeer()) {
        host.log.info({}, `Join completed. Synced with ${result.contacted} initial agents`);
        return;
      }
      const problem = problemText(result, admissionMs > 0);
      if (retryMaxAttempts > 0 && retries >= retryMaxAttempts) {
        host.onGiveUp(`gave up joining after ${retries + 1} attempts: ${problem}`);
        return;
      }
      const next = `trying again in ${formatDuration(retryIntervalMs)}`;
      host.conditions.warn("join-failed", problem, {}, `Join failed: ${problem}; ${next}`);
      await sleep(retryIntervalMs, undefined, { signal });
    }
  } catch (error) {
    if (!signal.aborted) host.log.error({}, `retry join: ${String(error)}`);
  }
}

export function hasOtherRetrySettings(a: RetrySettings, b: RetrySettings): boolean {
  return (
    JSON.stringify(a.retryJoin) !== JSON.stringify(b.retryJoin) ||
    a.retryIntervalMs !== b.retryIntervalMs ||
    a.retryMaxAttempts !== b.retryMaxAttempts
  );
}

async function waitForPeer(host: RetryJoinHost, limitMs: number, signal: AbortSignal): Promise<void> {
  for (let waitedMs = 0; waitedMs < limitMs && !host.hasPeer(); waitedMs += ADMISSION_POLL_MS) {
    await sleep(ADMISSION_POLL_MS, undefined, { signal });
  }
}

/** Why a join has found no other member. */
function problemText({ contacted, failures }: JoinResult, mayRefuseMembers: boolean): string {
  const problems: string[] = [];
  if (contacted > 0) {
    problems.push(`only this agent itself${mayRefuseMembers ? " or rejected members" : ""} responded`);
  }
  if (failures.length > 0) problems.push(oneLine(joinErrorText(failures)));
  return problems.join("; ");
}
