/** Counters that are deleted or expire, on the table whose counters only grow. */
import { expect, test } from "vitest";
import { instanceName, largestTime, parseInstance } from "../table/counter-names.ts";
import { CounterTable } from "../table/counter-table.ts";
import { decodeDeletion, deletionKey, encodeDeletion } from "./counter-deletions.ts";
import { CounterInstances } from "./counter-instances.ts";

function setUp() {
  const clock = { now: 1000 };
  const shared = new Map<string, Uint8Array>();
  const table = new CounterTable({ writer: "me", counterGeneration: 1 });
  const counters = new CounterInstances(
    table,
    (key) => shared.get(key),
    () => clock.now,
  );
  table.isVoid = (name) => counters.isVoid(name);
  const add = (amount: number, ttlMs?: number) => table.add(counters.target("hits", ttlMs), amount);
  const remove = (ms = counters.deletionFor("hits")!) => shared.set(deletionKey("hits"), encodeDeletion(ms));
  return { clock, table, counters, add, remove };
}

test("a counter that was deleted begins again at zero", () => {
  const { clock, table, counters, add, remove } = setUp();
  expect(counters.deletionFor("hits")).toBeUndefined();
  add(5);
  expect([counters.value("hits"), counters.names(), table.names()]).toEqual([5n, ["hits"], ["hits"]]);
  expect([counters.contribution("me", "hits"), counters.contribution("other", "hits")]).toEqual([5n, 0n]);
  remove();
  expect([counters.value("hits"), counters.names(), counters.deletedAt("hits")]).toEqual([0n, [], 1000]);
  // In the same millisecond.
  add(2);
  expect([counters.value("hits"), counters.names()]).toEqual([2n, ["hits"]]);
  expect([table.drop(), table.names()]).toEqual([1, [instanceName("hits", 1001, Number.POSITIVE_INFINITY)]]);
  // The new one was created after this clock's time: its deletion has to be as late.
  expect(counters.deletionFor("hits")).toBe(1001);
  clock.now = 900;
  remove();
  expect(counters.value("hits")).toBe(0n);
});

test("the deletion of a counter concerns no other", () => {
  const { counters, add, remove, table } = setUp();
  add(5);
  table.add(counters.target("misses", undefined), 3);
  remove();
  expect([counters.value("hits"), counters.value("misses"), counters.names()]).toEqual([0n, 3n, ["misses"]]);
});

test("a counter with a time to live ends at its time, and is removed at the first full minute after six more", () => {
  const { clock, table, counters, add } = setUp();
  add(1, 500);
  // Later additions neither prolong it nor need a time to live.
  clock.now = 1499;
  add(1, 9999);
  add(1);
  expect([counters.value("hits"), table.size]).toEqual([3n, 1]);
  clock.now = 1500;
  expect([counters.value("hits"), counters.names(), table.drop()]).toEqual([0n, [], 0]);
  add(7);
  expect(counters.value("hits")).toBe(7n);
  clock.now = 7 * 60_000 - 1;
  expect(table.drop()).toBe(0);
  clock.now++;
  expect([table.drop(), counters.value("hits")]).toEqual([1, 7n]);
});

test("the name of an instance fits the table's names", () => {
  const { counters } = setUp();
  expect(counters.target("x".repeat(111), 5).length).toBe(128);
  expect(() => counters.target("x".repeat(112), 5)).toThrow(
    "the counter name must be at most 111 bytes long, received 112 bytes",
  );
  expect(counters.target("x".repeat(128), undefined)).toHaveLength(128);
});

test("the names of instances contain their times", () => {
  for (const [born, end] of [
    [0, Number.POSITIVE_INFINITY],
    [1_800_000_000_000, 1_800_000_060_000],
    [largestTime, largestTime],
  ] as const)
    expect(parseInstance(instanceName("a\0b", born, end))).toEqual({ counter: "a\0b", born, end });
  expect(parseInstance(instanceName("a", 5.7, largestTime + 9))).toEqual({ counter: "a", born: 5, end: largestTime });
  for (const counter of ["plain", `\0${"0".repeat(8)}`, "a\0short", `a\0${"0".repeat(9)}`, `a\0${"A".repeat(8)}`])
    expect(parseInstance(counter)).toEqual({ counter, born: 0, end: Number.POSITIVE_INFINITY });
});

test("an impossible time of a deletion counts as none", () => {
  const valid = encodeDeletion(1234);
  expect([decodeDeletion(valid), decodeDeletion(encodeDeletion(largestTime))]).toEqual([1234, largestTime]);
  const wrong = [
    undefined,
    valid.subarray(1),
    Uint8Array.of(...valid, 0),
    ...[-1, Number.NaN, largestTime + 1].map(encodeDeletion),
  ];
  expect(wrong.map(decodeDeletion)).toEqual(wrong.map(() => 0));
});
