/** The rows of a story's result. Each row counts something unwanted, so a lower number is better, and an absent row is 0. */

export type Call =
  | "shared.set"
  | "shared.delete"
  | "counter.add"
  | "cache.fetch"
  | "cache.delete"
  | "ring.request"
  | "publish"
  | "limiter hit"
  | "start"
  | "leave";

/** The price of a fault. A story states a bound for each of these rows that it expects. */
export type Harm =
  | `rejected ${Call}`
  /** The longest call: seconds, in tenths. */
  | `wait for ${Call}`
  /** Loads of pages that the cache already had. */
  | "lost hits"
  /** The time in which any server reported this health reason: seconds. */
  | `reason ${string}`
  /** The logged warnings and errors with this `condition` or `event` (docs/reference/warnings.md), or `other`. */
  | `warning ${string}`
  /** The times that a server has seen a serving peer declared failed. */
  | "false verdicts"
  /** The difference between the clients' hits and the limiter's counts. */
  | "miscounted hits"
  | "skipped ticks"
  | "repeated ticks";

/** A broken promise. No story can allow one. */
export type Breach =
  | "lost keys"
  | "revived keys"
  | "wrong totals"
  | "stale reads"
  | "missing messages"
  | "repeated messages"
  | "reported losses"
  | "seconds blocked by the disk"
  | "wrong lists at the end"
  | "open calls at the end"
  | "misses at the end"
  | "stopped job at the end"
  | `reason ${string} at the end`;

export type Row = Harm | Breach;
export type Result = Partial<Record<Row, number>>;

/** Collects the result of one run. */
export class Meter {
  readonly result: Result = {};
  readonly #trace: ((text: string) => void) | undefined;

  /** @param trace receives a line for each change of a row */
  constructor(trace?: (text: string) => void) {
    this.#trace = trace;
  }

  add(row: Row, detail: string, amount = 1): void {
    if (amount === 0) return;
    this.result[row] = (this.result[row] ?? 0) + amount;
    this.#trace?.(`${row}: ${detail}`);
  }

  waited(call: Call, ms: number, detail: string): void {
    const row = `wait for ${call}` as const;
    const seconds = Math.round(ms / 100) / 10;
    if (seconds <= (this.result[row] ?? 0)) return;
    this.result[row] = seconds;
    this.#trace?.(`${row}: ${seconds} s on ${detail}`);
  }
}
