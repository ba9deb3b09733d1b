/** The queue of one receiver: runs its items in order, within the time budget of each turn. It drops no item. */

import { Fifo } from "@hearsay/core";
import type { TurnBudget } from "./turn-budget.ts";

/** Most bytes that wait. Beyond that, the oldest items run at once. */
export const MAX_BACKLOG_BYTES = 32 * 1024 * 1024;
/** Bytes that each item counts in addition to its size. */
export const ITEM_COST_BYTES = 512;

export interface BacklogItem {
  readonly bytes: number;
  /** Must not throw. */
  run(): void;
}

export class Backlog<Item extends BacklogItem = BacklogItem> {
  readonly items = new Fifo<Item>();
  bytes = 0;
  readonly #budget: TurnBudget;
  readonly #onProgress: (() => void) | undefined;

  /** @param onProgress called after each turn's share of the waiting items */
  constructor(budget: TurnBudget, onProgress?: () => void) {
    this.#budget = budget;
    this.#onProgress = onProgress;
  }

  add(item: Item): void {
    if (this.items.length === 0 && this.#budget.admits(this.#resume)) item.run();
    else this.#enqueue(item);
  }

  /** Adds an item that waits only for earlier items, and not for the budget. */
  follow(item: Item): void {
    if (this.items.length === 0) item.run();
    else this.#enqueue(item);
  }

  runWhile(condition: () => boolean): void {
    while (this.items.length > 0 && condition()) {
      const item = this.items.shift()!;
      this.bytes -= item.bytes;
      item.run();
    }
  }

  #enqueue(item: Item): void {
    this.items.push(item);
    this.bytes += item.bytes;
    this.runWhile(() => this.bytes + this.items.length * ITEM_COST_BYTES > MAX_BACKLOG_BYTES);
  }

  readonly #resume = (): void => {
    this.runWhile(() => this.#budget.admits(this.#resume));
    this.#onProgress?.();
  };
}
