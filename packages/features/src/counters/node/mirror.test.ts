/** Tests both sides of the mirror of counters: the changes that the worker collects, and the copy in the main thread. */
import { expect, test } from "vitest";
import { CounterTable, type Mark } from "../protocol/table/counter-table.ts";
import { collect, copy } from "./mirror.ts";

function pair() {
  const counters = new CounterTable({ writer: "w", counterGeneration: 7 });
  const mirror = collect({ table: counters });
  const calls = { delete: async (counter: string, marks: Mark[]) => counters.mark(counter, marks) };
  const link = { scope: { kind: "zone", name: "w" }, port: () => ({ getShared() {} }), calls: () => calls };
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

test("additions arrive in the batch that drops all earlier counters of their generation", () => {
  const { main, counters, sync } = pair();
  counters.add("forgotten", 1);
  sync();
  counters.add("n", 5);
  counters.drop(({ counter }) => counter === "forgotten");
  sync();
  expect([main.counters.names(), main.counters.value("n")]).toEqual([["n"], 5n]);
});

test("the copy of an idle node drops an instance with the worker", () => {
  const { mirror, main, counters, sync } = pair();
  counters.add("forgotten", 1);
  sync();
  counters.drop(() => true);
  expect(mirror.isDue()).toBe(true);
  sync();
  expect([main.counters.names(), mirror.isDue()]).toEqual([[], false]);
});

test("a deletion removes what the copy has shown, although the worker has further counts", async () => {
  const { main, counters, sync } = pair();
  counters.add("n", 5);
  sync();
  counters.add("n", 2);
  expect(main.counters.value("n")).toBe(5n);
  await main.delete("n");
  sync();
  expect(main.counters.value("n")).toBe(2n);
});
