/**
 * Aggregates with `isolate`. The main thread calls each source once a round, and the worker uses the latest value that it has
 * received. The worker sends the readings once a second.
 */

import type { Collector, Copy, Link } from "@hearsay/node/port/feature";
import type { AggregateReading } from "./aggregate-api.ts";
import type { AggregatePort, AggregateTerms } from "./aggregate-calls.ts";

/** Time between two updates of the readings: ms. */
const PERIOD_MS = 1000;
/** Shortest time between two calls of a source: ms. */
const LEAST_ASK_MS = 20;

type Message =
  | readonly ["open", name: string, value: number | undefined, terms: AggregateTerms]
  | readonly ["value", name: string, value: number | undefined]
  | readonly ["close", name: string];

/** `at`: the time to which `reading.age` refers, in ms of `sharedNow`. */
type Timed = { readonly name: string; readonly reading: AggregateReading; readonly at: number };

export function collect(aggregates: AggregatePort): Collector<Timed[]> {
  const values = new Map<string, number | undefined>();
  let sentAt = Number.NEGATIVE_INFINITY;
  return {
    onMessage([kind, name, value, terms]: Message) {
      if (kind === "close") {
        aggregates.closeAggregate(name);
        values.delete(name);
      } else if (kind === "open" || values.has(name)) values.set(name, value);
      if (kind === "open") aggregates.openAggregate(name, () => values.get(name), terms);
    },
    isDue: (now) => values.size > 0 && now - sentAt >= PERIOD_MS,
    take(now) {
      sentAt = now;
      return Array.from(values.keys()).flatMap((name) => {
        const reading = aggregates.reading(name);
        return reading ? [{ name, reading, at: sharedNow() }] : [];
      });
    },
  };
}

export function copy(link: Link): (AggregatePort & Copy<readonly Timed[]>) | undefined {
  if (!link.settings.isExtended) return undefined;
  const open = new Map<string, { readonly timer: NodeJS.Timeout; latest?: Timed | undefined }>();
  const tell = (...message: Message) => link.tell(message);
  return {
    requireOpen: () => link.node.requireOpen(),
    reading(name) {
      const latest = open.get(name)?.latest;
      return latest && { ...latest.reading, age: latest.reading.age + sharedNow() - latest.at };
    },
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
      open.set(name, { timer: setInterval(ask, Math.max(terms.roundMs, LEAST_ASK_MS)).unref() });
    },
    closeAggregate(name) {
      clearInterval(open.get(name)?.timer);
      open.delete(name);
      tell("close", name);
    },
    apply(readings) {
      const byName = new Map(readings.map((timed) => [timed.name, timed]));
      for (const [name, aggregate] of open) aggregate.latest = byName.get(name);
    },
  };
}

/** Monotonic ms with the same zero in the main thread and the worker. */
export function sharedNow(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}
