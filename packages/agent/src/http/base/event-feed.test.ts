import { getEventListeners } from "node:events";
import type { HearsayNode } from "hearsay";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { startNode } from "../../../test/pool.ts";
import { EventFeed } from "./event-feed.ts";

let node: HearsayNode;
beforeEach(async () => {
  node = await startNode("a");
});
afterEach(() => vi.useRealTimers());

function feedOf() {
  const feed = new EventFeed(node);
  const add = (count: number, bytes = 0) => {
    const event = { name: "x", payload: Buffer.alloc(bytes, "a"), lTime: 1, coalesce: false };
    for (let i = 0; i < count; i++) node.emit("user-event", event);
    return feed.after(0)?.number;
  };
  return { feed, add };
}

test("4,096 events are kept; beyond it a quarter is dropped at once", () => {
  const { add } = feedOf();
  expect([add(4096), add(1), add(1024), add(1)]).toEqual([1, 1026, 1026, 2051]);
});

test("4 MiB of events are kept", () => {
  const { add } = feedOf();
  const MiB = 1024 * 1024;
  expect([add(3, MiB), add(1, MiB), add(100), add(1, MiB)]).toEqual([1, 2, 2, 28]);
});

test("clients are woken for the first event at once, then every 50 ms", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  const { feed, add } = feedOf();
  const { signal } = new AbortController();
  let woken = 0;
  const wait = () => void feed.changed(signal).then(() => woken++);
  const wokenAfter = async (ms: number) => {
    await vi.advanceTimersByTimeAsync(ms);
    await new Promise(setImmediate);
    return woken;
  };
  wait();
  add(1);
  expect(await wokenAfter(0)).toBe(1);
  wait();
  add(100);
  expect([await wokenAfter(49), await wokenAfter(1)]).toEqual([1, 2]);
  expect([vi.getTimerCount(), getEventListeners(signal, "abort").length]).toEqual([0, 1]);
  wait();
  add(1);
  feed.close();
  expect(vi.getTimerCount()).toBe(0);
});

test("a client that has gone no longer waits", async () => {
  const gone = new AbortController();
  const { feed } = feedOf();
  const changed = feed.changed(gone.signal).then(() => "ended");
  gone.abort();
  expect(await Promise.race([changed, new Promise(setImmediate)])).toBe("ended");
  expect(getEventListeners(gone.signal, "abort")).toEqual([]);
});

test("of many clients, 16 are woken before other tasks have their turn", async () => {
  const { feed, add } = feedOf();
  let woken = 0;
  const groups: number[] = [];
  const look = () => {
    if (woken > (groups.at(-1) ?? 0)) groups.push(woken);
    if (woken < 40) setImmediate(look);
  };
  const all = Array.from({ length: 40 }, () => feed.changed(new AbortController().signal).then(() => woken++));
  look();
  add(1);
  await Promise.all(all);
  await new Promise(setImmediate);
  expect(groups).toEqual([16, 32, 40]);
});

test("ids of an earlier run, or of the future, are not known", () => {
  const { feed, add } = feedOf();
  add(2);
  expect(feed.numberOf(feed.idOf(2))).toBe(2);
  for (const id of [feed.idOf(3), "0-1", "", "x"]) expect(feed.numberOf(id), id).toBeUndefined();
  feed.close();
  expect(node.eventNames()).toEqual([]);
});
