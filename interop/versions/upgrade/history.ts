/** The facts that the processes of a rolling upgrade record about one feature, and the checks that several features share. */
import { isDeepStrictEqual } from "node:util";
import { NAMES, type Version, zoneMembers, zoneOf } from "./versions.ts";

export interface Fact {
  readonly feature: string;
  readonly is: "ready" | "sent" | "got" | "done" | "refused" | "view" | "problem";
  /** The member, and the version of its process. */
  readonly name: string;
  readonly version: Version;
  /** See `now`. */
  readonly at: number;
  /** The step that has caused the fact, in whichever process. */
  readonly id?: string;
  readonly key?: string;
  readonly value?: unknown;
}

/** Monotonic ms. All processes of a machine have the same clock. */
export const now = () => Number(process.hrtime.bigint()) / 1e6;

export const processOf = ({ name, version }: Pick<Fact, "name" | "version">) => `${name}@${version}`;

export type Scope = "zone" | "all";
/** The members that a member reaches with a scope, including that member. */
export const reachOf = (name: string, scope: Scope) => (scope === "all" ? NAMES : zoneMembers(name));
/** The name under which a scope knows a member. */
export const scopedName = (name: string, scope: Scope) => (scope === "all" ? `${name}.${zoneOf(name)}` : name);

export class History {
  readonly #facts: readonly Fact[];

  /** @param facts each process's facts are in order */
  constructor(facts: readonly Fact[]) {
    this.#facts = facts;
  }

  /** The facts of a kind, of all members or of some. */
  all(is: Fact["is"], names: readonly string[] = NAMES): Fact[] {
    return this.#facts.filter((fact) => fact.is === is && names.includes(fact.name));
  }

  /** Names the members that have no fact of this kind. */
  without(is: Fact["is"]): string[] {
    return NAMES.filter((name) => this.all(is, [name]).length === 0).map((name) => `${name} has no fact "${is}"`);
  }

  /** Names the pairs in which one member has got nothing that the other one has sent. */
  unheard(scope: Scope): string[] {
    return NAMES.flatMap((receiver) => {
      const got = new Set(this.all("got", [receiver]).map(({ id }) => id));
      return reachOf(receiver, scope)
        .filter((sender) => sender !== receiver && !this.all("sent", [sender]).some(({ id }) => got.has(id)))
        .map((sender) => `${receiver} has got nothing from ${sender}`);
    });
  }

  /**
   * Compares each member's latest view, an object, with the expected one.
   * @param isAllowed whether a view may have this value in place of the expected one
   */
  wrongViews(
    expectedBy: (name: string) => Record<string, unknown>,
    isAllowed = (_key: string, _value: unknown) => false,
  ): string[] {
    return NAMES.flatMap((name) => {
      const view = this.all("view", [name]).at(-1)?.value as Record<string, unknown> | undefined;
      if (!view) return `${name} has no view`;
      const expected = expectedBy(name);
      return Object.keys({ ...view, ...expected })
        .filter((key) => !isDeepStrictEqual(view[key], expected[key]) && !isAllowed(key, view[key]))
        .map((key) => `${name} has ${key} = ${view[key]}, expected ${expected[key]}`);
    });
  }

  /** The map that results from the `done` writes of some members. A write without a value is a deletion. */
  written(names: readonly string[]): Record<string, unknown> {
    return Object.fromEntries(this.all("done", names).map(({ key, value }) => [key, value]));
  }

  /** The `done` calls of each key must have returned 1, 2, 3 and so on. A lost count makes a number repeat. */
  wrongCounts(): string[] {
    const calls = this.all("done");
    return [...new Set(calls.map(({ key }) => key))].flatMap((key) => {
      const counts = calls.filter((call) => call.key === key).map(({ value }) => Number(value));
      const wrong = counts.sort((a, b) => a - b).findIndex((count, i) => count !== i + 1);
      return wrong < 0 ? [] : `${key} has counted ${counts[wrong]} in place of ${wrong + 1}`;
    });
  }

  /**
   * Checks the messages that a reader has got from each process: each one once, in order, and all that are owed.
   * @param isOwed whether the reader must have a message
   */
  brokenStreams(reader: string, got: readonly Fact[], senders: readonly string[], isOwed: (sent: Fact) => boolean) {
    const messages = this.all("sent", senders);
    return [...new Set(messages.map(processOf))].flatMap((sender) => {
      const sent = messages.filter((fact) => processOf(fact) === sender);
      const ids = sent.map(({ id }) => id);
      const received = got.map(({ id }) => id).filter((id) => id!.startsWith(sender));
      const first = ids.indexOf(received[0]);
      const wrong = received.findIndex((id, i) => id !== ids[first + i]);
      if (wrong >= 0) return `${reader} has got ${received[wrong]} after ${received[wrong - 1]}`;
      const missing = sent.find((fact) => isOwed(fact) && !received.includes(fact.id));
      return missing ? `${reader} has not got ${missing.id}` : [];
    });
  }
}
