/** The health of each member in words: from the activity of the member that the page shows, and from its survey of the others. */
import type { Activity } from "@hearsay/agent/http/activity/schema";
import type { Finding } from "@hearsay/agent/http/activity/survey";
import { type Warning, warningsOf } from "@hearsay/agent/http/activity/warnings";
import type { Polled } from "../api/poll.ts";
import type { Dashboard } from "../common/dashboard.ts";
import { countText, millisecondsText, plural, short } from "../common/text.ts";
import { usePolled } from "../common/use-polled.ts";

export interface MemberHealth {
  readonly member: string;
  readonly status: string;
  readonly warnings: readonly string[];
  /** Whether its warnings only point to other members. */
  readonly onlyWaits?: boolean;
  /** Missing if the member has not reported. */
  readonly latenessMs?: number;
  readonly ageMs?: number;
}

const SENTENCES: Readonly<Record<Warning[0], (subject: string, figure: number) => string>> = {
  health: (message) => message,
  late: (_, ms) => `Busy event loop: a timer was ${countText(ms)} ms late.`,
  reader: (name, unread) => `Slow reader: channel ${short(name)} has ${plural(unread, "unread message")}.`,
  handler: (name, ms) => `Slow handler: ${short(name)} ran for ${millisecondsText(ms)}.`,
  reply: (name, ms) => `Late reply: a request to ${short(name)} has waited ${millisecondsText(ms)}.`,
  server: (name, ms) => `Silent Socket.IO server: ${short(name)}, for ${millisecondsText(ms)}.`,
};

const UNREPORTED = {
  unasked: { status: "not known yet", warnings: [] },
  absent: { status: "not known: Serf, or no dashboard", warnings: [] },
  silent: { status: "no answer", warnings: ["No answer in time: the member is slow, frozen or unreachable."] },
  invalid: { status: "invalid answer", warnings: ["The member sent an invalid health report."] },
};

/** The health reason `late` has the figure of the warning `late`, and a remedy. Reports carry no codes of reasons. */
const isLateReason = ([kind, message]: Warning) => kind === "health" && message.includes("event loop is busy");

function describe(outcome: Finding["outcome"] | "unasked"): Omit<MemberHealth, "member"> {
  if (typeof outcome === "string") return UNREPORTED[outcome];
  const distinct = outcome.warnings.filter(([kind]) => kind !== "late" || !outcome.warnings.some(isLateReason));
  const warnings = distinct.map(([kind, subject, figure]) => SENTENCES[kind](subject, figure));
  const status = warnings.length > 0 ? plural(warnings.length + outcome.omitted, "warning") : "healthy";
  const onlyWaits = outcome.warnings.every(([kind]) => kind === "reply" || kind === "server");
  return { status, warnings, onlyWaits, latenessMs: outcome.latenessMs };
}

/** Members with warnings come first, a slow member before its callers. */
export function useHealth(dashboard: Dashboard, { answer, problem }: Polled<Activity>): MemberHealth[] {
  const { pool, api, link } = dashboard;
  // A program's poll includes the survey.
  const survey = usePolled<{ findings: Finding[] }>(dashboard, api.poll ? undefined : "v1/survey", 2500);
  const findings = new Map((api.poll?.latest ?? survey.answer)?.findings.map((finding) => [finding.member, finding]));
  const own = answer && { latenessMs: answer.latenessMs, warnings: warningsOf(answer), omitted: 0 };
  if (own) findings.set(pool.self, { member: pool.self, ageMs: 0, outcome: own });
  const members = pool.members.filter(({ name, status }) => name === pool.self || status === "alive");
  const all = members.map(({ name: member }) => {
    if (link.state.type !== "live") return { member, status: "not known", warnings: [] };
    if (member === pool.self && problem !== undefined)
      return { member, status: "not known", warnings: [`Health and activity are not known: ${problem}`] };
    return { member, ...findings.get(member), ...describe(findings.get(member)?.outcome ?? "unasked") };
  });
  const rank = ({ warnings, onlyWaits }: MemberHealth) => (warnings.length === 0 ? 2 : onlyWaits ? 1 : 0);
  return all.sort((a, b) => rank(a) - rank(b));
}
