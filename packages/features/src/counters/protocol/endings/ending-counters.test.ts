/** Deletion and expiry of counters are refused while a member of the first release is alive, which supports neither. */
import { Rng } from "@hearsay/core";
import { Capability } from "@hearsay/mesh/peers/capabilities";
import { CapablePeers } from "@hearsay/mesh/peers/capable-peers";
import { expect, test } from "vitest";
import { ReplicatedState } from "../../../state/protocol/replicated-state.ts";
import { CounterTable } from "../table/counter-table.ts";
import { EndingCounters } from "./ending-counters.ts";

function setUp() {
  const state = new ReplicatedState({ name: "a", generation: 1, rng: new Rng(1) });
  state.start(0, 1_800_000_000_000);
  const table = new CounterTable({ writer: "a", counterGeneration: 1 });
  const peers = new CapablePeers();
  const endpoint = { address: "10.0.0.2", port: 7946 };
  const set = (can: string, alive = true) => peers.set({ name: "b", endpoint, can, alive });
  // A new member does not make up for an old one.
  peers.set({ name: "c", endpoint, can: Object.values(Capability).join(""), alive: true });
  return { table, counters: new EndingCounters(table, state, peers), set };
}

test("with an old member alive, deletions and times to live are refused; without, they work", () => {
  const { counters, set, table } = setUp();
  counters.add("n", 1, undefined);
  set("sca");
  const refusal = expect.objectContaining({ code: "counter-old-member", message: expect.stringContaining('"b"') });
  expect(() => counters.delete("n")).toThrow(refusal);
  expect(() => counters.add("m", 1, 1000)).toThrow(refusal);
  expect(counters.instances.names()).toEqual(["n"]);
  // The old member's limit of counters.
  for (let i = 1; i < 1024; i++) counters.add(`n${i}`, 1, undefined);
  expect(() => counters.add("one more", 1, undefined)).toThrow(expect.objectContaining({ code: "counters-full" }));
  set("sca", false);
  counters.add("one more", 1, undefined);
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

test("the errors name the old member, and what to do", () => {
  const { counters, set } = setUp();
  set("sca");
  for (let i = 0; i < 1024; i++) counters.add(`n${i}`, 1, undefined);
  const rest = 'while member "b" runs a version that cannot remove counters; upgrade that member first';
  expect(() => counters.delete("n0")).toThrow(`cannot delete a counter ${rest}`);
  expect(() => counters.add("m", 1, 1000)).toThrow(`cannot set a ttl on a counter ${rest}`);
  expect(() => counters.add("m", 1, undefined)).toThrow(
    'cannot create counter "m": member "b" supports only 1024 counters; upgrade that member',
  );
  counters.add("n0", 1, undefined);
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
    return new EndingCounters(table, state, new CapablePeers());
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
    const counters = new EndingCounters(new CounterTable({ writer, counterGeneration: 1 }), state, new CapablePeers());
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

test("expired counters keep their places while a member of revision 2 is alive", () => {
  const { counters, table } = setUp();
  counters.add("n", 1, 1000);
  counters.onInput(2000);
  expect([table.makeRoom(), counters.instances.dropExpired()]).toEqual([false, true]);
});
