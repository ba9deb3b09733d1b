/**
 * An async iterator over the records of one RPC stream. Buffers records until they are read, and reports the size of the
 * buffer, so that the connection can pause. It can be iterated only once.
 */

import { onAbort, type StopListening } from "@hearsay/node/api/on-abort";
import { AsyncQueue } from "@hearsay/node/events/async-queue";
import { abortedError, type RpcError } from "./rpc-error.ts";

/** Estimated memory of a buffered record in addition to its bytes. */
const OVERHEAD_BYTES = 64;

interface RecordStreamOptions {
  readonly signal: AbortSignal | undefined;
  /** Called with the change in buffered bytes. */
  readonly onHeld: (bytes: number) => void;
  /** Called once if the reader stops before the end of the stream. */
  readonly onStop: () => void;
}

export class RecordStream<T> implements AsyncIterableIterator<T> {
  readonly #options: RecordStreamOptions;
  readonly #queue = new AsyncQueue<T>((record) => record);
  readonly #stopAbortListener: StopListening;
  /** The sum of the changes that `onHeld` has got. */
  #reportedBytes = 0;

  constructor(options: RecordStreamOptions) {
    const { signal } = options;
    this.#options = options;
    const abort = () => this.#stop(abortedError(signal!));
    this.#stopAbortListener = onAbort(signal, abort);
    if (signal?.aborted) abort();
  }

  /** True when no more records are accepted. */
  get ended(): boolean {
    return this.#queue.ended;
  }

  push(record: T, bytes: number): void {
    this.#queue.push(record, bytes + OVERHEAD_BYTES);
    this.#reportHeld();
  }

  /** Ends the stream. Buffered records can still be read; after them the reader gets `failure` once, if there is one. */
  end(failure?: RpcError): void {
    this.#stopAbortListener();
    this.#queue.end(failure);
  }

  next(): Promise<IteratorResult<T>> {
    const result = this.#queue.next();
    this.#reportHeld();
    return result;
  }

  /** Called when the reader leaves its loop. */
  return(): Promise<IteratorResult<T>> {
    this.#stop(undefined);
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  /** Ends the stream from the reader's side, and drops the buffered records. */
  #stop(failure: RpcError | undefined): void {
    const isEarly = !this.ended;
    this.#queue.clear();
    this.end(failure);
    this.#reportHeld();
    if (isEarly) this.#options.onStop();
  }

  #reportHeld(): void {
    const change = this.#queue.bytes - this.#reportedBytes;
    this.#reportedBytes = this.#queue.bytes;
    if (change !== 0) this.#options.onHeld(change);
  }
}
