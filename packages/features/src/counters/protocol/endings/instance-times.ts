/**
 * Chooses the times in the name of a new instance. Members that create a counter before they hear of each other choose different exact
 * times, and each of these duplicates takes a place in the table. Times that are rounded to a step give them one name, but the counter
 * then ends up to a step late. So times are exact until the duplicates could exceed a budget.
 */
import type { CounterTable } from "../table/counter-table.ts";

/** Places that duplicates may take. Beside 10,000 counters, the table then stays below the 80 % at which health warns. */
const duplicateBudget = 3072;
/** The longest step: ms. It exceeds the usual difference between clocks plus the delay of a new counter. */
const longestStepMs = 10_000;
/** A time to live has at least this many steps. */
const stepsInTtl = 10;
/** A step begins this share of its length before a round time, so that clocks around a full minute fall into one step. */
const leadShare = 0.25;

/** The first and the last moment that count as the time of a creation: wall-clock ms. */
export type Step = readonly [first: number, last: number];

/** A ttl with a fraction of a second is usually computed from a deadline. It differs between members, so rounding would gain nothing. */
export function isWholeSeconds(ttlMs = 0): boolean {
  return ttlMs % 1000 === 0;
}

/** @param ttlMs undefined: the counter does not expire */
export function stepAround(wallMs: number, ttlMs: number | undefined): Step {
  const stepMs = Math.min(longestStepMs, Math.ceil((ttlMs ?? Number.POSITIVE_INFINITY) / stepsInTtl));
  const first = wallMs - ((wallMs + Math.floor(stepMs * leadShare)) % stepMs);
  return [first, first + stepMs - 1];
}

/**
 * The instances with exact times that this node may create. Each of them can prove to be a duplicate, so the members share the unused
 * budget equally. A node renews its share after a step, when the new duplicates have arrived.
 */
export class ExactAllowance {
  readonly #table: CounterTable;
  readonly #members: () => number;
  #remaining = 0;
  #renewedAt = Number.NEGATIVE_INFINITY;

  /** @param members number of members that can create counters, this node included */
  constructor(table: CounterTable, members: () => number) {
    this.#table = table;
    this.#members = members;
  }

  /** Whether the next instance may have exact times. If so, it is counted. */
  take(wallMs: number): boolean {
    if (Math.abs(wallMs - this.#renewedAt) >= longestStepMs) {
      this.#renewedAt = wallMs;
      this.#remaining = Math.floor((duplicateBudget - this.#table.countDuplicates(wallMs)) / this.#members());
    }
    return this.#remaining-- > 0;
  }
}
