/** Implements `StateApi.aggregate` and the `Aggregate` objects that it returns. */

import { callOptions } from "@hearsay/node/call-options";
import { abortedError, NodeError, optionError, show } from "@hearsay/node/errors";
import type { Scope } from "@hearsay/node/serf-api";
import { isWide } from "../../levels/node/scope.ts";
import { maxAggregates as maxWideAggregates } from "../../levels/protocol/messages.ts";
import { checkAggregateName, checkTerms } from "../../state/node/state-checks.ts";
import type { StatePort } from "../../state/node/state-port.ts";
import type { Aggregate, AggregateOptions, AggregateReading } from "./aggregate-api.ts";
import { safeSource } from "./aggregate-reading.ts";

/** Largest number of aggregates of one node. */
const MAX_AGGREGATES = 256;

export class OpenAggregates {
  readonly #port: StatePort;
  readonly #open = new Map<string, OpenAggregate>();

  constructor(port: StatePort) {
    this.#port = port;
  }

  names(): string[] {
    return [...this.#open.keys()].sort();
  }

  /** @throws NodeError as `StateApi.aggregate` */
  open(name: unknown, source: unknown, options: AggregateOptions | undefined): Aggregate {
    const checked = checkAggregateName(name);
    if (typeof source !== "function") throw optionError("source", source, "is no function that gives a number");
    const { signal, ...given } = callOptions("aggregate", options, [
      "roundMs",
      "epochRounds",
      "least",
      "greatest",
      "scope",
      "signal",
    ]);
    const terms = checkTerms(given);
    if (signal?.aborted) throw abortedError(signal, "the aggregate");
    this.#port.requireOpen();
    if (this.#open.has(checked))
      throw new NodeError("ALREADY_OPEN", `this node takes part in the aggregate ${show(checked)} already`);
    if (this.#open.size >= MAX_AGGREGATES)
      throw new NodeError(
        "TOO_MANY_AGGREGATES",
        `this node takes part in ${MAX_AGGREGATES} aggregates; close one first`,
      );
    const { scope = "zone" } = terms;
    const inScope = [...this.#open.values()].filter((one) => one.scope === scope).length;
    if (isWide(scope) && inScope >= maxWideAggregates)
      throw new NodeError(
        "TOO_MANY_AGGREGATES",
        `this node takes part in ${maxWideAggregates} aggregates with the scope ${scope}, and its zone reports no more; close one first`,
      );
    this.#port.openAggregate(checked, safeSource(source as () => unknown), terms);
    const aggregate = new OpenAggregate(checked, scope, this.#port, signal, () => this.#close(checked));
    this.#open.set(checked, aggregate);
    return aggregate;
  }

  /** Called when the node has stopped. */
  end(): void {
    for (const aggregate of [...this.#open.values()]) aggregate.close();
  }

  #close(name: string): void {
    this.#open.delete(name);
    this.#port.closeAggregate(name);
  }
}

class OpenAggregate implements Aggregate {
  readonly name: string;
  readonly scope: Scope;
  readonly #port: StatePort;
  readonly #signal: AbortSignal | undefined;
  #onClose: (() => void) | undefined;
  /** The last estimate before the aggregate was closed. */
  #last: AggregateReading | undefined;

  constructor(name: string, scope: Scope, port: StatePort, signal: AbortSignal | undefined, onClose: () => void) {
    this.name = name;
    this.scope = scope;
    this.#port = port;
    this.#signal = signal;
    this.#onClose = onClose;
    signal?.addEventListener("abort", this.#abort, { once: true });
  }

  read(): AggregateReading | undefined {
    return this.#onClose ? this.#port.reading(this.name) : this.#last;
  }

  close(): void {
    const onClose = this.#onClose;
    if (!onClose) return;
    this.#last = this.read();
    this.#onClose = undefined;
    this.#signal?.removeEventListener("abort", this.#abort);
    onClose();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  readonly #abort = (): void => this.close();
}
