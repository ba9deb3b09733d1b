/**
 * Collects the changes of the shared data of several zones that the worker has not sent to the main thread yet: see `StateMirror`. There
 * are no keys of single members, and no aggregates.
 */

import type { WideCalls } from "../../levels/node/wide-calls.ts";
import { StateMirror, type StateSource } from "./state-mirror.ts";
import type { RawSharedChange, SharedListener } from "./state-port.ts";
import type { StateBatch } from "./state-protocol.ts";

export class WideMirror implements SharedListener {
  readonly #mirror: StateMirror;
  #source: StateSource | undefined;
  #wide: WideCalls | undefined;
  #isAttached = false;

  /** @param onUpdates called when there are changes to send */
  constructor(onUpdates: () => void) {
    this.#mirror = new StateMirror(onUpdates);
  }

  /** To be called after the start of the node. Undefined: it has no data of this scope. */
  connect(wide: WideCalls | undefined): void {
    if (!wide) return;
    this.#wide = wide;
    this.#source = {
      members: () => [],
      calls: {
        get: () => undefined,
        entries: () => [],
        owners: () => [],
        getShared: (key) => wide.getShared(key),
        sharedEntries: () => wide.sharedEntries(),
        phi: () => undefined,
        reading: () => undefined,
      },
    };
  }

  sharedChanged(change: RawSharedChange): void {
    this.#mirror.sharedChanged(change);
  }

  lost(): void {
    this.#mirror.lost();
  }

  drained(now: number): void {
    this.#attach();
    if (this.#source) this.#mirror.drained(now, this.#source);
  }

  get empty(): boolean {
    this.#attach();
    return this.#source === undefined || this.#mirror.empty;
  }

  /** Returns all changes since the last call. Undefined: there are none. */
  take(): StateBatch | undefined {
    return this.#source && !this.empty ? this.#mirror.take(this.#source) : undefined;
  }

  /** The counters exist after their first use. */
  #attach(): void {
    if (this.#isAttached || !this.#wide?.table) return;
    this.#isAttached = true;
    this.#mirror.attach(this.#wide.table);
  }
}
