/**
 * Messages of the `why` command, which returns the evidence for a member's status. Serf has no such command. The request body
 * is `{Node}`; the answer's body is
 *
 *     { Name, Summary, Member: record or nil, Evidence: [ { Type, Time, Incarnation, … }, … ] }
 *
 * with the oldest evidence first. `Type` is one of the evidence types of `@hearsay/core`, `Time` is wall time in ms since 1970.
 * The other fields have the names of `@hearsay/core` with a capital initial (`SeqNo`, `ElapsedMs`, `Via`, `From`, …).
 */
import type { Explanation, WallEvidence } from "@hearsay/node/api/api";
import { type MsgpackInput, Reader, readValue } from "@hearsay/wire";
import { RefusedRequest } from "./errors.ts";
import { memberBody } from "./messages.ts";

/** Evidence as returned by the client. Newer agents may send types and fields that this version does not know. */
export interface EvidenceRecord {
  readonly type: string;
  readonly time: Date;
  readonly incarnation: number;
  /** All other fields, by their names in `@hearsay/core`. */
  readonly details: Readonly<Record<string, string | number>>;
}

export interface ExplanationRecord {
  readonly name: string;
  readonly summary: string;
  /** Undefined when the agent has forgotten the member. */
  readonly member: { readonly status: string } | undefined;
  readonly evidence: readonly EvidenceRecord[];
}

export function explanationBody(explanation: Explanation): MsgpackInput {
  return {
    Name: explanation.name,
    Summary: explanation.summary,
    Member: explanation.member === undefined ? null : memberBody(explanation.member),
    Evidence: explanation.evidence.map(evidenceBody),
  };
}

function evidenceBody(evidence: WallEvidence): MsgpackInput {
  const body: Record<string, MsgpackInput> = {};
  for (const [key, value] of Object.entries(evidence) as [string, string | number | Date][]) {
    // `at` is a time of the agent's monotonic clock, which has no meaning elsewhere.
    if (key === "at") continue;
    body[key.charAt(0).toUpperCase() + key.slice(1)] = plain(value);
  }
  return body;
}

/** Dates become ms since 1970. Durations are rounded to microseconds. */
function plain(value: string | number | Date): string | number {
  if (value instanceof Date) return value.getTime();
  return typeof value === "number" ? Math.round(value * 1000) / 1000 : value;
}

/** Throws RefusedRequest for an invalid body. */
export function decodeExplanation(bytes: Uint8Array): ExplanationRecord {
  const reader = new Reader(bytes);
  const value = readValue(reader, { maxItems: 1_000_000 });
  if (!(value instanceof Map)) throw new RefusedRequest("malformed member status explanation");
  const evidence = value.get("Evidence");
  const member = value.get("Member");
  return {
    name: String(value.get("Name") ?? ""),
    summary: String(value.get("Summary") ?? ""),
    member: member instanceof Map ? { status: String(member.get("Status")) } : undefined,
    evidence: Array.isArray(evidence) ? evidence.flatMap((one) => (one instanceof Map ? [readEvidence(one)] : [])) : [],
  };
}

function readEvidence(fields: ReadonlyMap<unknown, unknown>): EvidenceRecord {
  const details: Record<string, string | number> = {};
  for (const [key, value] of fields) {
    if (typeof key !== "string" || key === "Type" || key === "Time" || key === "Incarnation") continue;
    if (typeof value === "string" || typeof value === "number")
      details[key.charAt(0).toLowerCase() + key.slice(1)] = value;
  }
  return {
    type: String(fields.get("Type") ?? ""),
    time: new Date(Number(fields.get("Time") ?? 0)),
    incarnation: Number(fields.get("Incarnation") ?? 0),
    details,
  };
}
