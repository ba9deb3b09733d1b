/**
 * Implements `QueryCall`: buffers the acknowledgements and answers of a query until the program reads them. The protocol
 * machine sends the query. The code that runs the machine, in this thread or the worker, passes in the records, and is informed
 * when no more are needed.
 *
 *     created ── begin ──> started ── record, record … ──> done | failed
 */

import { abortedError, badOption } from "../api/errors.ts";
import { onAbort, type StopListening } from "../api/on-abort.ts";
import type { QueryAnswer, QueryCall, QueryRecord } from "../api/serf-api.ts";
import { AsyncQueue } from "../events/async-queue.ts";

export interface QueryStart {
  readonly lTime: number;
  readonly id: number;
  readonly deadline: Date;
}

export class RunningQuery implements QueryCall {
  readonly started: Promise<QueryStart>;
  readonly #acks = new Set<string>();
  readonly #stopAbortListener: StopListening;
  /** Called once, when the query has ended and no more records are accepted. */
  readonly #onEnd: () => void;
  #begin!: (start: QueryStart) => void;
  #refuse!: (error: Error) => void;
  /**
   * Records that were not read yet. Bounded, because the machine passes on one acknowledgement and one answer of each member.
   */
  readonly #records = new AsyncQueue<QueryRecord>((record) => record);
  #read = false;
  #answersOnly = false;
  /** Each read after the last record rejects with this error. */
  #error: Error | undefined;

  constructor(signal: AbortSignal | undefined, onEnd: () => void) {
    this.#onEnd = onEnd;
    this.started = new Promise((resolve, reject) => {
      this.#begin = resolve;
      this.#refuse = reject;
    });
    // Avoids an unhandled rejection if the program does not use `started`. Iterating rejects with the same error.
    this.started.catch(() => {});
    const abort = () => {
      this.#records.clear();
      this.fail(abortedError(signal!, "the query"));
    };
    this.#stopAbortListener = onAbort(signal, abort);
    if (signal?.aborted) abort();
  }

  get acks(): ReadonlySet<string> {
    return this.#acks;
  }

  /** Whether the query has ended and accepts no more records. */
  get ended(): boolean {
    return this.#records.ended;
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<QueryAnswer, undefined> {
    const reader = this.#reader((record) =>
      record.type === "response" ? { from: record.from, payload: record.payload } : undefined,
    );
    this.#answersOnly = true;
    return reader;
  }

  records(): AsyncIterableIterator<QueryRecord, undefined> {
    return this.#reader((record) => record);
  }

  close(): void {
    // Records that have arrived can still be read.
    this.#finish(undefined);
  }

  [Symbol.dispose](): void {
    this.close();
  }

  // Called by the code that runs the protocol machine

  /** The query was sent. */
  begin(start: QueryStart): void {
    this.#begin(start);
  }

  push(record: QueryRecord): void {
    if (this.ended) return;
    if (record.type === "ack") {
      this.#acks.add(record.from);
      if (this.#answersOnly) return;
    }
    this.#records.push(record);
  }

  /** The query could not be sent, or the node has stopped. Records that have arrived can still be read. */
  fail(error: Error): void {
    this.#refuse(error);
    this.#finish(error);
  }

  #finish(error: Error | undefined): void {
    if (this.ended) return;
    this.#error = error;
    this.#stopAbortListener();
    this.#records.end();
    this.#onEnd();
  }

  /** Not a generator, because `return` of a generator would wait for the next record. */
  #reader<T>(pick: (record: QueryRecord) => T | undefined): AsyncIterableIterator<T, undefined> {
    if (this.#read) {
      throw badOption("query", "results can be iterated only once, through either answers or records()");
    }
    this.#read = true;
    const reader: AsyncIterableIterator<T, undefined> = {
      next: async () => {
        for (;;) {
          const result = await this.#records.next();
          if (result.done && this.#error) throw this.#error;
          if (result.done) return { done: true, value: undefined };
          const value = pick(result.value);
          if (value !== undefined) return { done: false, value };
        }
      },
      return: async () => {
        this.#records.clear();
        this.close();
        return { done: true, value: undefined };
      },
      [Symbol.asyncIterator]: () => reader,
    };
    return reader;
  }
}
