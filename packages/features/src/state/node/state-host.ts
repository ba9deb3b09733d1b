/** Carries out the main thread's calls to replicated state in the worker. */

import type { StateCalls } from "./state-calls.ts";
import type { StateMirror } from "./state-mirror.ts";
import type { AggregateTerms } from "./state-port.ts";
import type { StateCallArgs } from "./state-protocol.ts";

/** The latest values of the sources in the main thread, by aggregate. */
export type SourceValues = Map<string, number | undefined>;

export interface StateHost {
  readonly calls: StateCalls;
  readonly mirror: StateMirror;
  readonly values: SourceValues;
}

type Handlers = {
  [K in keyof StateCallArgs]: (host: StateHost, args: StateCallArgs[K]) => void;
};

const handlers: Handlers = {
  openAggregate: ({ calls, mirror, values }, [name, terms, value]) => {
    values.set(name, value);
    mirror.opened(name);
    openAggregate(calls, name, values, terms);
  },
  aggregateValue: ({ values }, [name, value]) => {
    if (values.has(name)) values.set(name, value);
  },
  closeAggregate: ({ calls, mirror, values }, [name]) => {
    calls.closeAggregate(name);
    mirror.closed(name);
    values.delete(name);
  },
  usePhi: ({ calls }) => calls.usePhi(),
};

export function isStateCall(method: string): method is keyof StateCallArgs {
  return Object.hasOwn(handlers, method);
}

export function carryOutState(host: StateHost, method: keyof StateCallArgs, args: readonly unknown[]): void {
  const handler = handlers[method] as (host: StateHost, args: readonly unknown[]) => void;
  handler(host, args);
}

function openAggregate(calls: StateCalls, name: string, values: SourceValues, terms: AggregateTerms): void {
  calls.openAggregate(name, () => values.get(name), terms);
}
