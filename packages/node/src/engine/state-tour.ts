/**
 * Exchanges state with the other members one after another, after this node has returned to its pool. When many members start
 * at the same time, gossip about the new members ends before it has reached all members. Hearsay members detect that and
 * exchange state early; a memberlist member waits for its next push/pull, which can take a minute.
 *
 * Time, random numbers and members are arguments.
 */

import type { Endpoint } from "@hearsay/core";

/**
 * Largest number of member records sent in one tour, all exchanges together, so that the cost of a restart does not grow with
 * the pool.
 */
const maxRecords = 256;
/** Members that join within this time after the pool was found belong to the same burst: ms. */
const burstMs = 60_000;
/** Mean pause between two exchanges: ms. */
const pauseMs = 1000;

export class StateTour {
  readonly #random: () => number;
  /** Members still to be contacted. Undefined: a new tour begins with the members that are alive then. */
  #rest: Endpoint[] | undefined;
  #burstEnd = Number.NEGATIVE_INFINITY;
  #due = Number.POSITIVE_INFINITY;

  /** @param random returns a number from 0 to below 1 */
  constructor(random: () => number) {
    this.#random = random;
  }

  /** Monotonic ms of the next exchange; Infinity if none is planned. */
  get deadline(): number {
    return this.#due;
  }

  /** Called when the pool, or another part of it, was found: a burst of joins begins, and a tour. */
  begin(now: number): void {
    this.#burstEnd = now + burstMs;
    this.joined(now);
  }

  /** Called when a member has joined. During a burst the tour begins again. */
  joined(now: number): void {
    if (now > this.#burstEnd) return;
    this.#rest = undefined;
    if (this.#due === Number.POSITIVE_INFINITY) this.#plan(now);
  }

  /**
   * The member to exchange state with now.
   * @param living the other living members
   */
  next(now: number, living: () => readonly Endpoint[]): Endpoint | undefined {
    this.#rest ??= this.#choose(living());
    const member = this.#rest.pop();
    if (member) this.#plan(now);
    else this.#due = Number.POSITIVE_INFINITY;
    return member;
  }

  #plan(now: number): void {
    this.#due = now + pauseMs * (0.5 + this.#random());
  }

  #choose(living: readonly Endpoint[]): Endpoint[] {
    const rest = [...living];
    const count = Math.min(rest.length, Math.floor(maxRecords / (rest.length + 1)));
    return Array.from({ length: count }, () => rest.splice(Math.floor(this.#random() * rest.length), 1)[0]!);
  }
}
