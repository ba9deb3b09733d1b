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
import { field, type MsgpackInput } from "@hearsay/wire";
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

/** Undefined for a value of another type, which a newer agent may send. */
const detail: field.Field<string | number | undefined> = (reader) => {
  const kind = reader.peek();
  if (kind === "text") return reader.textLossy();
  return kind === "int" || kind === "float" ? reader.float() : void reader.skip();
};

const explanation = field.struct({
  name: field.lossyText,
  summary: field.lossyText,
  member: field.nullable(field.struct({ status: field.lossyText })),
  evidence: field.list(field.map(field.lossyText, detail)),
});

/** Throws RefusedRequest for an invalid body. */
export function decodeExplanation(bytes: Uint8Array): ExplanationRecord {
  const body = field.decode(explanation, bytes);
  if (body === undefined) throw new RefusedRequest("malformed member status explanation");
  return { ...body, member: body.member ?? undefined, evidence: body.evidence.map(evidenceOf) };
}

function evidenceOf({
  Type = "",
  Time = 0,
  Incarnation = 0,
  ...others
}: Partial<EvidenceRecord["details"]>): EvidenceRecord {
  const details: Record<string, string | number> = {};
  for (const [key, value] of Object.entries(others))
    if (value !== undefined) details[key.charAt(0).toLowerCase() + key.slice(1)] = value;
  return { type: String(Type), time: new Date(Number(Time)), incarnation: Number(Incarnation), details };
}
