/** Decides whether this node is a bridge: one of the first living members of its zone by rendezvous hashing. */
import { rankOf } from "./ranking.ts";

/** Time from the start of a node until it may be chosen, so that it can join its zone first: ms. */
const settleMs = 5000;
/** How long a node must be chosen before it becomes a bridge: ms. */
const promoteMs = 500;
/** How long a bridge stays one after another member took its place: ms. So a quick restart changes no bridge. */
const demoteMs = 60_000;
/** Delay before a node that could not enter the upper pool tries again: ms. */
const retryMs = 60_000;

export class BridgeRole {
  /** This node is a seed of the upper pool. It is a bridge in addition to the chosen ones. */
  isSeed = false;
  readonly #name: string;
  readonly #count: number;
  #isBridge = false;
  #settledAt = 0;
  #retryAt = 0;
  /** Since when the role differs from the choice: ms. */
  #changingSince = Number.POSITIVE_INFINITY;

  constructor(name: string, count: number) {
    this.#name = name;
    this.#count = count;
  }

  get isBridge(): boolean {
    return this.#isBridge;
  }

  start(now: number): void {
    this.#settledAt = now + settleMs;
  }

  /** Ends the time in which this node joins its zone. */
  settle(now: number): void {
    this.#settledAt = Math.min(this.#settledAt, now);
  }

  /**
   * Compares the role with the choice. Returns whether the role has changed.
   * @param others living members of the zone that can be bridges
   */
  review(others: readonly string[], now: number): boolean {
    const isChosen = this.isSeed || rankOf(this.#name, others, 0, this.#count) < this.#count;
    if (isChosen === this.#isBridge) {
      this.#changingSince = Number.POSITIVE_INFINITY;
      return false;
    }
    this.#changingSince = Math.min(this.#changingSince, now);
    if (now < this.nextDeadline()) return false;
    this.#isBridge = isChosen;
    this.#changingSince = Number.POSITIVE_INFINITY;
    return true;
  }

  /** To be called when this node could not enter the upper pool. */
  fail(now: number): void {
    this.#isBridge = false;
    this.#changingSince = now;
    this.#retryAt = now + retryMs;
  }

  /** When to call `review` again, unless the members change before: ms. */
  nextDeadline(): number {
    if (this.#isBridge) return this.#changingSince + demoteMs;
    if (this.isSeed) return Math.max(this.#changingSince, this.#retryAt);
    return Math.max(this.#changingSince + promoteMs, this.#settledAt, this.#retryAt);
  }
}
