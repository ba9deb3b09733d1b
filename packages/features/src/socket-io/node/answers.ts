/** The answers of this server to the questions of others. */

import type { Reply, Report } from "./messages.ts";
import type { Peers } from "./peers.ts";
import type { Socket } from "./sessions.ts";

/** Returns what to send in place of an item that cannot be sent: the first of these values that can. */
type Substitutes = (item: unknown) => readonly (readonly [item: unknown, description: string])[];

/** Sends items. A part that is too large or cannot be encoded is halved, so that one item never fails the others. */
function send(reply: Reply, items: unknown[], total: number, substitutes: Substitutes, report: Report): void {
  try {
    reply(items, total);
  } catch (error) {
    const half = items.length >> 1;
    if (half > 0) {
      for (const part of [items.slice(0, half), items.slice(half)]) send(reply, part, total, substitutes, report);
      return;
    }
    for (const [item, description] of substitutes(items[0])) {
      try {
        reply([item], total);
        report(description, error);
        return;
      } catch {
        // The next substitute lacks more.
      }
    }
  }
}

/** Answers `fetchSockets`. A client chooses its `auth`, and a program may keep anything in `data`. */
export function sendSockets(reply: Reply, sockets: readonly Socket[], report: Report): void {
  const details = sockets.map(({ id, handshake, rooms, data }) => {
    // express-session adds its store to the handshake.
    const { sessionStore: _, ...rest } = handshake as Record<string, unknown>;
    return { id, handshake: rest, rooms: [...rooms], data };
  });
  const substitutes: Substitutes = (item) => {
    const socket = item as (typeof details)[number];
    const handshake = { ...socket.handshake, auth: {} };
    const without = (parts: string, changes: object) =>
      [{ ...socket, ...changes }, `socket ${socket.id} was fetched without ${parts}`] as const;
    return [
      without("handshake.auth", { handshake }),
      without("data", { data: {} }),
      without("handshake", { handshake: {} }),
      without("data and handshake.auth", { data: {}, handshake }),
      without("data and handshake", { data: {}, handshake: {} }),
      without("data, handshake and rooms", { data: {}, handshake: {}, rooms: [socket.id] }),
    ];
  };
  send(reply, details, details.length, substitutes, report);
}

/** Collects the acknowledgements for one question, and sends them in one batch for each turn of the event loop. */
export class Acknowledgements {
  readonly #reply: Reply;
  readonly #peers: Peers;
  readonly #report: Report;
  readonly #onEnd: () => void;
  readonly #cancelLimit: () => void;
  #waiting: unknown[] = [];
  #count = 0;
  #total = 1;
  #isOver = false;

  /** @param onEnd called when all have arrived, at the deadline, or in `end` */
  constructor(question: { deadline: number; reply: Reply }, peers: Peers, report: Report, onEnd: () => void) {
    this.#reply = question.reply;
    this.#peers = peers;
    this.#report = report;
    this.#onEnd = onEnd;
    this.#cancelLimit = peers.limit(question.deadline - peers.now(), () => this.#stop(), false);
  }

  expect(total: number): void {
    this.#total = total;
    if (total === 0) this.end();
  }

  readonly add = (value: unknown): void => {
    if (this.#isOver) return;
    this.#waiting.push(value);
    if (++this.#count === this.#total) this.end();
    else if (this.#waiting.length === 1) this.#peers.time.afterInput(() => this.#waiting.length > 0 && this.#flush());
  };

  /** Completes the answer with the acknowledgements so far. */
  end(): void {
    if (this.#isOver) return;
    this.#total = this.#count;
    this.#flush();
    this.#stop();
  }

  #stop(): void {
    this.#isOver = true;
    this.#cancelLimit();
    this.#onEnd();
  }

  #flush(): void {
    const items = this.#waiting;
    this.#waiting = [];
    send(this.#reply, items, this.#total, () => [[null, "an acknowledgement was sent as null"]], this.#report);
  }
}
