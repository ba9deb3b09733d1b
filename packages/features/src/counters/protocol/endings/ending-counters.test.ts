/** Deletion and expiry of counters, and the watermark of a full table. */
import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { ReplicatedState } from "../../../state/protocol/replicated-state.ts";
import { CounterTable } from "../table/counter-table.ts";
import { EndingCounters } from "./ending-counters.ts";

function setUp() {
  const state = new ReplicatedState({ name: "a", generation: 1, rng: new Rng(1) });
  state.start(0, 1_800_000_000_000);
  const table = new CounterTable({ writer: "a", counterGeneration: 1 });
  return { table, counters: new EndingCounters(table, state) };
}

test("deleted and expired counters read as 0, and are dropped later", () => {
  const { counters, table } = setUp();
  counters.add("n", 1, undefined);
  counters.add("m", 1, 1000);
  expect(counters.delete("n")).toBe(true);
  expect([counters.instances.value("n"), counters.instances.value("m")]).toEqual([0n, 1n]);
  counters.onInput(1000);
  expect(counters.instances.value("m")).toBe(0n);
  counters.onInput(600_000);
  const before = table.size;
  counters.sweep();
  expect(before - table.size).toBe(2);
});

test("the length of a counter name is limited by the instance suffix", () => {
  const { counters } = setUp();
  const name = "x".repeat(128);
  counters.add(name, 1, undefined);
  expect(() => counters.add("y".repeat(112), 1, 1000)).toThrow(expect.objectContaining({ code: "counter-name" }));
  counters.add("y".repeat(111), 1, 1000);
  counters.delete(name);
  expect(counters.instances.value(name)).toBe(0n);
});

test("void counters are dropped when the wall clock passes a full minute", () => {
  const { counters, table } = setUp();
  counters.add("n", 1, 1000);
  const sizeAt = (ms: number) => {
    counters.onInput(ms);
    counters.sweep();
    return table.size;
  };
  const before = sizeAt(0);
  const dropped = Array.from({ length: 20 }, (_, i) => 60_000 * (i + 1)).find((ms) => sizeAt(ms) < before)!;
  counters.add("m", 1, 1000);
  expect(sizeAt(dropped + 59_999)).toBe(before);
});

test("a full table takes saved and received counters in place of expired ones, and others follow its watermark", () => {
  const state = new ReplicatedState({ name: "a", generation: 1, rng: new Rng(1) });
  state.start(0, 1_800_000_000_000);
  const [writer, full, roomy] = [9, 2, 9].map((maxCounters, i) => {
    const table = new CounterTable({ writer: `w${i}`, counterGeneration: 1, maxCounters });
    return new EndingCounters(table, state);
  }) as [EndingCounters, EndingCounters, EndingCounters];
  for (const one of [full, roomy]) for (const name of ["old", "live"]) one.add(name, 1, name === "old" ? 1000 : 9000);
  writer.add("new", 1, undefined);
  const restore = () => full.instances.table.restore(writer.instances.table.save()).refused;
  expect(restore()).toBe(1);
  for (const one of [full, roomy]) one.onInput(2000);
  expect([restore(), full.instances.names().toSorted()]).toEqual([0, ["live", "new"]]);
  for (const one of [full, roomy]) one.sweep();
  expect(roomy.instances.table.size).toBe(1);
});

test("the watermark of a member with a fast clock drops no counter that is live by this node's clock", () => {
  const state = new ReplicatedState({ name: "a", generation: 1, rng: new Rng(1) });
  state.start(0, 1_800_000_000_000);
  const [fast, exact] = ["fast", "exact"].map((writer) => {
    const counters = new EndingCounters(new CounterTable({ writer, counterGeneration: 1 }), state);
    counters.add("n", 1, 120_000);
    return counters;
  }) as [EndingCounters, EndingCounters];
  fast.onInput(180_000);
  expect(fast.instances.dropExpired()).toBe(true);
  for (const one of [fast, exact]) one.sweep();
  expect(exact.instances.value("n")).toBe(1n);
  exact.onInput(120_000);
  exact.sweep();
  expect(exact.instances.table.size).toBe(0);
});
