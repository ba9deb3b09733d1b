/**
 * Filter for the user events from before the start of this process. An earlier process on the same machine may have run them.
 *
 * Lamport times cannot identify these events: two new processes that meet each other first both have the time 1. So an event's age
 * decides. An event without an exact age is also old if its Lamport time is below the peer's clock in the first push/pull.
 */
import type { EventDate } from "./event-buffer.ts";

export class StartFilter {
  readonly #startedAt: number;
  /** The event clock of the first member whose state this node has merged. */
  #firstClock: number | undefined;
  #openFrom = 0;

  constructor(startedAt: number) {
    this.#startedAt = startedAt;
  }

  /** The lowest Lamport time above all events that are known to be old. */
  get openFrom(): number {
    return Math.max(this.#openFrom, this.#firstClock ?? 0);
  }

  /** To be called before the events of another member's state are merged. */
  onExchange(eventClock: number): void {
    this.#firstClock ??= eventClock;
  }

  /** Judges a newly received event. Returns false if it is from before the start. */
  admit(lTime: number, { sentAt, isExact }: EventDate): boolean {
    const isInFirstHistory = lTime < (this.#firstClock ?? 0);
    const isOld = sentAt < this.#startedAt || (!isExact && isInFirstHistory);
    if (isOld) this.#openFrom = Math.max(this.#openFrom, lTime + 1);
    return !isOld;
  }
}
