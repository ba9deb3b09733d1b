/** The times of the latest departures from a node's aggregates, for an epoch that the node enters after its start. */

const maxTimes = 64;

export class Departures {
  /** Monotonic ms, ascending. */
  readonly #times: number[] = [];

  /** A member has failed, left or restarted, or has closed an aggregate. */
  add(now: number): void {
    if (this.#times.push(now) > maxTimes) this.#times.shift();
  }

  countSince(at: number): number {
    return this.#times.filter((time) => time > at).length;
  }
}
