/** The JSON forms of members, evidence and payloads in the HTTP API, with their schemas. */
import type { Explanation, Member } from "@hearsay/node/api/api";
import * as v from "valibot";
import { evidenceText } from "../../rpc/messages/evidence-text.ts";
import { described, integer, text, valuesByName } from "./describe.ts";
import { HttpProblem } from "./problem.ts";

export const memberSchema = v.object({
  name: text("Unique in the pool."),
  address: text("IP address."),
  port: integer("Gossip port."),
  tags: described("Tag values by name.", valuesByName(v.string())),
  status: described("Status as in Serf.", v.picklist(["alive", "leaving", "left", "failed", "none"])),
  state: described(
    "State of the failure detector. A suspect still has the status `alive`.",
    v.picklist(["alive", "suspect", "dead", "left"]),
  ),
  since: text("Start of the present status, as this agent saw it, in ISO 8601."),
  incarnation: integer("SWIM's incarnation number."),
  stopping: v.optional(described("The member has announced that its process stops.", v.literal(true))),
  damped: v.optional(described("Flap damping holds back the events of this member.", v.literal(true))),
  cause: v.optional(described("Of a failed member whose process has ended.", v.literal("connection refused"))),
  replaced: v.optional(described("The failed member has a successor, or was a shell.", v.literal(true))),
  capabilities: text("Letters of the supported extensions of Serf's protocol. Empty for Serf agents."),
});
type MemberJson = v.InferOutput<typeof memberSchema>;

export function memberJson(member: Member): MemberJson {
  const { name, address, port, tags, status, state, since, incarnation, stopping, damped, cause, capabilities } =
    member;
  return {
    name,
    address,
    port,
    tags: { ...tags },
    status,
    state,
    since: since.toISOString(),
    incarnation,
    ...(stopping && { stopping }),
    ...(damped && { damped }),
    ...(cause && { cause }),
    ...(member.replaced && { replaced: true }),
    capabilities,
  };
}

export const explanationSchema = v.object({
  member: described("Missing if the member was removed from the list.", v.optional(memberSchema)),
  summary: text("The reasons for the status, in one sentence."),
  evidence: described(
    "The latest observations of the failure detector, oldest first. Each type has further fields.",
    v.array(
      v.objectWithRest(
        { time: v.string(), type: v.string(), text: text('A clause for people, in which "it" is the member.') },
        v.unknown(),
      ),
    ),
  ),
});

export function explanationJson({ member, summary, evidence }: Explanation): v.InferOutput<typeof explanationSchema> {
  return {
    ...(member && { member: memberJson(member) }),
    summary,
    evidence: evidence.map(({ at: _, time, ...details }) => {
      const { type, incarnation } = details;
      return { ...details, time: time.toISOString(), text: evidenceText({ type, time, incarnation, details }) };
    }),
  };
}

// ---- bytes

const base64 = (description: string) => v.optional(described(description, v.pipe(v.string(), v.base64())));

export const payloadEntries = {
  payload: v.optional(text("The payload as text.")),
  payloadBase64: base64("Instead of `payload`: bytes that are not UTF-8, in base64."),
};

interface PayloadJson {
  readonly payload?: string | undefined;
  readonly payloadBase64?: string | undefined;
}

const utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** As text if the bytes are valid UTF-8, else in base64. */
export function payloadJson(bytes: Uint8Array): PayloadJson {
  try {
    return { payload: utf8.decode(bytes) };
  } catch {
    return { payloadBase64: Buffer.from(bytes).toString("base64") };
  }
}

/** @throws HttpProblem */
export function payloadBytes({ payload, payloadBase64 }: PayloadJson): Uint8Array {
  if (payload !== undefined && payloadBase64 !== undefined)
    throw new HttpProblem(400, "BAD_REQUEST", "specify either payload or payloadBase64");
  return payloadBase64 === undefined ? new TextEncoder().encode(payload ?? "") : Buffer.from(payloadBase64, "base64");
}
