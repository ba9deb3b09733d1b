/** Lets a polling loop sleep until its subject may have changed, so that a long wait costs few wake-ups. */

import { onAbort } from "../api/on-abort.ts";
import { pause } from "./pause.ts";
import type { TimeSource } from "./scheduler.ts";

export class ChangeWait {
  #next: AbortController | undefined;

  /** Ends all present waits. */
  notify(): void {
    this.#next?.abort();
    this.#next = undefined;
  }

  /** Resolves at the next change, after `limitMs`, or when the signal fires. */
  async next(time: TimeSource, limitMs: number, signal: AbortSignal): Promise<void> {
    this.#next ??= new AbortController();
    const changed = pause(time, limitMs, this.#next.signal);
    const stopListening = onAbort(signal, () => this.notify());
    await changed;
    stopListening();
  }
}
