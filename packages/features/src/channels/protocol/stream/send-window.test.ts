/** When published messages are sent, and when they count as published. */
import { expect, test } from "vitest";
import { SenderLog } from "../model/sender-log.ts";
import type { ChannelContext, ChannelEvent } from "../model/types.ts";
import { SendWindow } from "./send-window.ts";

function setUp(limits = {}) {
  const published: number[] = [];
  const retention = { maxMessages: 3, maxBytes: 100, maxAgeMs: 1000, ...limits };
  const log = new SenderLog("me", 1, 0);
  const emit = (event: ChannelEvent) => event.type === "channel-published" && published.push(event.id);
  const sendWindow = new SendWindow(log, {
    retention,
    emit,
    transport: {},
    isTight: () => false,
  } as unknown as ChannelContext);
  const add = (id: number, now = 0, size = 1) => {
    const isAdded = sendWindow.add(id, new Uint8Array(size).fill(id), { receivers: 0, at: now }, 10, now);
    // This node's own subscription.
    while (log.read());
    return isAdded;
  };
  return { log, sendWindow, published, add };
}

test("a message is sent at once, unless others wait for their subscribers: then they are collected for 2 ms", () => {
  const { sendWindow, add } = setUp();
  expect(sendWindow.sendAt).toBe(Number.POSITIVE_INFINITY);
  add(1, 10);
  expect([sendWindow.sendAt, sendWindow.unsentFrom]).toEqual([10, 1]);
  sendWindow.onSent();
  expect([sendWindow.sendAt, sendWindow.unsentFrom]).toEqual([Number.POSITIVE_INFINITY, 2]);
  add(2, 20);
  add(3, 21);
  expect(sendWindow.sendAt).toBe(22);
});

test("a message is divided into records", () => {
  const { log, sendWindow } = setUp();
  const value = Uint8Array.from({ length: 20 }, (_, i) => i);
  sendWindow.add(1, value, { receivers: 0, at: 0 }, 10, 0);
  sendWindow.add(2, new Uint8Array(0), { receivers: 0, at: 0 }, 10, 0);
  const records = [1, 2, 3].map((index) => log.record(index)!);
  expect(records.map(({ seq, isEnd, bytes }) => [seq, isEnd, bytes[0], bytes.length])).toEqual([
    [1, false, 0, 10],
    [1, true, 10, 10],
    [2, true, undefined, 0],
  ]);
  expect(log.last).toBe(3);
});

test("messages are published in order as other members confirm them, or at once if there are none", () => {
  const { sendWindow, published, add } = setUp();
  for (const id of [1, 2, 3]) add(id);
  sendWindow.settle(true, 0);
  expect([published, sendWindow.keepFrom]).toEqual([[], 1]);
  sendWindow.confirm(2);
  sendWindow.confirm(1);
  sendWindow.settle(true, 0);
  expect([published, sendWindow.keepFrom, sendWindow.isPending]).toEqual([[1, 2], 3, true]);
  sendWindow.settle(false, 0);
  expect([published, sendWindow.keepFrom, sendWindow.isPending]).toEqual([[1, 2, 3], Number.POSITIVE_INFINITY, false]);
  // A false report of later messages confirms none of them.
  sendWindow.confirm(99);
  add(4);
  sendWindow.settle(true, 0);
  expect(published).toEqual([1, 2, 3]);
});

test("no more messages are taken than the retention allows, until some are confirmed", () => {
  const few = setUp();
  expect([1, 2, 3, 4].map((id) => few.add(id))).toEqual([true, true, true, false]);
  few.sendWindow.confirm(1);
  few.sendWindow.settle(true, 0);
  expect([few.add(4), few.add(5)]).toEqual([true, false]);
  // Twice the size that is kept may wait.
  const large = setUp({ maxMessages: 99 });
  expect([1, 2, 3, 4].map((id) => large.add(id, 0, 60))).toEqual([true, true, true, false]);
  large.sendWindow.confirm(large.log.last);
  large.sendWindow.settle(true, 0);
  expect(large.add(4, 0, 60)).toBe(true);
});

test("it is known which messages each subscriber holds", () => {
  const { sendWindow, add } = setUp();
  for (const id of [1, 2, 3]) add(id);
  sendWindow.onHeld("a", 2);
  sendWindow.onHeld("b", 99);
  expect([sendWindow.heldBy(["a"]), sendWindow.heldBy(["a", "b", "c"]), sendWindow.heldBy(["c"])]).toEqual([2, 3, 0]);
  expect(sendWindow.heldBy([])).toBe(Number.POSITIVE_INFINITY);
  expect(sendWindow.lagging(["a", "b", "c"])).toEqual(["a", "c"]);
  sendWindow.forget("b");
  expect(sendWindow.lagging(["a", "b"])).toEqual(["a", "b"]);
  sendWindow.forgetAll();
  expect(sendWindow.heldBy(["a"])).toBe(0);
});

test.each([100, 400, 1500])(
  "a silent subscriber holds up the window for five seconds, if timers fire every %i ms",
  (stepMs) => {
    const { sendWindow, add } = setUp({ maxAgeMs: 60_000 });
    const subscribers = ["fast", "silent"];
    for (const id of [1, 2, 3]) add(id);
    sendWindow.onHeld("fast", 3);
    sendWindow.confirm(3);
    let now = 0;
    for (; ; now += stepMs) {
      sendWindow.handleTimeout(subscribers, now);
      sendWindow.review(subscribers, now);
      sendWindow.settle(true, now);
      if (add(4, now)) break;
    }
    expect(now).toBeGreaterThanOrEqual(5000);
    expect(now).toBeLessThanOrEqual(5250 + stepMs);
  },
);
