/** Tests both sides of the mirror of counters: the changes that the worker collects, and the copy in the main thread. */
import { expect, test } from "vitest";
import type { CounterInstances } from "../protocol/endings/counter-instances.ts";
import { CounterTable } from "../protocol/table/counter-table.ts";
import { collect, copy } from "./mirror.ts";

function pair() {
  const counters = new CounterTable({ writer: "w", counterGeneration: 7 });
  const mirror = collect({ table: counters });
  const link = { scope: { kind: "zone", name: "w" }, port: () => ({ getShared() {} }), calls: () => ({}) };
  const main = copy(link as never)!;
  return { mirror, main, counters, sync: () => main.apply(structuredClone(mirror.take())) };
}

test("counters are sent by generation, with their changes only", () => {
  const { mirror, main, counters, sync } = pair();
  sync();
  counters.add("n", 5);
  counters.merge({
    id: "00000000000000aa",
    writer: "x",
    from: 0,
    to: 1,
    tallies: [{ counter: "n", plus: 0, minus: 7, version: 1 }],
  });
  expect(mirror.isDue()).toBe(true);
  sync();
  expect([
    main.counters.value("n"),
    main.counters.contribution("x", "n"),
    main.counters.contribution("w", "n"),
  ]).toEqual([-2n, -7n, 5n]);
  counters.add("m", 2 ** 53 - 1);
  counters.add("n", 1);
  sync();
  expect([main.counters.value("m"), main.counters.value("n"), mirror.isDue()]).toEqual([2n ** 53n - 1n, -1n, false]);
  main.forget!("x");
  expect([main.counters.contribution("x", "n"), main.counters.value("n")]).toEqual([0n, -1n]);
});

test("counts that have turned out to be false are replaced, and only new ones are sent after that", () => {
  const { mirror, main, counters, sync } = pair();
  const id = "00000000000000aa";
  const counted = (plus: number, version: number) => {
    return { id, writer: "x", from: 0, to: version, tallies: [{ counter: "n", plus, minus: 0, version }] };
  };
  counters.merge(counted(100, 2));
  sync();
  counters.replace(counted(5, 1));
  sync();
  expect([main.counters.value("n"), main.counters.contribution("x", "n")]).toEqual([5n, 5n]);
  counters.merge(counted(6, 2));
  expect(mirror.take().generations).toEqual([{ ...counted(6, 2), from: 1 }]);
});

test("counters of several zones are sent from their first use on", () => {
  const source = { table: undefined as CounterTable | undefined };
  const mirror = collect(source);
  expect(mirror.isDue()).toBe(false);
  source.table = new CounterTable({ writer: "w", counterGeneration: 1 });
  source.table.add("n", 2);
  expect([mirror.isDue(), mirror.take().generations]).toEqual([true, [source.table.deltaOf(source.table.ownId, 0)]]);
});

test("additions arrive after the copy has dropped all counters of their generation before the worker", () => {
  const { main, counters, sync } = pair();
  counters.add("deleted", 1);
  sync();
  (main.counters as CounterInstances).table.isVoid = (name) => name === "deleted";
  main.report!();
  counters.add("n", 5);
  sync();
  expect(main.counters.value("n")).toBe(5n);
});

test("the copy of an idle node drops a deleted counter with the worker, before the deletion's record ends", () => {
  const { mirror, main, counters, sync } = pair();
  const { table } = main.counters as CounterInstances;
  counters.add("deleted", 1);
  sync();
  main.report!();
  for (const one of [table, counters]) one.isVoid = (name) => name === "deleted";
  counters.drop();
  expect(mirror.isDue()).toBe(true);
  sync();
  main.report!();
  expect([table.names(), mirror.isDue()]).toEqual([[], false]);
});
