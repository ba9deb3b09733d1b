/**
 * Tests both sides of the mirror of replicated state: the changes that the worker collects, and the copy and events in the main
 * thread.
 */

import { expect, test, vi } from "vitest";
import type { AggregateReading } from "../../aggregates/node/aggregate-api.ts";
import { CounterTable } from "../../counters/protocol/counter-table.ts";
import { MirroredState } from "./mirrored-state.ts";
import { StateMirror } from "./state-mirror.ts";
import type { RawChange, RawSharedChange, StoredShared } from "./state-port.ts";
import { type StateBatch, sharedNow } from "./state-protocol.ts";

const bytes = (...values: number[]) => Uint8Array.from(values);
const time = new Date(0);

/** A worker's state that the test sets, its mirror, and a main thread that receives batches. */
function pair() {
  const maps = new Map<string, Map<string, Uint8Array>>();
  const shared = new Map<string, StoredShared>();
  const phis = new Map<string, number>();
  const readings = new Map<string, AggregateReading>();
  const counters = new CounterTable({ writer: "w", counterGeneration: 7 });
  let updates = 0;
  const mirror = new StateMirror(() => updates++);
  mirror.attach(counters);
  const reported: [string, readonly unknown[]][] = [];
  const main = new MirroredState({
    name: "w",
    maxValueBytes: 1024,
    requireOpen: () => {},
    call: async (method, args) => void reported.push([method, args]),
    notify: (method, args) => void reported.push([method, args]),
  });
  const source = {
    calls: {
      get: (owner: string, key: string) => maps.get(owner)?.get(key),
      entries: (owner: string) => Array.from(maps.get(owner) ?? [], ([key, value]) => ({ key, value })),
      owners: () => maps.keys(),
      getShared: (key: string) => shared.get(key),
      sharedEntries: () => shared.values(),
      phi: (member: string) => phis.get(member),
      reading: (name: string) => readings.get(name),
    },
    members: () => phis.keys(),
  };
  const set = (member: string, key: string, after: Uint8Array | undefined) => {
    const map = maps.get(member) ?? new Map<string, Uint8Array>();
    const before = map.get(key);
    if (after) map.set(key, after);
    else map.delete(key);
    maps.set(member, map);
    mirror.changed({ member, key, before, after, isLocal: member === "w", time });
  };
  const setShared = (key: string, after: Uint8Array | undefined, writer: string) => {
    if (after) shared.set(key, { key, value: after, writer, ms: 5 });
    else shared.delete(key);
    mirror.sharedChanged({ key, before: undefined, after, writer, isLocal: false, time });
  };
  /** Transfers a batch. Returns the changes that the main thread reports. */
  const sync = (): string[] => {
    const batch: StateBatch = structuredClone(mirror.take(source));
    const line = (whose: string, { key, before, after, time: at }: RawChange | RawSharedChange) => {
      expect(at).toBeInstanceOf(Date);
      return `${whose}/${key} ${before ?? "-"} > ${after ?? "-"}`;
    };
    const lines: string[] = [];
    main.apply(batch)({
      changed: (change) => lines.push(line(change.member, change)),
      sharedChanged: (change) => lines.push(line(`shared by ${change.writer}`, change)),
      lost: () => lines.push("lost"),
    });
    return lines;
  };
  return {
    mirror,
    source,
    main,
    maps,
    shared,
    phis,
    readings,
    counters,
    set,
    setShared,
    sync,
    reported,
    updates: () => updates,
  };
}

test("each key is sent once, with its latest value", () => {
  const { mirror, main, set, setShared, sync, updates } = pair();
  set("a", "k", bytes(1));
  expect(sync()).toEqual(["a/k - > 1"]);
  expect(mirror.empty).toBe(true);
  for (let i = 2; i < 9; i++) set("a", "k", bytes(i));
  set("a", "gone", bytes(1));
  set("a", "gone", undefined);
  set("w", "own", bytes(0));
  setShared("s", bytes(3), "b");
  expect(sync()).toEqual(["a/k 1 > 8", "w/own - > 0", "shared by b/s - > 3"]);
  setShared("s", bytes(3), "c");
  setShared("t", undefined, "c");
  expect(sync()).toEqual(["shared by c/s 3 > 3"]);
  setShared("s", undefined, "a");
  set("a", "k", undefined);
  expect(sync()).toEqual(["a/k 8 > -", "shared by a/s 3 > -"]);
  expect([[...main.owners()], main.entries("a"), main.getShared("s"), sync()]).toEqual([["w"], [], undefined, []]);
  expect(updates()).toBe(16);
});

