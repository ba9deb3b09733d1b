/** The event filter of a `stream`: `member-join,member-failed`, `user:deploy`, `*`. Empty: all events. */

import { MEMBER_KINDS } from "../../agent-event.ts";

const KINDS = [...MEMBER_KINDS, "user", "query"] as const;
type EventKind = (typeof KINDS)[number];

/** Longest filter of a stream: UTF-16 units. Serf has no limit; here each stream keeps its filter in memory. */
const MAX_FILTER_LENGTH = 16 * 1024;

export class EventFilter {
  /** Kinds that match with any name. */
  readonly #kinds = new Set<EventKind>();
  /** Kinds with a name: `user:deploy`, `query:load`. A set, so that long filters stay fast. */
  readonly #named = new Set<string>();

  private constructor() {}

  /** Undefined if a part is not an event, or the text is too long. Blanks are significant: ` user` is not an event. */
  static parse(text: string): EventFilter | undefined {
    if (text.length > MAX_FILTER_LENGTH) return undefined;
    const filter = new EventFilter();
    return (text === "" ? "*" : text).split(",").every((part) => filter.#want(part)) ? filter : undefined;
  }

  wants(kind: EventKind, name = ""): boolean {
    return this.#kinds.has(kind) || this.#named.has(`${kind}:${name}`);
  }

  /** Adds a part of the filter. False if it is not an event. */
  #want(part: string): boolean {
    if (part === "*") for (const kind of KINDS) this.#kinds.add(kind);
    // No name after the colon means any name.
    else if (part === "user:" || part === "query:") this.#kinds.add(part === "user:" ? "user" : "query");
    else if (part.startsWith("user:") || part.startsWith("query:")) this.#named.add(part);
    else {
      const kind = KINDS.find((known) => known === part);
      if (kind === undefined) return false;
      this.#kinds.add(kind);
    }
    return true;
  }
}
