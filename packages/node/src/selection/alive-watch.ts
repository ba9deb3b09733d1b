/** The stream of `watchAlive`. It buffers nothing: each read waits until the list of live members differs from the last one read. */

import type { Member } from "../api/api.ts";
import { onAbort } from "../api/on-abort.ts";
import type { ChangeLog } from "../members/change-log.ts";

export class AliveWatch implements AsyncIterableIterator<Member[]> {
  readonly #read: () => Member[];
  readonly #changes: Pick<ChangeLog, "onNext">;
  readonly #returned = new AbortController();
  readonly #signals: readonly (AbortSignal | undefined)[];
  #last: readonly Member[] | undefined;

  /** @param signals each ends the stream */
  constructor(read: () => Member[], changes: Pick<ChangeLog, "onNext">, signals: readonly (AbortSignal | undefined)[]) {
    this.#read = read;
    this.#changes = changes;
    this.#signals = [...signals, this.#returned.signal];
  }

  async next(): Promise<IteratorResult<Member[]>> {
    while (!this.#signals.some((signal) => signal?.aborted)) {
      const members = this.#read();
      if (!this.#last || !areSame(this.#last, members)) {
        this.#last = members;
        return { done: false, value: members.slice() };
      }
      await this.#nextChange();
    }
    return { done: true, value: undefined };
  }

  /** Called when the reader leaves its loop (`break`). */
  async return(): Promise<IteratorResult<Member[]>> {
    this.#returned.abort();
    return { done: true, value: undefined };
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  /** Resolves when any member has changed, or the stream has ended. */
  #nextChange(): Promise<void> {
    return new Promise((resolve) => {
      const wake = () => {
        for (const stopListening of listening) stopListening();
        resolve();
      };
      const listening = [this.#changes.onNext(wake), ...this.#signals.map((signal) => onAbort(signal, wake))];
    });
  }
}

function areSame(before: readonly Member[], after: readonly Member[]): boolean {
  return before.length === after.length && before.every((member, i) => isSame(member, after[i]!));
}

function isSame(a: Member, b: Member): boolean {
  return a === b || (a.name === b.name && a.address === b.address && a.port === b.port && haveSameTags(a, b));
}

function haveSameTags({ tags: a }: Member, { tags: b }: Member): boolean {
  const keys = Object.keys(a);
  return keys.length === Object.keys(b).length && keys.every((key) => a[key] === b[key]);
}
