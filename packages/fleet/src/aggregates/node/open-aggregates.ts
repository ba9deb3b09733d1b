/** Implements `StateApi.aggregate` and the `Aggregate` objects that it returns. */

import { checkName } from "@hearsay/features/state/node/state-checks";
import { NodeError, optionError, show, throwIfAborted } from "@hearsay/node/api/errors";
import { onAbort, type StopListening } from "@hearsay/node/api/on-abort";
import type { Scope } from "@hearsay/node/api/serf-api";
import { checkScope, isWide } from "@hearsay/node/options/call-checks";
import { callOptions } from "@hearsay/node/options/call-options";
import { checkSetting } from "@hearsay/node/options/option-checks";
import { maxAggregates as maxWideAggregates } from "../../levels/protocol/messages.ts";
import { maxAggregateNameBytes } from "../protocol/aggregate-config.ts";
import type { Aggregate, AggregateOptions, AggregateReading } from "./aggregate-api.ts";
import type { AggregatePort, AggregateTerms } from "./aggregate-calls.ts";
import { safeSource } from "./aggregate-reading.ts";

/** Largest number of aggregates of one node. */
const MAX_AGGREGATES = 256;
const optionNames = ["roundMs", "epochRounds", "least", "greatest", "scope", "signal"];

export class OpenAggregates {
  readonly #port: AggregatePort;
  readonly #open = new Map<string, OpenAggregate>();

  constructor(port: AggregatePort) {
    this.#port = port;
  }

  names(): string[] {
    return [...this.#open.keys()].sort();
  }

  /** @throws NodeError as `StateApi.aggregate` */
  open(name: unknown, source: unknown, options: AggregateOptions | undefined): Aggregate {
    const checked = checkAggregateName(name);
    if (typeof source !== "function") throw optionError("source", source, "must be a function that returns a number");
    const { signal, ...given } = callOptions("aggregate", options, optionNames);
    const terms = checkTerms(given);
    throwIfAborted(signal, "the aggregate");
    this.#port.requireOpen();
    if (this.#open.has(checked))
      throw new NodeError("ALREADY_OPEN", `the aggregate ${show(checked)} is already open on this node`);
    if (this.#open.size >= MAX_AGGREGATES) throw tooMany(`${MAX_AGGREGATES} aggregates`);
    const { scope } = terms;
    const inScope = [...this.#open.values()].filter((one) => one.scope === scope).length;
    if (isWide(scope) && inScope >= maxWideAggregates)
      throw tooMany(`${maxWideAggregates} aggregates with scope "${scope}"`);
    this.#port.openAggregate(checked, safeSource(checked, source as () => unknown), terms);
    const aggregate = new OpenAggregate(checked, scope, this.#port, signal, () => this.#open.delete(checked));
    this.#open.set(checked, aggregate);
    return aggregate;
  }

  /** Called when the node has stopped. */
  end(): void {
    for (const aggregate of [...this.#open.values()]) aggregate.close();
  }
}

class OpenAggregate implements Aggregate {
  readonly name: string;
  readonly scope: Scope;
  readonly #port: AggregatePort;
  readonly #stopAbortListener: StopListening;
  #onClose: (() => void) | undefined;
  /** The last estimate before the aggregate was closed. */
  #last: AggregateReading | undefined;

  constructor(name: string, scope: Scope, port: AggregatePort, signal: AbortSignal | undefined, onClose: () => void) {
    this.name = name;
    this.scope = scope;
    this.#port = port;
    this.#onClose = onClose;
    this.#stopAbortListener = onAbort(signal, () => this.close());
  }

  read(): AggregateReading | undefined {
    return this.#onClose ? this.#port.reading(this.name) : this.#last;
  }

  close(): void {
    const onClose = this.#onClose;
    if (!onClose) return;
    this.#last = this.read();
    this.#onClose = undefined;
    this.#stopAbortListener();
    onClose();
    this.#port.closeAggregate(this.name);
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

export function checkAggregateName(name: unknown): string {
  return checkName("the aggregate name", name, maxAggregateNameBytes);
}

/** @throws NodeError BAD_OPTION */
function checkTerms(options: AggregateOptions): AggregateTerms {
  const { roundMs = 1000, epochRounds = 50, least, greatest, scope } = options;
  return {
    roundMs: Number(checkSetting("roundMs", roundMs, [1, 3_600_000])),
    epochRounds: Number(checkSetting("epochRounds", epochRounds, [10, 1000, true])),
    ...checkBounds(least, greatest),
    scope: checkScope(scope),
  };
}

function checkBounds(
  least: unknown = Number.NEGATIVE_INFINITY,
  greatest: unknown = Number.POSITIVE_INFINITY,
): Pick<AggregateTerms, "least" | "greatest"> {
  for (const [option, value] of Object.entries({ least, greatest }))
    if (typeof value !== "number" || Number.isNaN(value)) throw optionError(option, value, "must be a number");
  const bounds = { least: Number(least), greatest: Number(greatest) };
  if (bounds.least < bounds.greatest) return bounds;
  throw optionError("least", least, `must be less than the option greatest (${show(greatest)})`);
}

const tooMany = (limit: string) =>
  new NodeError("TOO_MANY_AGGREGATES", `this node has reached its limit of ${limit}; close one first`);
