/**
 * A queue of operations for one owner. The operations of a turn of the event loop share a request. A quick lane gives up on a silent
 * owner after `READ_MS`, and a waiting lane at the operations' deadline. All times are ms.
 */

import type { NodeError } from "@hearsay/node/api/errors";
import { Alarm } from "@hearsay/node/time/alarm";
import type { Scheduler } from "@hearsay/node/time/scheduler";
import {
  BATCH_BYTES,
  BATCH_ITEMS,
  isDeparture,
  type Operation,
  type Result,
  type Send,
  valueOfItem,
} from "./messages.ts";

/** Time after which a read misses. Lower values spare callers the wait for a silent owner, at the cost of misses at a slow one. */
export const READ_MS = 500;
/** Longest time for which reads then miss at once. It is the time limit of the request that tests whether the owner answers again. */
const PROBE_MS = 5000;
/** Most open requests. The rest of a burst waits here, where the time limit of a read does not run. */
const WINDOW = 4;

interface Waiting {
  readonly operation: Operation;
  readonly deadline: number;
  resolve(result: Result): void;
}

export class Lane {
  readonly #scheduler: Scheduler;
  readonly #send: Send;
  readonly #owner: string;
  readonly #isQuick: boolean;
  #queue: Waiting[] = [];
  /** Set for the earliest deadline in the queue of a waiting lane, because the open requests can have later deadlines. */
  readonly #expiry: Alarm;
  #expiresAt = 0;
  #open = 0;
  #isSilent = false;

  constructor(scheduler: Scheduler, send: Send, owner: string, isQuick: boolean) {
    this.#scheduler = scheduler;
    this.#send = send;
    this.#owner = owner;
    this.#isQuick = isQuick;
    this.#expiry = new Alarm(scheduler.time);
  }

  /** Never rejects. */
  ask(operation: Operation, deadline: number): Result | Promise<Result> {
    if (this.#isSilent) return { outcome: "silent" };
    if (!this.#isQuick) this.#expireBy(deadline);
    return new Promise((resolve) => {
      if (this.#queue.push({ operation, deadline, resolve }) === 1) this.#scheduler.addBatch(this.#flush);
    });
  }

  /** Ends the operations that were not sent. */
  abandon(result: Result): void {
    for (const { resolve } of this.#queue.splice(0)) resolve(result);
    this.#expiry.clear();
  }

  #now(): number {
    return this.#scheduler.time.now();
  }

  #expireBy(deadline: number): void {
    if (this.#expiry.isSet && this.#expiresAt <= deadline) return;
    this.#expiresAt = deadline;
    this.#expiry.set(Math.ceil(deadline - this.#now()), this.#endOverdue);
  }

  readonly #endOverdue = (): void => {
    const now = this.#now();
    const waiting = this.#queue;
    this.#queue = waiting.filter(({ deadline }) => deadline > now);
    for (const { deadline, resolve } of waiting) {
      if (deadline > now) this.#expireBy(deadline);
      else resolve({ outcome: "silent" });
    }
  };

  readonly #flush = (): void => {
    while (this.#queue.length > 0 && this.#open < WINDOW) {
      let count = 0;
      for (let bytes = 0; count < Math.min(this.#queue.length, BATCH_ITEMS) && bytes < BATCH_BYTES; count++) {
        const { operation } = this.#queue[count]!;
        bytes += operation.key.length + (valueOfItem(operation)?.length ?? 0);
      }
      void this.#request(this.#queue.splice(0, count));
    }
    if (this.#queue.length === 0) this.#expiry.clear();
  };

  async #request(batch: readonly Waiting[]): Promise<void> {
    const timeoutMs = this.#isQuick ? READ_MS : Math.min(...batch.map((one) => one.deadline)) - this.#now();
    this.#open++;
    try {
      const operations = batch.map((one) => one.operation);
      const { results } = await this.#send(this.#owner, { kind: "run", operations }, Math.max(1, timeoutMs));
      for (const [i, result] of results.entries()) batch[i]?.resolve(result);
      if (results.length < batch.length) this.#queue.unshift(...batch.slice(results.length));
    } catch (error) {
      this.#queue.unshift(...batch);
      this.abandon({ outcome: isDeparture(error) ? "again" : "silent" });
      if (this.#isQuick && (error as NodeError).code === "TIMED_OUT") void this.#probe();
    }
    this.#open--;
    this.#flush();
  }

  /** An owner that resumes answers no withdrawn request, but an open one at once. */
  async #probe(): Promise<void> {
    if (this.#isSilent) return;
    this.#isSilent = true;
    await this.#send(this.#owner, { kind: "run", operations: [] }, PROBE_MS).catch(() => {});
    this.#isSilent = false;
  }
}
