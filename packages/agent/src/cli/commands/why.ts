/** `hearsay why NODE`: prints the evidence for a member's status. */
import { wrap } from "@hearsay/core";
import { evidenceText } from "../../rpc/messages/evidence-text.ts";
import type { ExplanationRecord } from "../../rpc/messages/why.ts";
import { withHearsayAgent } from "../client/hearsay-agent.ts";
import { json, parseFormat, printable } from "../output.ts";
import type { Call } from "../spec.ts";
import { clockText, dateText } from "../time-text.ts";

export async function run(call: Call): Promise<number> {
  const format = parseFormat(call.flags.text("format"));
  const name = call.args[0]!;
  const explanation = await withHearsayAgent(call, "Error", "cannot explain a member's status", (client) =>
    client.why(name),
  );
  call.io.out(format === "json" ? json(jsonExplanation(explanation)) : whyText(explanation, call.io.columns));
  return 0;
}

export function whyText({ name, summary, member, evidence }: ExplanationRecord, columns: number | undefined): string {
  const status = member === undefined ? "forgotten" : member.status;
  const width = columns ?? Number.POSITIVE_INFINITY;
  const lines = [`${printable(name)}  ${status}`, ...wrap(printable(summary), width, "  ")];
  let day = "";
  for (const one of evidence) {
    const date = dateText(one.time);
    const time = clockText(one.time);
    if (date !== day) lines.push("", date);
    day = date;
    const indent = " ".repeat(time.length + 2);
    const [first, ...others] = wrap(printable(evidenceText(one)), width - indent.length, "  ");
    lines.push(`  ${time}${first}`, ...others.map((line) => `${indent}${line}`));
  }
  return `${lines.join("\n")}\n`;
}

function jsonExplanation({ name, summary, member, evidence }: ExplanationRecord): unknown {
  return {
    name,
    status: member?.status ?? null,
    summary,
    evidence: evidence.map(({ type, time, incarnation, details }) => ({
      time: time.toISOString(),
      type,
      incarnation,
      ...details,
    })),
  };
}
