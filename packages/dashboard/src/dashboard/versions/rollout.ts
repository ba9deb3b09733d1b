/** A roll-out of `GET /v1/rollouts`, and its state in the words of `hearsay rollout status`. */

import type { Polled } from "../api/poll.ts";
import type { DeviceLists } from "../api/types.ts";
import type { Dashboard } from "../common/dashboard.ts";
import { countText, short } from "../common/text.ts";
import { usePolled } from "../common/use-polled.ts";
import type { Look } from "../pool/look.ts";

export const HEALTHS = ["healthy", "unhealthy", "pending", "failed"] as const;
type StageCounts = Readonly<Record<(typeof HEALTHS)[number], number>>;

export interface Findings {
  readonly count: number;
  /** The most serious first. */
  readonly first: readonly {
    readonly name: string;
    readonly state: "unhealthy" | "stuck" | "failed" | "pending" | "warning";
    readonly text: string;
    readonly isDevice?: boolean;
  }[];
}

export interface Rollout {
  readonly name: string;
  readonly version: string;
  readonly from?: string;
  readonly phase: "running" | "paused" | "complete" | "stopped" | "back";
  readonly reason?: string;
  readonly time: string;
  readonly stages: readonly number[];
  readonly stage: number;
  readonly healthy: number;
  readonly forMs: number;
  readonly atLeast: number;
  readonly aggregate?: { readonly name: string; readonly most: number };
  readonly members: StageCounts;
  readonly versions: readonly { readonly version: string; readonly members: number; readonly healthy: number }[];
  /** Unhealthy members; at most 100. */
  readonly problems?: readonly { readonly member: string; readonly problem: string }[];
  readonly devices?: StageCounts & DeviceLists & { readonly isLearning: boolean; readonly remaining?: number };
  readonly findings?: Findings;
  readonly causes?: Findings;
  readonly warnings?: readonly string[];
}

export const useRollouts = (dashboard: Dashboard, everyMs: number, isNeeded = true): Polled<{ rollouts: Rollout[] }> =>
  usePolled(dashboard, isNeeded ? "v1/rollouts" : undefined, everyMs);

export const STATE_LOOKS: Readonly<Record<Findings["first"][number]["state"] | "healthy", Look>> = {
  healthy: "alive",
  unhealthy: "failed",
  stuck: "failed",
  failed: "failed",
  pending: "leaving",
  warning: "suspect",
};

export const shareText = (share: number): string => `${Number((share * 100).toPrecision(3))} %`;

export const backText = ({ devices }: Rollout): string => (devices?.remaining ? "rollback incomplete" : "rolled back");

/** `running, stage 2 of 3 (10 %)` */
export function phaseText(rollout: Rollout): string {
  const { phase, stage, stages, reason } = rollout;
  if (phase === "complete") return phase;
  const place = `stage ${Math.max(stage, 1)} of ${stages.length} (${shareText(stages[Math.max(stage, 1) - 1]!)})`;
  return `${phase === "back" ? backText(rollout) : phase}, ${place}${reason === undefined ? "" : `: ${reason}`}`;
}

/** Green only for a complete roll-out in which no member or device needs attention. */
export function lookOfRollout(rollout: Rollout): Look {
  const { phase, findings, warnings = [] } = rollout;
  const { unhealthy, failed, pending } = stageCounts(rollout);
  const looks = findings?.first.map(({ state }) => STATE_LOOKS[state]) ?? [];
  if (phase === "back" || unhealthy + failed > 0 || looks.includes("failed")) return "failed";
  if (warnings.length > 0 || looks.includes("suspect")) return "suspect";
  if (phase === "paused" || phase === "stopped") return "left";
  return phase === "complete" && pending + looks.length === 0 ? "alive" : "leaving";
}

/** A roll-out that has ended still has trouble while its version is unhealthy or stuck somewhere. */
export const hasTrouble = (rollout: Rollout): boolean =>
  /running|paused/.test(rollout.phase)
    ? lookOfRollout(rollout) === "failed"
    : (rollout.findings?.first ?? []).some(({ state }) => state === "unhealthy" || state === "stuck");

/** Why a member needs attention in a roll-out. Undefined: it needs none, or the roll-out has more such members than it lists. */
export function troubleOf({ findings, problems, causes, phase }: Rollout, name: string): string | undefined {
  const [finding, cause] = [findings, causes].map((all) =>
    all?.first.find((one) => one.name === name && !one.isDevice),
  );
  const problem = problems?.find(({ member }) => member === name)?.problem;
  if (finding) return `${finding.state}: ${finding.text}`;
  if (problem !== undefined) return `unhealthy: ${problem}`;
  return cause && `${cause.state} at the ${phase === "back" ? "rollback" : "stop"}: ${cause.text}`;
}

/** Members and devices of the present stage. */
export function stageCounts({ members, devices }: Rollout): StageCounts {
  return Object.fromEntries(
    HEALTHS.map((health) => [health, members[health] + (devices?.[health] ?? 0)]),
  ) as StageCounts;
}

/** Members, then devices. */
export function versionCounts({ versions, devices }: Rollout) {
  return [
    ...versions.map(({ members, ...row }) => ({ ...row, count: members, kind: "members" })),
    ...(devices?.versions ?? []).map(({ devices, ...row }) => ({ ...row, count: devices, kind: "devices" })),
  ];
}

/** `5 healthy, 1 failed`. After a rollback, the members of the stage are not meant to have the version. */
export function healthText(rollout: Rollout): string {
  const { phase, version, versions, devices } = rollout;
  const isNew = (row: { readonly version: string }) => row.version === version;
  const having =
    (versions.find(isNew)?.members ?? 0) + (devices?.remaining ?? devices?.versions.find(isNew)?.devices ?? 0);
  if (phase === "back") return `${countText(having)} still on ${short(version)}`;
  const counts = stageCounts(rollout);
  const shown = HEALTHS.filter((health) => health === "healthy" || counts[health] > 0);
  return shown.map((health) => `${countText(counts[health])} ${health}`).join(", ");
}
