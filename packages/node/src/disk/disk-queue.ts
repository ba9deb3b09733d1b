/**
 * Runs work on the disk one step at a time. A system call that waits for a stalled disk occupies a thread of libuv's pool, which has four
 * by default and also serves the program. The steps of one queue occupy one thread.
 */
export class DiskQueue {
  #last: Promise<unknown> = Promise.resolve();

  /** A step must not wait for a later step of the same queue. */
  run<T>(step: () => Promise<T>): Promise<T> {
    const result = this.#last.then(step);
    this.#last = result.catch(() => {});
    return result;
  }
}
