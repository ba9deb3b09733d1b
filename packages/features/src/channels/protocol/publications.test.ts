/** When published messages are sent, and when they count as published. */
import { expect, test } from "vitest";
import { Feed } from "./feed.ts";
import { Publications } from "./publications.ts";
import type { ChannelContext } from "./types.ts";

function setUp(limits = {}) {
  const published: number[] = [];
  const retention = { maxMessages: 3, maxBytes: 100, maxAgeMs: 1000, ...limits };
  const feed = new Feed("me", 1, 0);
  const onPublished = (id: number) => void published.push(id);
  const publications = new Publications("x", feed, {
    retention,
    onPublished,
    onSpace() {},
    carrier: {},
  } as unknown as ChannelContext);
  const add = (id: number, now = 0, size = 1) => {
    const isAdded = publications.add(id, new Uint8Array(size).fill(id), { receivers: 0, at: now }, 10, now);
    // This node's own subscription.
    while (feed.read());
    return isAdded;
  };
  return { feed, publications, published, add };
}

test("a message is sent at once, unless others wait for their subscribers: then they are collected for 2 ms", () => {
  const { publications, add } = setUp();
  expect(publications.sendAt).toBe(Number.POSITIVE_INFINITY);
  add(1, 10);
  expect([publications.sendAt, publications.unsentFrom]).toEqual([10, 1]);
  publications.onSent();
  expect([publications.sendAt, publications.unsentFrom]).toEqual([Number.POSITIVE_INFINITY, 2]);
  add(2, 20);
  add(3, 21);
  expect(publications.sendAt).toBe(22);
});

test("a message is divided into records", () => {
  const { feed, publications } = setUp();
  const value = Uint8Array.from({ length: 20 }, (_, i) => i);
  publications.add(1, value, { receivers: 0, at: 0 }, 10, 0);
  publications.add(2, new Uint8Array(0), { receivers: 0, at: 0 }, 10, 0);
  const records = [1, 2, 3].map((index) => feed.record(index)!);
  expect(records.map(({ seq, isEnd, bytes }) => [seq, isEnd, bytes[0], bytes.length])).toEqual([
    [1, false, 0, 10],
    [1, true, 10, 10],
    [2, true, undefined, 0],
  ]);
  expect(feed.last).toBe(3);
});

test("messages are published in order as other members confirm them, or at once if there are none", () => {
  const { publications, published, add } = setUp();
  for (const id of [1, 2, 3]) add(id);
  publications.settle(true, 0);
  expect([published, publications.keepFrom]).toEqual([[], 1]);
  publications.confirm(2);
  publications.confirm(1);
  publications.settle(true, 0);
  expect([published, publications.keepFrom, publications.isPending]).toEqual([[1, 2], 3, true]);
  publications.settle(false, 0);
  expect([published, publications.keepFrom, publications.isPending]).toEqual([
    [1, 2, 3],
    Number.POSITIVE_INFINITY,
    false,
  ]);
  // A false report of later messages confirms none of them.
  publications.confirm(99);
  add(4);
  publications.settle(true, 0);
  expect(published).toEqual([1, 2, 3]);
});

test("no more messages are taken than the retention allows, until some are confirmed", () => {
  const few = setUp();
  expect([1, 2, 3, 4].map((id) => few.add(id))).toEqual([true, true, true, false]);
  few.publications.confirm(1);
  few.publications.settle(true, 0);
  expect([few.add(4), few.add(5)]).toEqual([true, false]);
  // Twice the size that is kept may wait.
  const large = setUp({ maxMessages: 99 });
  expect([1, 2, 3, 4].map((id) => large.add(id, 0, 60))).toEqual([true, true, true, false]);
  large.publications.confirm(large.feed.last);
  large.publications.settle(true, 0);
  expect(large.add(4, 0, 60)).toBe(true);
});

test("it is known which messages each subscriber holds", () => {
  const { publications, add } = setUp();
  for (const id of [1, 2, 3]) add(id);
  publications.onHeld("a", 2);
  publications.onHeld("b", 99);
  expect([publications.heldBy(["a"]), publications.heldBy(["a", "b", "c"]), publications.heldBy(["c"])]).toEqual([
    2, 3, 0,
  ]);
  expect(publications.heldBy([])).toBe(Number.POSITIVE_INFINITY);
  expect(publications.lagging(["a", "b", "c"])).toEqual(["a", "c"]);
  publications.forget("b");
  expect(publications.lagging(["a", "b"])).toEqual(["a", "b"]);
  publications.forgetAll();
  expect(publications.heldBy(["a"])).toBe(0);
});
