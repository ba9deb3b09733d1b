/**
 * Tests both sides of the mirror of replicated state: the changes that the worker collects, and the copy and events in the main
 * thread.
 */

import { expect, test } from "vitest";
import { noKeys } from "../protocol/maps/key-index.ts";
import { collect, copy } from "./mirror.ts";
import type { RawChange, RawSharedChange, StoredShared } from "./state-port.ts";

const bytes = (...values: number[]) => Uint8Array.from(values);

/** A worker's state that the test sets, its collector, and a main thread that receives batches. */
function pair() {
  const maps = new Map<string, Map<string, Uint8Array>>();
  const shared = new Map<string, StoredShared>();
  const mirror = collect({
    listen() {},
    get: (owner: string, key: string) => maps.get(owner)?.get(key),
    owners: () => [],
    getShared: (key: string) => shared.get(key),
    sharedKeys: () => noKeys,
    reservedEntries: () => [],
  } as never);
  const main = copy({ settings: { state: { config: {} } }, scope: { name: "w" }, calls: () => ({}) } as never)!;
  const set = (member: string, key: string, after: Uint8Array | undefined) => {
    const map = maps.get(member) ?? new Map<string, Uint8Array>();
    if (after) map.set(key, after);
    else map.delete(key);
    maps.set(member, map);
    mirror.changed({ member, key });
  };
  const setShared = (key: string, after: Uint8Array | undefined, writer: string) => {
    if (after) shared.set(key, { key, value: after, writer, ms: 5 });
    else shared.delete(key);
    mirror.sharedChanged({ key, writer });
  };
  const lines: string[] = [];
  const line = (whose: string, { key, before, after }: RawChange | RawSharedChange) =>
    void lines.push(`${whose}/${key} ${before ?? "-"} > ${after ?? "-"}`);
  main.listen({
    changed: (change) => line(change.member, change),
    sharedChanged: (change) => line(`shared by ${change.writer}`, change),
  });
  /** Transfers a batch. Returns the changes that the main thread reports. */
  const sync = (): string[] => {
    main.apply(structuredClone(mirror.take()));
    expect(lines).toEqual([]);
    main.report();
    return lines.splice(0);
  };
  return { mirror, main, maps, shared, set, setShared, sync };
}

test("each key is sent once, with its latest value", () => {
  const { mirror, main, set, setShared, sync } = pair();
  set("a", "k", bytes(1));
  expect(sync()).toEqual(["a/k - > 1"]);
  expect(mirror.isDue()).toBe(false);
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
  expect([[...main.owners()], main.keysOf("a").size, main.getShared("s"), sync()]).toEqual([["w"], 0, undefined, []]);
});
