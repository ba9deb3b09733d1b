/** The greeting at a member's gossip port: a question that only reads, and the member's answer. Both are JSON. */
import { capabilitiesOf } from "@hearsay/mesh/peers/capabilities";
import type { Member } from "@hearsay/node/api/api";
import * as v from "valibot";

/** False for a Serf agent, and for a member without replicated state. */
export const answersGreetings = (tags: Readonly<Record<string, string>>): boolean => capabilitiesOf(tags) !== "";

const texts = v.record(v.string(), v.string());
const date = v.pipe(v.string(), v.toDate());
const versions = ["protocolMin", "protocolMax", "protocolCur", "delegateMin", "delegateMax", "delegateCur"] as const;
const whole = (max: number) => v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(max));

const member = v.object({
  ...v.entriesFromList(["name", "address", "capabilities"], v.string()),
  ...v.entriesFromList(versions, whole(0xff)),
  port: whole(0xffff),
  incarnation: whole(2 ** 32),
  tags: texts,
  reservedTags: texts,
  status: v.picklist(["alive", "leaving", "left", "failed"]),
  state: v.picklist(["alive", "suspect", "dead", "left"]),
  since: date,
  cause: v.exactOptional(v.literal("connection refused")),
  replaced: v.exactOptional(v.literal(true)),
}) satisfies v.GenericSchema<unknown, Member>;

const evidence = v.objectWithRest(
  { type: v.string(), time: date, incarnation: v.number() },
  v.union([v.string(), v.number()]),
);

const reason = v.object({
  code: v.string(),
  severity: v.picklist(["not-live", "not-ready", "warning"]),
  message: v.string(),
});

const question = v.object({
  /** Asks for the members that the receiver lists as failed. */
  failed: v.optional(v.boolean()),
  /** Asks for the evidence about this member. */
  why: v.optional(v.string()),
  /** Asks for a session. */
  session: v.optional(v.boolean()),
});

const welcome = v.object({
  name: v.string(),
  version: v.string(),
  ageMs: v.number(),
  /** The member's wall clock. */
  now: date,
  access: v.picklist(["none", "diagnosis", "data"]),
  /** Hexadecimal. With the access `none`, this field and the following ones are missing. */
  session: v.optional(v.pipe(v.string(), v.regex(/^[\da-f]{24}$/))),
  health: v.optional(v.object({ live: v.boolean(), ready: v.boolean(), reasons: v.array(reason) })),
  failed: v.optional(v.array(v.object({ member, summary: v.string() }))),
  why: v.optional(v.object({ member: v.optional(member), summary: v.string(), evidence: v.array(evidence) })),
});

export type Question = v.InferOutput<typeof question>;
export type Welcome = v.InferOutput<typeof welcome>;

export const jsonBytes = (value: object): Uint8Array => new TextEncoder().encode(JSON.stringify(value));

function reader<T>(schema: v.GenericSchema<unknown, T>): (bytes: Uint8Array) => T | undefined {
  return (bytes) => {
    try {
      return v.parse(schema, JSON.parse(new TextDecoder().decode(bytes)), { abortEarly: true });
    } catch {
      return undefined;
    }
  };
}

/** Both return undefined for malformed bytes. */
export const readQuestion = reader(question);
export const readWelcome = reader(welcome);
