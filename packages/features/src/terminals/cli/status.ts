/** `hearsay status`: the status, version and health of all members on one screen. */

import { withAgent } from "@hearsay/agent/cli/client/rpc-connection";
import { json, parseFormat, printable, table } from "@hearsay/agent/cli/output";
import type { Call } from "@hearsay/agent/cli/spec";
import { paint } from "@hearsay/agent/cli/terminal-line";
import { wrap } from "@hearsay/core";
import { type MemberReport, TERMINAL_OPERATIONS } from "../operations.ts";

/** Most members that the text lists. With the total, they fit into a terminal of 24 lines. */
const MAX_ROWS = 20;
/** Most members in trouble for which the text also has the evidence, which takes several lines. */
const MAX_SUMMARIES = 3;
/** It differs from the 1 of an error, so that a script can tell the two apart. */
const TROUBLE_EXIT_CODE = 3;
const OLD_AGENT = "this agent is running Serf, or Hearsay before 0.15; ask a newer member with -seeds";

const HEALTH_TEXTS: Partial<Record<MemberReport["health"], string>> = {
  "not asked": "",
  "commands off": "cannot answer: remote commands are off",
  serf: "cannot answer: Serf agent",
};

export async function run(call: Call): Promise<number> {
  const format = parseFormat(call.flags.text("format"));
  const failing = "Error retrieving the status";
  const members = await withAgent(call, failing, (client) => client.of(TERMINAL_OPERATIONS).status(), OLD_AGENT);
  const asJson = () => json({ members: members.map((member) => ({ ...member, troubled: isTroubled(member) })) });
  call.io.out(format === "json" ? asJson() : statusText(members, call.io.columns));
  return members.some(isTroubled) ? TROUBLE_EXIT_CODE : 0;
}

/** A start, a leave and a replaced member are parts of a deploy, and no trouble. */
function isTroubled({ status, health, reasons }: MemberReport): boolean {
  if (status === "alive") return health === "no answer" || reasons.length > 0;
  if (status === "starting") return reasons.some(({ code }) => code !== "joining" && code !== "syncing");
  return status === "failed" || status === "suspect";
}

/** @param columns set for a terminal */
export function statusText(members: readonly MemberReport[], columns?: number): string {
  const troubled = members.filter(isTroubled);
  const listed = members.length <= MAX_ROWS ? members : troubled.slice(0, MAX_ROWS);
  const rows = table(listed.map((member) => [member.name, member.address, ...stateOf(member)])).split("\n");
  const unlimited = Number.POSITIVE_INFINITY;
  const rowOf = (member: MemberReport, row: string) =>
    columns && isTroubled(member) ? paint([[row, "red"]], unlimited) : row;
  const lines = listed.flatMap((member, i) => [
    rowOf(member, rows[i]!.trimEnd()),
    ...detailsOf(member, troubled.length <= MAX_SUMMARIES).flatMap((detail) =>
      wrap(printable(detail), columns ?? unlimited, "  ", 2),
    ),
  ]);
  const shown = new Set(listed);
  const counts = new Map<string, number>();
  for (const member of members.filter((one) => !shown.has(one))) {
    const state = [...stateOf(member), ...member.reasons.map(({ code }) => code)].filter((word) => word).join(", ");
    counts.set(state, (counts.get(state) ?? 0) + 1);
  }
  for (const [state, count] of counts) lines.push(`${count}${listed.length > 0 ? " more" : ""}: ${printable(state)}`);
  const total = members.length === 1 ? "1 member" : `${members.length} members`;
  return `${lines.join("\n")}\n\n${total}, ${troubled.length || "none"} in trouble\n`;
}

function stateOf({ status, version = "", health }: MemberReport): string[] {
  return [status, version, HEALTH_TEXTS[health] ?? health];
}

function detailsOf({ reasons, cause, summary }: MemberReport, hasRoom: boolean): string[] {
  const texts = reasons.map(({ code, message }) => (message ? `${code}: ${message}` : code));
  return [...texts, cause, hasRoom ? summary : undefined].filter((text) => text !== undefined);
}
