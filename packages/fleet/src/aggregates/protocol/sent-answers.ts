/** The answers that a member has sent during an epoch, one for each requester, in case that a request is repeated. */
import { setNewest } from "@hearsay/core";

const maxAnswers = 1_024;
/** Answers share buffers of this size: one of its own would take twice the memory. */
const bufferBytes = 2_048;

interface SentAnswer {
  readonly exchange: number;
  readonly bytes: Uint8Array;
}

export class SentAnswers {
  readonly #latest = new Map<string, SentAnswer>();
  #buffer = new Uint8Array(0);
  #used = 0;

  find(requester: string): SentAnswer | undefined {
    return this.#latest.get(requester);
  }

  /** Copies the answer. Returns false if the oldest one was forgotten for it. */
  add(requester: string, exchange: number, bytes: Uint8Array): boolean {
    const hasRoom = this.#latest.has(requester) || this.#latest.size < maxAnswers;
    setNewest(this.#latest, requester, { exchange, bytes: this.#copy(bytes) }, maxAnswers);
    return hasRoom;
  }

  clear(): void {
    this.#latest.clear();
    this.#buffer = new Uint8Array(0);
    this.#used = 0;
  }

  #copy(bytes: Uint8Array): Uint8Array {
    if (this.#used + bytes.length > this.#buffer.length) {
      this.#buffer = new Uint8Array(Math.max(bufferBytes, bytes.length));
      this.#used = 0;
    }
    const copy = this.#buffer.subarray(this.#used, (this.#used += bytes.length));
    copy.set(bytes);
    return copy;
  }
}
