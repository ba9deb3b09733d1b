/**
 * The keys that have arrived before `createNode` resolved. Listeners and watches that begin in the program's first turn get them as
 * changes, so that they see every key of the pool.
 */

import type { ApiHost } from "@hearsay/node/port/feature";

interface Change {
  readonly member?: string;
  readonly key: string;
}

const idOf = ({ member, key }: Change) => JSON.stringify([member, key]);

export class FetchedKeys<Raw extends Change> {
  readonly #host: Pick<ApiHost, "isFirstTurn">;
  readonly #present: (prefix: string) => Raw[];
  /** The keys that have changed during the first turn. The program has written them, or has got their events. */
  readonly #changed = new Set<string>();

  /** @param present the existing keys as changes */
  constructor(host: Pick<ApiHost, "isFirstTurn">, present: (prefix: string) => Raw[]) {
    this.#host = host;
    this.#present = present;
  }

  onChange(change: Raw): void {
    if (this.#host.isFirstTurn()) this.#changed.add(idOf(change));
  }

  /** Empty after the first turn. */
  changes(prefix: string): Raw[] {
    if (!this.#host.isFirstTurn()) return [];
    return this.#present(prefix).filter((change) => !this.#changed.has(idOf(change)));
  }

  endTurn(): void {
    this.#changed.clear();
  }
}
