/** The queue of one receiver: runs its items in order, within the time budget of each turn. */

import { Fifo } from "@hearsay/core";
import type { Scheduler } from "./scheduler.ts";
import type { TurnBudget } from "./turn-budget.ts";

/** Most bytes that wait. Beyond that, the oldest items run at once. */
export const MAX_BACKLOG_BYTES = 32 * 1024 * 1024;
/** Bytes that each item counts in addition to its size. */
export const ITEM_COST_BYTES = 512;

/** Longest wait for backlogs when the node has stopped: ms. */
const DRAIN_MS = 50;

/** Gives a backlog a limited time to run. Returns undefined if there is none. */
export function drainBacklog({ budget, time }: Scheduler, hasBacklog: () => boolean): Promise<void> | undefined {
  if (!hasBacklog()) return undefined;
  const end = time.now() + DRAIN_MS;
  return budget.waitWhile(() => hasBacklog() && time.now() < end);
}

export interface QueuedDelivery {
  readonly bytes: number;
  /** Must not throw. */
  run(): void;
}

export class ReceiverQueue<Item extends QueuedDelivery = QueuedDelivery> {
  readonly items = new Fifo<Item>();
  bytes = 0;
  readonly #budget: TurnBudget;
  readonly #onProgress: (() => void) | undefined;
  /** Items that have left the queue and still run. The items that they add must wait for them. */
  #running = 0;

  /** @param onProgress called after each turn's share of the waiting items */
  constructor(budget: TurnBudget, onProgress?: () => void) {
    this.#budget = budget;
    this.#onProgress = onProgress;
  }

  add(item: Item): void {
    if (this.#isIdle && this.#budget.admits(this.#resume)) item.run();
    else this.#enqueue(item);
  }

  /** Adds an item that waits only for earlier items, and not for the budget. */
  follow(item: Item): void {
    if (this.#isIdle) item.run();
    else this.#enqueue(item);
  }

  /** Runs the oldest item, regardless of the budget. */
  runNext(): void {
    const item = this.items.shift();
    if (!item) return;
    this.bytes -= item.bytes;
    this.#run(item);
  }

  /** Runs the matching items ahead of the others, regardless of the budget. */
  runMatching(matches: (item: Item) => boolean): void {
    const all = this.takeAll();
    for (const item of all) if (!matches(item)) this.#enqueue(item);
    for (const item of all) if (matches(item)) this.#run(item);
  }

  /** Removes the waiting items without running them. */
  takeAll(): Item[] {
    this.bytes = 0;
    return Array.from({ length: this.items.length }, () => this.items.shift()!);
  }

  get #isIdle(): boolean {
    return this.items.length === 0 && this.#running === 0;
  }

  get #isOverLimit(): boolean {
    return this.bytes + this.items.length * ITEM_COST_BYTES > MAX_BACKLOG_BYTES;
  }

  #run(item: Item): void {
    this.#running++;
    item.run();
    this.#running--;
  }

  #enqueue(item: Item): void {
    this.items.push(item);
    this.bytes += item.bytes;
    while (this.#running === 0 && this.#isOverLimit) this.runNext();
  }

  readonly #resume = (): void => {
    while (this.items.length > 0 && (this.#isOverLimit || this.#budget.admits(this.#resume))) this.runNext();
    this.#onProgress?.();
  };
}
