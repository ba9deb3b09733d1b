/** Bounded queue of events for the driver. When it is full, the oldest event is dropped, and the next read reports the loss. */
import { Fifo } from "@hearsay/core";
import type { StateEvent } from "./types.ts";

export class EventQueue {
  readonly #limit: number;
  readonly #events = new Fifo<StateEvent>();
  #lost = 0;

  constructor(limit: number) {
    this.#limit = limit;
  }

  push(event: StateEvent): void {
    if (this.#events.length >= this.#limit) {
      this.#events.shift();
      this.#lost++;
    }
    this.#events.push(event);
  }

  shift(): StateEvent | undefined {
    if (this.#lost === 0) return this.#events.shift();
    const lost = this.#lost;
    this.#lost = 0;
    return { type: "state-overflow", lost };
  }
}
