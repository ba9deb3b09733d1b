/**
 * Runs the key operations of a node one after another, because the protocol machine accepts one at a time. A waiting call can
 * be aborted; an operation that has begun continues.
 */

import { abortedError, throwIfAborted } from "../api/errors.ts";
import { onAbort } from "../api/on-abort.ts";

export class KeyQueue {
  /** A waiting operation begins when its function is called, or is rejected with the given error. */
  readonly #waiting = new Set<(error?: Error) => void>();
  #busy = false;

  /**
   * Runs `operation` after all earlier ones. Settles as `operation` does, or rejects with ABORTED if the signal fires before it
   * begins. The next operation begins when this one has ended, even if its caller no longer waits for it.
   */
  async run<T>(operation: () => Promise<T>, signal: AbortSignal | undefined, what: string): Promise<T> {
    throwIfAborted(signal, what);
    await this.#turn(signal, what);
    const running = (async () => operation())();
    running.then(this.#next, this.#next);
    return running;
  }

  /** Rejects all operations that have not begun. */
  close(error: Error): void {
    for (const settle of this.#waiting) settle(error);
  }

  #turn(signal: AbortSignal | undefined, what: string): Promise<void> {
    if (!this.#busy) {
      this.#busy = true;
      return Promise.resolve();
    }
    return new Promise((resolve, reject) => {
      const stopListening = onAbort(signal, () => settle(abortedError(signal!, what)));
      const settle = (error?: Error) => {
        this.#waiting.delete(settle);
        stopListening();
        if (error) reject(error);
        else resolve();
      };
      this.#waiting.add(settle);
    });
  }

  readonly #next = (): void => {
    const [settle] = this.#waiting;
    if (settle) settle();
    else this.#busy = false;
  };
}
