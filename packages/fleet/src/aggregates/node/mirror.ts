/**
 * Aggregates with `isolate`. The main thread calls each source once a round, and the worker uses the latest value that it has
 * received. The worker sends the readings of all aggregates that it knows once a second.
 */

import type { Scope } from "@hearsay/node/api/serf-api";
import type { Collector, Copy, Link } from "@hearsay/node/port/feature";
import type { AggregateReading } from "./aggregate-api.ts";
import type { AggregateCalls, AggregatePort, AggregateTerms } from "./aggregate-calls.ts";

/** Time between two updates of the readings: ms. */
const PERIOD_MS = 1000;
/** Shortest time between two calls of a source: ms. */
const LEAST_ASK_MS = 20;
const SCOPES = ["zone", "region", "all"] as const;

type Message =
  | readonly ["open", name: string, value: number | undefined, terms: AggregateTerms]
  | readonly ["value", name: string, value: number | undefined]
  | readonly ["close", name: string];

/** `at`: the time to which `reading.age` refers, in ms of `sharedNow`. */
type Timed = { readonly name: string; readonly scope: Scope; readonly reading: AggregateReading; readonly at: number };

export function collect(
  aggregates: Omit<AggregatePort, "reading"> & Pick<AggregateCalls, "poolNames">,
): Collector<Timed[]> {
  const values = new Map<string, number | undefined>();
  let sentAt = Number.NEGATIVE_INFINITY;
  let sent: Timed[] = [];
  return {
    onMessage([kind, name, value, terms]: Message) {
      if (kind === "close") {
        aggregates.closeAggregate(name);
        values.delete(name);
      } else if (kind === "open" || values.has(name)) values.set(name, value);
      if (kind === "open") aggregates.openAggregate(name, () => values.get(name), terms);
    },
    isDue: (now) =>
      now - sentAt >= PERIOD_MS && (sent.length > 0 || SCOPES.some((scope) => aggregates.poolNames(scope).length > 0)),
    take(now) {
      sentAt = now;
      sent = SCOPES.flatMap((scope) =>
        aggregates.poolNames(scope).flatMap((name) => {
          const reading = aggregates.poolReading(name, scope);
          return reading ? [{ name, scope, reading, at: sharedNow() }] : [];
        }),
      );
      return sent;
    },
  };
}

export function copy(link: Link): (AggregatePort & Copy<readonly Timed[]>) | undefined {
  if (!link.settings.isExtended) return undefined;
  const open = new Map<string, { readonly timer: NodeJS.Timeout; readonly scope: Scope }>();
  let readings: readonly Timed[] = [];
  const poolReading = (name: string, scope: Scope) => {
    const latest = readings.find((one) => one.name === name && one.scope === scope);
    return latest && { ...latest.reading, age: latest.reading.age + sharedNow() - latest.at };
  };
  const tell = (...message: Message) => link.tell(message);
  return {
    requireOpen: () => link.node.requireOpen(),
    reading(name) {
      const scope = open.get(name)?.scope;
      return scope && poolReading(name, scope);
    },
    poolReading,
    openAggregate(name, source, terms) {
      let told = source();
      // The source may have closed the node.
      link.node.requireOpen();
      tell("open", name, told, terms);
      const ask = () => {
        const value = source();
        if (!Object.is(value, told)) tell("value", name, value);
        told = value;
      };
      open.set(name, { timer: setInterval(ask, Math.max(terms.roundMs, LEAST_ASK_MS)).unref(), scope: terms.scope });
    },
    closeAggregate(name) {
      clearInterval(open.get(name)?.timer);
      open.delete(name);
      tell("close", name);
    },
    apply(batch) {
      readings = batch;
    },
  };
}

/** Monotonic ms with the same zero in the main thread and the worker. */
export function sharedNow(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}
