/**
 * The environment and the standard input of an event handler's command: identical to Serf's (`invoke.go invokeEventScript`),
 * except that tags are sorted, while their order in Serf is random.
 */
import type { Member } from "@hearsay/node/api/api";
import type { AgentEvent } from "../agent-event.ts";
import { tagOf, wireTags } from "../wire-tags.ts";

/** This member as it is when the command starts. */
export type Self = Pick<Member, "name" | "address" | "port" | "tags">;

/** Short name of an event, as in Serf's log: `member-join`, `user-event: deploy`, `query: load`. */
export function eventTitle(event: AgentEvent): string {
  if (event.kind === "user") return `user-event: ${event.event.name}`;
  return event.kind === "query" ? `query: ${event.query.name}` : event.kind;
}

/** Variables added to the agent's environment. `SERF_SELF_ADDR`, `SERF_SELF_PORT` and `SERF_USER_ZONE` do
 * not exist in Serf. */
export function scriptEnvironment(event: AgentEvent, self: Self): Record<string, string> {
  const environment: Record<string, string> = {
    SERF_EVENT: event.kind,
    SERF_SELF_NAME: self.name,
    SERF_SELF_ROLE: tagOf(self.tags, "role"),
    SERF_SELF_ADDR: self.address,
    SERF_SELF_PORT: String(self.port),
  };
  for (const [name, value] of sortedTags(self.tags)) environment[`SERF_TAG_${variableName(name)}`] = value;
  if (event.kind === "user") {
    environment.SERF_USER_EVENT = event.event.name;
    environment.SERF_USER_LTIME = String(event.event.lTime);
    if (event.event.zone !== undefined) environment.SERF_USER_ZONE = event.event.zone;
  } else if (event.kind === "query") {
    environment.SERF_QUERY_NAME = event.query.name;
    environment.SERF_QUERY_LTIME = String(event.query.lTime);
  }
  return environment;
}

/** One line for each member, or the payload. A non-empty payload gets a final line break if it has none. */
export function scriptInput(event: AgentEvent): Uint8Array {
  if ("members" in event) return Buffer.from(event.members.map(memberLine).join(""));
  const { payload } = event.kind === "user" ? event.event : event.query;
  const lineBreak = 0x0a;
  if (payload.length === 0 || payload.at(-1) === lineBreak) return payload;
  return Buffer.concat([payload, Uint8Array.of(lineBreak)]);
}

function memberLine(member: Member): string {
  const { name, address } = member;
  const tags = wireTags(member);
  const all = sortedTags(tags).map(([key, value]) => `${key}=${value}`);
  return `${[escaped(name), address, escaped(tagOf(tags, "role")), escaped(all.join(","))].join("\t")}\n`;
}

/** Escapes tabs and line breaks, which separate fields and lines. Commas in values are not escaped. */
function escaped(text: string): string {
  return text.replaceAll("\t", "\\t").replaceAll("\n", "\\n");
}

/** The tag in capitals, with `_` for each character that is not allowed in a variable name. */
function variableName(tag: string): string {
  // Go maps each character to one capital and leaves characters such as ß, whose capital has two letters, unchanged.
  const capitals = [...tag].map((char) => {
    const upper = char.toUpperCase();
    return [...upper].length === 1 ? upper : char;
  });
  return capitals.map((char) => (/^[A-Z0-9_]$/.test(char) ? char : "_")).join("");
}

function sortedTags(tags: Readonly<Record<string, string>>): [string, string][] {
  return Object.entries(tags).sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0));
}
