/** Runs a session up to a moment that a step of a tour describes, and no further. */
import { Content } from "./model.ts";
import type { Session } from "./session.ts";
import type { Milestones } from "./story.ts";

/** A milestone of the story, the next request for indirect pings, or a time from now: whole ms. */
export type Moment = keyof Milestones | "relay" | number;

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

  constructor(session: Session, moment: Moment) {
    this.#session = session;
    this.#moment = moment;
    this.#endsAt = session.now + (typeof moment === "number" ? moment : limitMs);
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
      const moment = this.#moment;
      const found =
        moment === "relay" ? this.relay : typeof moment === "string" ? session.story?.milestones[moment] : undefined;
      this.isReached = found !== undefined || session.now >= this.#endsAt;
    }
  }
}