test("after lost changes everything is sent again, and only differences are changes", () => {
  const { mirror, maps, shared, set, setShared, sync } = pair();
  set("a", "same", bytes(1));
  set("a", "dropped", bytes(2));
  set("b", "of one forgotten", bytes(3));
  setShared("old", bytes(4), "a");
  sync();
  maps.get("a")!.delete("dropped");
  maps.get("a")!.set("new", bytes(5));
  maps.delete("b");
  shared.delete("old");
  mirror.lost();
  expect(mirror.empty).toBe(false);
  expect(sync()).toEqual(["a/dropped 2 > -", "b/of one forgotten 3 > -", "a/new - > 5", "shared by a/old 4 > -"]);
});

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
  expect(mirror.empty).toBe(false);
  sync();
  expect([
    main.counters.value("n"),
    main.counters.contribution("x", "n"),
    main.counters.contribution("w", "n"),
  ]).toEqual([-2n, -7n, 5n]);
  counters.add("m", 2 ** 53 - 1);
  counters.add("n", 1);
  sync();
  expect([main.counters.value("m"), main.counters.value("n"), mirror.empty]).toEqual([2n ** 53n - 1n, -1n, true]);
  main.forget("x");
  expect([main.counters.contribution("x", "n"), main.counters.value("n")]).toEqual([0n, -1n]);
});

test("counts that have turned out to be false are replaced, and only new ones are sent after that", () => {
  const { mirror, source, main, counters, sync } = pair();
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
  expect(mirror.take(source).generations).toEqual([{ ...counted(6, 2), from: 1 }]);
});

test("phi and aggregates are sent once a second", () => {
  const { mirror, source, main, phis, readings, sync, updates } = pair();
  sync();
  mirror.drained(5_000, source);
  expect([mirror.empty, updates()]).toEqual([true, 0]);
  phis.set("a", 0.5);
  mirror.drained(10_000, source);
  sync();
  phis.set("a", 2);
  mirror.drained(10_999, source);
  expect([mirror.empty, main.phi("a"), main.phi("w"), main.phi("b")]).toEqual([true, 0.5, 0, undefined]);
  const reading = { age: 100, mean: 3 } as AggregateReading;
  readings.set("load", reading);
  main.openAggregate("load", () => 3, { roundMs: 1000, epochRounds: 50, least: 0, greatest: 100 });
  mirror.opened("load");
  mirror.drained(11_000, source);
  sync();
  expect([main.phi("a"), main.reading("load")?.mean]).toEqual([2, 3]);
  expect(main.reading("load")!.age).toBeGreaterThanOrEqual(100);
  main.closeAggregate("load");
  // A reading that was on its way.
  mirror.drained(11_500, source);
  readings.set("load", reading);
  mirror.drained(12_000, source);
  sync();
  mirror.closed("load");
  expect(main.reading("load")).toBeUndefined();
  phis.clear();
  for (const now of [13_000, 14_000]) {
    mirror.drained(now, source);
    expect(mirror.empty).toBe(now > 13_000);
    sync();
  }
  expect(main.phi("a")).toBeUndefined();
});

test("phi is asked for once, and in use from then on", () => {
  const { main, reported } = pair();
  expect(main.usesPhi).toBe(false);
  for (let i = 0; i < 2; i++) main.usePhi();
  expect([main.usesPhi, reported]).toEqual([true, [["usePhi", []]]]);
});

test("a source is called in the main thread, and changed values are sent", async () => {
  const { main, reported } = pair();
  let value: number | undefined = 1;
  let asked = 0;
  const ask = () => {
    asked++;
    return value;
  };
  main.openAggregate("x", ask, { roundMs: 20, epochRounds: 10, least: 0, greatest: 100 });
  await expect.poll(() => asked).toBeGreaterThan(3);
  value = undefined;
  await expect.poll(() => reported.length).toBe(2);
  main.closeAggregate("x");
  const before = asked;
  expect(reported).toEqual([
    ["openAggregate", ["x", { roundMs: 20, epochRounds: 10, least: 0, greatest: 100 }, 1]],
    ["aggregateValue", ["x", undefined]],
    ["closeAggregate", ["x"]],
  ]);
  await new Promise((resolve) => setTimeout(resolve, 60));
  expect(asked).toBe(before);
});

test("the clock that both threads share counts milliseconds", () => {
  const spin = () => {
    for (const end = performance.now() + 3; performance.now() < end; );
  };
  const outer = sharedNow();
  const begin = performance.now();
  spin();
  const end = performance.now();
  const shorter = sharedNow();
  // Of two clocks, the one that is read first and last measures at least as much as the other.
  expect(shorter - outer).toBeGreaterThanOrEqual(end - begin - 0.01);
  const first = performance.now();
  const inner = sharedNow();
  spin();
  const passed = sharedNow() - inner;
  expect(passed).toBeLessThanOrEqual(performance.now() - first + 0.01);
});

test("a source that closes the node is not called again", () => {
  vi.useFakeTimers();
  let isOpen = true;
  let asked = 0;
  const reported: string[] = [];
  const main = new MirroredState({
    name: "w",
    maxValueBytes: 1024,
    requireOpen: () => {
      if (!isOpen) throw new Error("closed");
    },
    call: async () => {},
    notify: (method) => void reported.push(method),
  });
  const close = () => {
    asked++;
    isOpen = false;
    return 1;
  };
  const terms = { roundMs: 50, epochRounds: 10, least: 0, greatest: 1 };
  expect(() => main.openAggregate("load", close, terms)).toThrow("closed");
  vi.advanceTimersByTime(1000);
  expect([asked, reported, vi.getTimerCount()]).toEqual([1, [], 0]);
  vi.useRealTimers();
});
