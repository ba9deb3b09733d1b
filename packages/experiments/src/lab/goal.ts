/** Runs a session up to a moment that a step of a tour describes, and no further. */
import { isSameEntry, type ListEntry } from "./member-lists.ts";
import { Content } from "./model.ts";
import type { Session } from "./session.ts";
import type { Milestones } from "./story.ts";

export type Moment =
  | keyof Milestones
  /** The next request for indirect pings. */
  | "relay"
  /** On each side of the network, all members have the same value of the shared key. */
  | "converged"
  /** The next change of one row in the list of `observer`. */
  | { readonly observer: number; readonly member: number }
  /** A time from now: whole ms. */
  | number;

/** A member without an ack, and the members that it asks for indirect pings. */
export interface Relay {
  readonly by: number;
  readonly helpers: readonly number[];
}

/** A moment that has not come after this time counts as reached: virtual ms. */
const limitMs = 120_000;

export class Goal {
  isReached = false;
  relay: Relay | undefined;
  readonly #session: Session;
  readonly #moment: Moment;
  readonly #endsAt: number;
  readonly #firstEntry: ListEntry | undefined;

  constructor(session: Session, moment: Moment) {
    this.#session = session;
    this.#moment = moment;
    this.#endsAt = session.now + (typeof moment === "number" ? moment : limitMs);
    this.#firstEntry = this.#entry();
  }

  /** To be called for each message of the session. */
  onMessage(from: number, to: number, content: Content): void {
    if (this.#moment !== "relay" || content !== Content.relay) return;
    const { by, helpers } = this.relay ?? { by: from, helpers: [] };
    if (by === from) this.relay = { by, helpers: [...helpers, to] };
  }

  /** Stops only at whole milliseconds, so that the moment does not depend on the frames of the display. */
  run(ms: number): void {
    const session = this.#session;
    for (const end = session.now + ms; !this.isReached && session.now < end; ) {
      session.run(Math.min(end, Math.floor(session.now) + 1) - session.now);
      if (!Number.isInteger(session.now)) continue;
      this.isReached = this.#hasCome() || session.now >= this.#endsAt;
    }
  }

  #hasCome(): boolean {
    const moment = this.#moment;
    if (typeof moment === "number") return false;
    if (typeof moment === "object") return !isSameEntry(this.#entry()!, this.#firstEntry!);
    if (moment === "relay") return this.relay !== undefined;
    if (moment === "converged") {
      const { values = [], sides } = this.#session;
      return values.every((value, member) => value === values[sides.indexOf(sides[member]!)]);
    }
    return this.#session.story?.milestones[moment] !== undefined;
  }

  /** The entry whose change the goal waits for. */
  #entry(): ListEntry | undefined {
    const moment = this.#moment;
    return typeof moment === "object" ? this.#session.lists?.row(moment.observer, moment.member) : undefined;
  }
}
