/** Collects the responses to a key operation of this node and computes the result (Serf's `KeyManager`). */

import { SerfType } from "../model/messages.ts";
import type { KeyOperation, KeyOperationResult, KeyUsage } from "../model/types.ts";
import { type KeyResponse, readKeyResponse } from "./key-messages.ts";
import type { QuerySink } from "./pending-responses.ts";

/** Name of the query for each operation. */
export const keyQueryNames: Readonly<Record<KeyOperation, string>> = {
  install: "_serf_install-key",
  use: "_serf_use-key",
  remove: "_serf_remove-key",
  list: "_serf_list-keys",
};

export class KeyTally implements QuerySink {
  readonly #alive: ReadonlySet<string>;
  readonly #onResult: (result: KeyOperationResult) => void;
  readonly #heard = new Set<string>();
  readonly #messages = new Map<string, string>();
  readonly #keys = new Map<string, number>();
  readonly #primaryKeys = new Map<string, number>();
  readonly #usage = new Map<string, KeyUsage>();
  #errors = 0;

  /** @param alive names of the queried nodes, this one included */
  constructor(alive: ReadonlySet<string>, onResult: (result: KeyOperationResult) => void) {
    this.#alive = alive;
    this.#onResult = onResult;
  }

  onResponse(from: string, payload: Uint8Array): void {
    this.#heard.add(from);
    const response = payload[0] === SerfType.keyResponse ? readKeyResponse(payload) : undefined;
    if (response) this.#count(from, response);
    else {
      this.#errors++;
      const what =
        payload[0] === SerfType.keyResponse
          ? "Failed to decode key query response: it is malformed"
          : `Invalid key query response type: ${payload[0] ?? "none"}`;
      this.#messages.set(from, what);
    }
  }

  onDone(): void {
    const responses = this.#heard.size;
    // A member that has joined during the operation may have answered, too.
    const nodes = Math.max(this.#alive.size, responses);
    const silent = [...this.#alive].filter((name) => !this.#heard.has(name)).sort();
    this.#onResult({
      nodes,
      responses,
      errors: this.#errors,
      messages: sorted(this.#messages),
      keys: sorted(this.#keys),
      primaryKeys: sorted(this.#primaryKeys),
      ...(this.#usage.size > 0 ? { usage: sorted(this.#usage) } : {}),
      silent,
      error: this.#error(nodes, silent.length),
    });
  }

  #count(from: string, { result, message, keys, primaryKey, usage }: KeyResponse): void {
    if (usage) this.#usage.set(from, usage);
    if (!result) this.#errors++;
    if (message !== "" || !result) this.#messages.set(from, message);
    for (const key of new Set(keys ?? [])) this.#keys.set(key, (this.#keys.get(key) ?? 0) + 1);
    if (primaryKey !== "") this.#primaryKeys.set(primaryKey, (this.#primaryKeys.get(primaryKey) ?? 0) + 1);
  }

  /**
   * Counts the nodes that did not answer. Serf counts the responses, so that a response of a node that joined meanwhile can
   * hide a missing one.
   */
  #error(nodes: number, silent: number): string {
    if (this.#errors > 0) return `${this.#errors}/${nodes} nodes reported failure`;
    return silent === 0 ? "" : `${nodes - silent}/${nodes} nodes reported success`;
  }
}

function sorted<V>(map: ReadonlyMap<string, V>): Map<string, V> {
  return new Map([...map].sort(([a], [b]) => (a < b ? -1 : 1)));
}
