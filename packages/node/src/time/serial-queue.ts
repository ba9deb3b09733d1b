/**
 * Runs asynchronous steps one at a time, in the order of the calls. The steps of one queue occupy at most one thread of libuv's pool,
 * also on a stalled disk. That pool has four threads by default, and also serves the program.
 */
export class SerialQueue {
  #last: Promise<unknown> = Promise.resolve();

  /** A step must not wait for a later step of the same queue. */
  run<T>(step: () => Promise<T>): Promise<T> {
    const result = this.#last.then(step);
    this.#last = result.catch(() => {});
    return result;
  }
}
