/**
 * Holds events back while a node starts, because its user cannot add listeners before `createNode` resolves. When a node
 * returns to a pool, the missed user events arrive at once. They are held until the next turn of the event loop after the
 * start.
 */

import { EVENT_BUFFER } from "./event-stream.ts";

export class HeldEvents {
  #held: (() => void)[] | undefined = [];
  #dropped = false;
  #lost = 0;

  /** Whether events are still held back. They may never be delivered. */
  get holding(): boolean {
    return this.#held !== undefined;
  }

  /** Number of events dropped because too many arrived. */
  get lost(): number {
    return this.#lost;
  }

  /** Calls `act` now, or after the events that are held back. If there are too many, the oldest is dropped. */
  notify(act: () => void): void {
    if (!this.#held) {
      act();
      return;
    }
    this.#held.push(act);
    if (this.#held.length <= EVENT_BUFFER) return;
    this.#held.shift();
    this.#lost++;
  }

  /**
   * Delivers the held events, and all later ones at once.
   * @param then called when all held events were delivered and none of them was cancelled by `drop`
   */
  release(then?: () => void): void {
    if (this.#dropped) return;
    // Events that a listener causes come after those that are held back.
    for (let act = this.#held?.shift(); act; act = this.#held?.shift()) act();
    this.#held = undefined;
    if (!this.#dropped) then?.();
  }

  /** Discards the events that are held back. */
  drop(): void {
    this.#dropped = true;
    this.#held?.splice(0);
  }
}
