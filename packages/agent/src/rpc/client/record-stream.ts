/**
 * An async iterator over the records of one RPC stream. Buffers records until they are read, and reports the size of the
 * buffer, so that the connection can pause. It can be iterated only once.
 */
import { abortedError, type RpcError } from "./rpc-error.ts";

/** Estimated memory of a buffered record in addition to its bytes. */
const OVERHEAD_BYTES = 64;

export interface RecordStreamOptions {
  readonly signal: AbortSignal | undefined;
  /** Called with the change in buffered bytes. */
  readonly onHeld: (bytes: number) => void;
  /** Called once if the reader stops before the end of the stream. */
  readonly onStop: () => void;
}

export class RecordStream<T> implements AsyncIterableIterator<T> {
  readonly #options: RecordStreamOptions;
  /** The buffer. Records before `#head` have been read: calling `shift` for each would be slow in a long array. */
  #waiting: { readonly record: T; readonly bytes: number }[] = [];
  #head = 0;
  #readers: { readonly resolve: (result: IteratorResult<T>) => void; readonly reject: (error: RpcError) => void }[] =
    [];
  #ended = false;
  #failure: RpcError | undefined;
  readonly #onAbort = () => this.#stop(abortedError(this.#options.signal!));

  constructor(options: RecordStreamOptions) {
    this.#options = options;
    if (options.signal?.aborted) this.#onAbort();
    else options.signal?.addEventListener("abort", this.#onAbort, { once: true });
  }

  /** True when no more records are accepted. */
  get ended(): boolean {
    return this.#ended;
  }

  push(record: T, bytes: number): void {
    if (this.#ended) return;
    const reader = this.#readers.shift();
    if (reader !== undefined) {
      reader.resolve({ done: false, value: record });
      return;
    }
    this.#waiting.push({ record, bytes: bytes + OVERHEAD_BYTES });
    this.#options.onHeld(bytes + OVERHEAD_BYTES);
  }

  /** Ends the stream. Buffered records can still be read; after them the reader gets `failure`, if there is one. */
  end(failure?: RpcError): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#failure = failure;
    this.#options.signal?.removeEventListener("abort", this.#onAbort);
    for (const reader of this.#readers.splice(0)) {
      const error = this.#takeFailure();
      if (error === undefined) reader.resolve({ done: true, value: undefined });
      else reader.reject(error);
    }
  }

  next(): Promise<IteratorResult<T>> {
    const first = this.#waiting[this.#head];
    if (first !== undefined) {
      if (++this.#head * 2 >= this.#waiting.length) this.#dropRead();
      this.#options.onHeld(-first.bytes);
      return Promise.resolve({ done: false, value: first.record });
    }
    const error = this.#takeFailure();
    if (error !== undefined) return Promise.reject(error);
    if (this.#ended) return Promise.resolve({ done: true, value: undefined });
    return new Promise((resolve, reject) => this.#readers.push({ resolve, reject }));
  }

  /** Called when the reader leaves its loop. */
  return(): Promise<IteratorResult<T>> {
    this.#stop(undefined);
    this.#failure = undefined;
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  #stop(failure: RpcError | undefined): void {
    const early = !this.#ended;
    this.end(failure);
    this.#dropRead();
    const held = this.#waiting.splice(0).reduce((sum, { bytes }) => sum + bytes, 0);
    if (held > 0) this.#options.onHeld(-held);
    if (early) this.#options.onStop();
  }

  /** Frees the records that have been read. */
  #dropRead(): void {
    this.#waiting = this.#waiting.slice(this.#head);
    this.#head = 0;
  }

  /** The failure is reported only once. */
  #takeFailure(): RpcError | undefined {
    const failure = this.#failure;
    this.#failure = undefined;
    return failure;
  }
}
