/**
 * Parses the value of `-event-handler`: `[FILTER=]COMMAND`, as in Serf (`event_handler.go ParseEventScript`). The filter is a
 * comma-separated list of event names, `user:NAME`, `query:NAME` or `*`; the default is `*`. The filter ends at the first `=`
 * outside a tag filter in brackets, so a command that contains `=` needs a filter: `*=env X=1 cmd`. Blanks are significant.
 *
 * Hearsay also accepts tag filters after a member event: `member-join[role=web][dc=eu-.*]=COMMAND`. Each is an RE2 pattern that
 * must match the whole value of the tag; a missing tag counts as empty. The command gets only members that match all filters.
 * Brackets inside a pattern must be balanced or escaped. Serf rejects this syntax, so it cannot change the meaning of a Serf
 * configuration.
 */
import { shortened } from "@hearsay/node/api/errors";
import { Pattern } from "@hearsay/serf";
import { type AgentEvent, MEMBER_KINDS } from "../agent-event.ts";
import { tagOf, wireTags } from "../wire-tags.ts";

interface TagFilter {
  readonly tag: string;
  readonly pattern: Pattern;
}

interface EventFilterPart {
  /** The source text: `user:deploy`, `member-join[role=web]`. */
  readonly text: string;
  readonly kind: AgentEvent["kind"] | "*";
  /** Name of the user event or query; empty: any. */
  readonly name: string;
  readonly tags: readonly TagFilter[];
}

export interface HandlerSpec {
  /** The source text. Specifications with the same text are equal. */
  readonly text: string;
  readonly filter: readonly EventFilterPart[];
  readonly command: string;
}

/** An invalid specification. The message is one line, with Serf's wording where Serf reports the same error. */
export class HandlerSpecError extends Error {
  override readonly name = "HandlerSpecError";
}

const EVERYTHING: EventFilterPart = { text: "*", kind: "*", name: "", tags: [] };

/** @throws HandlerSpecError */
export function parseHandlerSpec(text: string): HandlerSpec {
  if (!text.includes("=")) return { text, filter: [EVERYTHING], command: text };
  const { parts, command } = split(text);
  const filter = parts.length === 1 && parts[0] === "" ? [EVERYTHING] : parts.map((part) => parsePart(part, command));
  return { text, filter, command };
}

/** Splits at commas, and at the first `=`, outside tag filters. */
function split(text: string): { readonly parts: readonly string[]; readonly command: string } {
  const parts: string[] = [];
  let start = 0;
  for (let at = 0; at < text.length; at++) {
    const char = text[at];
    if (char === "[" && text.startsWith("member-", start)) {
      at = closingBracket(text, at);
      if (at < 0) break;
    } else if (char === "," || char === "=") {
      parts.push(text.slice(start, at));
      start = at + 1;
      if (char === "=") return { parts, command: text.slice(start) };
    }
  }
  throw new HandlerSpecError(
    `Invalid event script: '${shortened(text)}' has an unclosed tag filter or no command; expected EVENT[TAG=PATTERN]=COMMAND`,
  );
}

/** Index of the bracket that closes the one at `at`, or -1. */
function closingBracket(text: string, at: number): number {
  let depth = 0;
  for (let i = at; i < text.length; i++) {
    const char = text[i];
    if (char === "\\") i++;
    else if (char === "[") depth++;
    else if (char === "]" && --depth === 0) return i;
  }
  return -1;
}

function parsePart(text: string, command: string): EventFilterPart {
  if (text === "*") return EVERYTHING;
  for (const kind of ["user", "query"] as const) {
    if (text === kind) return { text, kind, name: "", tags: [] };
    if (text.startsWith(`${kind}:`)) return { text, kind, name: text.slice(kind.length + 1), tags: [] };
  }
  const kind = MEMBER_KINDS.find((known) => text === known || text.startsWith(`${known}[`));
  if (kind !== undefined) return { text, kind, name: "", tags: parseTagFilters(text, kind.length) };
  throw new HandlerSpecError(`Invalid event script: Event '${shortened(text)}' invoking '${shortened(command)}'`);
}

function parseTagFilters(text: string, from: number): TagFilter[] {
  const tags: TagFilter[] = [];
  for (let at = from; at < text.length; ) {
    const end = text[at] === "[" ? closingBracket(text, at) : -1;
    if (end < 0)
      throw new HandlerSpecError(
        `Invalid event script: unexpected '${shortened(text.slice(at))}' after a tag filter in '${shortened(text)}'`,
      );
    tags.push(parseTagFilter(text.slice(at + 1, end), text));
    at = end + 1;
  }
  return tags;
}

function parseTagFilter(text: string, part: string): TagFilter {
  const at = text.indexOf("=");
  if (at < 1) {
    throw new HandlerSpecError(
      `Invalid event script: '[${shortened(text)}]' in '${shortened(part)}' is not a valid tag filter; expected [TAG=PATTERN]`,
    );
  }
  const source = text.slice(at + 1);
  // Compile the pattern alone first: some invalid patterns, such as `a)(b`, become valid inside the added parentheses.
  const pattern = Pattern.compile(source) && Pattern.compile(`^(?:${source})$`);
  if (pattern === undefined) {
    throw new HandlerSpecError(
      `Invalid event script: '${shortened(source)}' in '${shortened(part)}' is not a valid RE2 regular expression`,
    );
  }
  return { tag: text.slice(0, at), pattern };
}

/** Whether the filter matches any events of this kind. */
export function takes({ filter }: HandlerSpec, kind: AgentEvent["kind"]): boolean {
  return filter.some((part) => part.kind === "*" || part.kind === kind);
}

/** The part of an event that matches the filter: the event itself, the event with fewer members, or undefined. */
export function wantedPart({ filter }: HandlerSpec, event: AgentEvent): AgentEvent | undefined {
  const fitting = filter.filter(({ kind, name }) => {
    if (kind === "*") return true;
    return kind === event.kind && (name === "" || name === nameOf(event));
  });
  if (fitting.length === 0) return undefined;
  if (!("members" in event) || fitting.some(({ tags }) => tags.length === 0)) return event;
  const members = event.members.filter((member) =>
    fitting.some(({ tags }) => tags.every(({ tag, pattern }) => pattern.test(tagOf(wireTags(member), tag)))),
  );
  return members.length === 0 ? undefined : { kind: event.kind, members };
}

/** Name of a user event or query; empty for others. */
function nameOf(event: AgentEvent): string {
  if (event.kind === "user") return event.event.name;
  return event.kind === "query" ? event.query.name : "";
}

/**
 * The group `event_handlers` of `stats`: `event:name` to command. If several handlers have the same filter, Serf shows one of
 * them; this list joins their commands with commas.
 */
export function handlerStats(specs: readonly HandlerSpec[]): Record<string, string> {
  const shown = new Map<string, string>();
  for (const { filter, command } of specs) {
    for (const key of new Set(filter.map(statKey))) {
      const before = shown.get(key);
      shown.set(key, before === undefined ? command : `${before}, ${command}`);
    }
  }
  return Object.fromEntries(shown);
}

/** The key of a filter in `stats`. As in Serf, it always has a colon: `user:deploy`, `user:`, `member-join:`. */
function statKey({ text }: EventFilterPart): string {
  return /^(?:user|query):/.test(text) ? text : `${text}:`;
}
