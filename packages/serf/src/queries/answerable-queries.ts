/** Received queries that the application can still answer: each once, until its deadline (Serf's `Query.Respond`). */
import { SerfError } from "../model/errors.ts";
import type { Responses, ResponseTarget } from "./responses.ts";

/**
 * Limit of remembered queries; beyond it the oldest are evicted. At the highest accepted rate, 512 queries a second, that is
 * half a minute.
 */
export const maxOpenAnswers = 16_384;

interface Waiting {
  readonly query: ResponseTarget;
  readonly deadline: number;
  answered: boolean;
}

export class AnswerableQueries {
  readonly #waiting = new Map<string, Waiting>();
  readonly #responses: Responses;
  #sweepAt = 64;

  constructor(responses: Responses) {
    this.#responses = responses;
  }

  get length(): number {
    return this.#waiting.size;
  }

  /** @param deadline ms: later answers are refused */
  add(query: ResponseTarget, deadline: number, now: number): void {
    // Sweeping after the map has doubled keeps the cost of each addition constant.
    if (this.#waiting.size >= this.#sweepAt) this.#sweep(now);
    const { lTime, id, addr, port, sourceNode, relayFactor } = query;
    // Only addresses of a valid length are kept: a message from a stream can hold megabytes in this field.
    const isAddress = addr?.length === 4 || addr?.length === 16;
    const kept = { lTime, id, addr: isAddress ? addr.slice() : null, port, sourceNode, relayFactor };
    this.#waiting.set(keyOf(lTime, id), { query: kept, deadline, answered: false });
  }

  /**
   * Sends the answer. Throws SerfError, checked in this order: "response-too-long" (the query can still be answered),
   * "response-sent", "response-late" (also for an unknown query).
   */
  respond(lTime: number, id: number, payload: Uint8Array, now: number): void {
    const waiting = this.#waiting.get(keyOf(lTime, id));
    if (waiting && !this.#responses.fits(waiting.query, payload.length)) {
      throw new SerfError("response-too-long", `response exceeds limit of ${this.#responses.limit} bytes`);
    }
    if (waiting?.answered) throw new SerfError("response-sent", "response already sent");
    if (!waiting || now > waiting.deadline) {
      throw new SerfError("response-late", "response is past the deadline");
    }
    waiting.answered = true;
    this.#responses.respond(waiting.query, payload, now);
  }

  #sweep(now: number): void {
    for (const [key, { deadline }] of this.#waiting) if (now > deadline) this.#waiting.delete(key);
    if (this.#waiting.size >= maxOpenAnswers) {
      // Evict a quarter at once: otherwise each further query would cost a sweep of the whole map.
      for (const key of this.#waiting.keys()) {
        this.#waiting.delete(key);
        if (this.#waiting.size <= 0.75 * maxOpenAnswers) break;
      }
    }
    this.#sweepAt = Math.min(maxOpenAnswers, Math.max(64, 2 * this.#waiting.size));
  }
}

function keyOf(lTime: number, id: number): string {
  return `${lTime} ${id}`;
}
