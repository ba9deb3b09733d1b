/** Warns a program that misses a shared key before the pool's keys have arrived, and then writes a default over the pool's value. */

import type { Scope } from "@hearsay/node/api/serf-api";
import { warnOnce } from "@hearsay/node/log/process-warning";
import type { ApiHost } from "@hearsay/node/port/feature";

/** Largest number of missed keys that are remembered. */
const MAX_MISSES = 1024;

export class EarlyDefaults {
  readonly #host: ApiHost;
  readonly #scope: Scope;
  /** The keys whose latest read has missed. Undefined after the scope's only warning. */
  #missed: Set<string> | undefined = new Set();

  constructor(host: ApiHost, scope: Scope) {
    this.#host = host;
    this.#scope = scope;
  }

  onRead(key: string, isFound: boolean): void {
    if (isFound) this.#missed?.delete(key);
    else if (this.#missed && this.#missed.size < MAX_MISSES && this.#host.node.isSyncing) this.#missed.add(key);
  }

  onWrite(key: string): void {
    const { node, logger } = this.#host;
    if (!this.#missed?.has(key) || !node.isSyncing) return;
    this.#missed = undefined;
    const ofScope = this.#scope === "zone" ? "" : ` in scope "${this.#scope}"`;
    const text = `the shared key ${JSON.stringify(key)}${ofScope} was read and then written before the initial sync finished, overwriting any existing value in the pool; await node.ready() first`;
    if (logger) logger.warn({ key }, text);
    else warnOnce("HEARSAY_DATA", text);
  }
}
