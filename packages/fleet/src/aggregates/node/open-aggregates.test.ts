/** How a node joins and leaves aggregates. */

import { getEventListeners } from "node:events";
import { expect, test } from "vitest";
import { fakeHost } from "../../../../node/src/testing/fake-host.ts";
import type { AggregateOptions, AggregateReading } from "./aggregate-api.ts";
import type { AggregatePort, AggregateTerms } from "./aggregate-calls.ts";
import { AggregateCalls } from "./aggregate-calls.ts";
import { readingFor, safeSource, wideReading } from "./aggregate-reading.ts";
import { OpenAggregates } from "./open-aggregates.ts";

function setUp() {
  const open = new Map<string, AggregateTerms>();
  const port = {
    requireOpen() {},
    openAggregate: (name: string, _: unknown, terms: AggregateTerms) => void open.set(name, terms),
    closeAggregate: (name: string) => void open.delete(name),
    reading: (name: string) => ({ count: open.size, name }) as unknown as AggregateReading,
  };
  const aggregates = new OpenAggregates(port as unknown as AggregatePort);
  const join = (name: string, options?: AggregateOptions) => aggregates.open(name, () => 1, options);
  return { open, aggregates, join };
}

test("an aggregate is left by a close, a signal, or the end of the node, and keeps its last reading", () => {
  const { open, aggregates, join } = setUp();
  const { signal, abort } = ((controller) => ({ signal: controller.signal, abort: () => controller.abort() }))(
    new AbortController(),
  );
  join("a", { signal }).close();
  expect(getEventListeners(signal, "abort")).toEqual([]);
  const [b, a, c] = ["b", "a", "c"].map((name) => join(name, { signal }));
  expect([aggregates.names(), a!.name]).toEqual([["a", "b", "c"], "a"]);
  expect(() => join("a")).toThrow(expect.objectContaining({ code: "ALREADY_OPEN" }));
  a!.close();
  expect([[...open.keys()], getEventListeners(signal, "abort").length]).toEqual([["b", "c"], 1]);
  const again = join("a");
  a!.close();
  a![Symbol.dispose]();
  expect([aggregates.names().length, a!.read()]).toEqual([3, { count: 3, name: "a" }]);
  abort();
  expect([[...open.keys()], b!.read(), c!.read()]).toEqual([["a"], { count: 3, name: "b" }, { count: 2, name: "c" }]);
  aggregates.end();
  expect([open.size, aggregates.names(), again.read()]).toEqual([0, [], { count: 1, name: "a" }]);
});

test("the source of the values is a function", () => {
  const { aggregates } = setUp();
  expect(() => aggregates.open("a", 5, undefined)).toThrow(
    expect.objectContaining({ code: "BAD_OPTION", option: "source" }),
  );
});

test("a node takes part in at most 256 aggregates", () => {
  const { join } = setUp();
  for (let i = 0; i < 256; i++) join(`${i}`);
  expect(() => join("more")).toThrow(expect.objectContaining({ code: "TOO_MANY_AGGREGATES" }));
});

test("a node takes part in at most eight aggregates over all zones, and in eight over its region", () => {
  const { join } = setUp();
  const joinAll = (scope: "all" | "region") => Array.from({ length: 8 }, (_, i) => join(`${scope} ${i}`, { scope }));
  const [first] = [joinAll("all"), joinAll("region")].flat();
  for (const scope of ["all", "region"] as const)
    expect(() => join("more", { scope })).toThrow(expect.objectContaining({ code: "TOO_MANY_AGGREGATES" }));
  join("in the zone");
  first!.close();
  join("more", { scope: "all" });
});

