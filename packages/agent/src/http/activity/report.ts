/** A member's health report, with which it answers a survey. */
import { activityOf } from "@hearsay/node/activity";
import type { RpcHost } from "../../operations/host.ts";
import type { Activity } from "./schema.ts";
import { warningsOf } from "./warnings.ts";

/** Limits of a report's warnings and of their texts. Members of earlier releases reject a report that exceeds them. */
export const MAX_WARNINGS = 4;
export const MAX_LETTERS = 300;

type Source = Pick<RpcHost, "node" | "health">;

const clipped = (text: string) => (text.length > MAX_LETTERS ? `${text.slice(0, MAX_LETTERS - 1)}…` : text);

/** Health and work are read at the same moment, so that their figures agree. */
export function readActivity(host: Source) {
  return { ...activityOf(host.node)!.read(), reasons: host.health().reasons.map(({ message }) => message) };
}

export function reportOf(host: Source) {
  const activity = readActivity(host) as Activity;
  const all = warningsOf(activity);
  const warnings = all.slice(0, MAX_WARNINGS).map(([kind, text, figure]) => [kind, clipped(text), figure]);
  return { latenessMs: activity.latenessMs, warnings, omitted: all.length - warnings.length };
}
