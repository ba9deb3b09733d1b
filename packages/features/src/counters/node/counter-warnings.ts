/** Reports the troubles of one scope's counters that no call can report: discarded additions, crowding deletions and split totals. */

import type { Host } from "@hearsay/node/port/feature";
import type { StateExtensionEvent } from "../../state/protocol/extension.ts";
import { counterOfDeletionKey } from "../protocol/endings/counter-deletions.ts";
import { Counters, type SplitTotalsEvent } from "../protocol/extension.ts";

export type CounterEvent = StateExtensionEvent | SplitTotalsEvent;

export class CounterWarnings {
  readonly #host: Host;
  /** The node's start: wall-clock ms. */
  readonly #startedAt: number;
  #hasWarnedOfDiscard = false;

  constructor(host: Host) {
    this.#host = host;
    this.#startedAt = host.platform.scheduler.time.wallNow();
  }

  onEvent(event: CounterEvent): void {
    if (event.type === "split-totals") this.#reportSplitTotal();
    if (event.type !== "shared-change" || event.after === null) return;
    const counter = counterOfDeletionKey(event.key);
    const counters = counter === undefined ? undefined : this.#host.scope.find(Counters);
    if (counter === undefined || counters === undefined) return;
    if (!event.isLocal) this.#warnOfDiscard(counters, counter);
    if (counters.deletions.areCrowded) this.#reportCrowding(counters);
  }

  /** A deletion after the start also voids additions, but the program has asked for that. */
  #warnOfDiscard(counters: Counters, counter: string): void {
    if (this.#hasWarnedOfDiscard || counters.instances.deletedAt(counter) >= this.#startedAt) return;
    if (!counters.hasDeletedAdditions(counter)) return;
    this.#hasWarnedOfDiscard = true;
    const text = `additions to counter ${JSON.stringify(counter)}${this.#inScope} were discarded: the counter was deleted before this node started, and the node added to it before it had the pool's keys; await node.ready() first, or use a new name instead of deleting a counter`;
    this.#host.scope.logger?.warn({ counter }, text);
    this.#host.warn("HEARSAY_DATA", text, "discarded additions");
  }

  #reportCrowding({ deletions }: Counters): void {
    this.#host.troubles.report({
      code: "near-limit",
      message: `records of deleted counters are crowding the shared map${this.#inScope}, so new records last less than seven days, and a member that is away for longer brings its counters back; give counters a ttl instead of deleting them, or raise state.maxSharedKeys on all members`,
      lasts: () => deletions.areCrowded,
    });
  }

  #reportSplitTotal(): void {
    const counters = this.#host.scope.find(Counters)!;
    const [split] = counters.splitTotals;
    if (split === undefined) return;
    const writer = JSON.stringify(split.writer);
    this.#host.troubles.report({
      code: "data-refused",
      cause: "split total",
      message: `the total of counter ${JSON.stringify(split.counter)} differs between members: this node has refused unsigned counts of ${writer} for a minute; start ${writer} again with its state file, or stop it and call forceLeave(${writer}, { prune: true }) on each member, which accepts those counts`,
      lasts: () => counters.splitTotals.length > 0,
    });
  }

  get #inScope(): string {
    const { kind } = this.#host.scope;
    return kind === "zone" ? "" : ` in scope "${kind}"`;
  }
}