test("the terms have defaults and ranges", () => {
  const { open, join } = setUp();
  join("plain");
  expect(open.get("plain")).toMatchObject({ roundMs: 1000, epochRounds: 50, least: -Infinity, greatest: Infinity });
  const all = { roundMs: 3_600_000, epochRounds: 10, least: 0, greatest: 1, scope: "all" } as const;
  join("all", all);
  expect(open.get("all")).toEqual(all);
  const wrong: Record<string, AggregateOptions> = {
    roundMs: { roundMs: 3_600_001 },
    epochRounds: { epochRounds: 10.5 },
    least: { least: 1, greatest: 1 },
    greatest: { greatest: Number.NaN },
    scope: { scope: "world" as "all" },
  };
  for (const [option, options] of Object.entries(wrong))
    expect(() => join("x", options), option).toThrow(expect.objectContaining({ code: "BAD_OPTION", option }));
  for (const options of [{ signal: AbortSignal.abort() }])
    expect(() => join("x", options)).toThrow(expect.objectContaining({ code: "ABORTED" }));
  expect(open.size).toBe(2);
});

test("names, rounds and epochs have limits", () => {
  const { join } = setUp();
  join("é".repeat(32), { roundMs: 1, epochRounds: 1000 });
  expect(() => join(`${"é".repeat(32)}x`)).toThrow(/1 to 64 bytes long, .*\(65 bytes\)/);
  for (const terms of [{ roundMs: 0.9 }, { epochRounds: 9 }, { epochRounds: 1001 }])
    expect(() => join("x", terms)).toThrow(expect.objectContaining({ code: "BAD_OPTION" }));
});

test("aggregates over several zones are also known to the levels", () => {
  const log: string[] = [];
  const note = (what: string) => (name: string) => void log.push(`${what} ${name}`);
  const levels = { addAggregate: note("add"), machine: { removeAggregate: note("remove") } };
  const { host } = fakeHost({ open: note("open"), leave: note("close") });
  const calls = new AggregateCalls({ ...host, service: () => levels as never });
  const terms = { roundMs: 1, epochRounds: 10, least: 0, greatest: 1 };
  calls.openAggregate("near", () => 1, { ...terms, scope: "zone" });
  calls.openAggregate("far", () => 1, { ...terms, scope: "all" });
  for (const name of ["far", "near"]) calls.closeAggregate(name);
  expect(log).toEqual(["open near", "open far", "add far", "remove far", "close far", "close near"]);
});

test("a reading has all numbers of the estimate", () => {
  const numbers = { epoch: 3, count: 10, sum: 50, mean: 5, min: 1, max: 9, variance: 4 };
  const errors = { meanError: 0.1, countError: 0.2, quantileError: 0.3 };
  const estimate = { ...numbers, ...errors, ageMs: 7, finished: true, exchanges: 1, countedBy: "averaged" } as const;
  const quantiles = { p01: 1, p05: 5, p25: 25, p50: 50, p75: 75, p95: 95, p99: 99 };
  const reading = readingFor({ ...estimate, quantile: (q) => 100 * q });
  expect(reading).toEqual({ ...numbers, ...errors, age: 7, quantiles });
  expect(readingFor({ ...estimate, quantile: () => undefined }).quantiles.p50).toBeNaN();
  // Over several zones, the sums are of all zones, and quantiles are not known.
  const all = { count: 100, mean: 2, min: 0, max: 20, variance: 8 };
  const wide = wideReading(
    { ...all, name: "load", quality: { takenAt: 100, meanError: 0.4, countError: 0.5 } },
    3,
    900,
  );
  expect(wide).toMatchObject({ ...all, sum: 200, age: 800, epoch: 3, meanError: 0.4, countError: 0.5 });
  expect(Object.values(wide.quantiles)).toEqual(Array(7).fill(Number.NaN));
});

test("only a finite number of the program's function counts", () => {
  const values = [0, -1.5, Number.NaN, Number.POSITIVE_INFINITY, "1", undefined, null];
  expect(values.map((value) => safeSource("x", () => value)())).toEqual([0, -1.5, ...Array(5).fill(undefined)]);
});
