/** How subscriptions of one channel end, and which messages they get. */
import { getEventListeners } from "node:events";
import { virtualBudget } from "@hearsay/node/testing/budgets";
import { expect, test } from "vitest";
import { encodeValue } from "../../state/node/value-codec.ts";
import type { SavedPosition } from "./channel-api.ts";
import { ChannelLog } from "./channel-log.ts";

const done = { done: true, value: undefined };
const observer = { totals: { delivered: 0 }, onMissed() {}, onBackpressure() {} };

function setUp() {
  let unused = 0;
  const log = new ChannelLog(() => unused++, observer, virtualBudget);
  let ordinal = 0;
  const push = (value: string, from = "a") => {
    ordinal++;
    const place = { generation: 1, index: ordinal, seq: ordinal, ordinal };
    log.push({
      type: "channel-message" as const,
      channel: "c",
      from,
      ...place,
      value: encodeValue(value),
      missed: 0,
      restarted: false,
    });
  };
  const open = (signal?: AbortSignal) => log.open(Promise.resolve(), { begin: 0, saved: undefined }, signal);
  return { log, push, open, unused: () => unused };
}

test("each subscription gets the messages after its begin, once", async () => {
  const { push, open, unused } = setUp();
  const first = open();
  push("1");
  const second = open();
  const waiting = [second.next(), second.next()];
  push("2");
  push("3");
  expect([await first.next(), await first.next()]).toMatchObject([
    { value: { value: "1" } },
    { value: { value: "2" } },
  ]);
  // Messages from before the subscription do not count as missed.
  expect(await Promise.all(waiting)).toMatchObject([
    { value: { value: "2", missed: 0 } },
    { value: { value: "3", missed: 0 } },
  ]);
  await first.return!();
  expect([await first.next(), unused()]).toEqual([done, 0]);
  await second.return!();
  expect(unused()).toBe(1);
});

test("an error reaches each subscription once, whether it waits or not", async () => {
  const { log, open, unused } = setUp();
  const [waits, idle] = [open(), open()];
  const next = [waits.next(), waits.next()];
  log.close(new Error("gone"));
  await expect(next[0]).rejects.toThrow("gone");
  expect(await next[1]).toEqual(done);
  await expect(idle.next()).rejects.toThrow("gone");
  expect([await idle.next(), await waits.next(), unused()]).toEqual([done, done, 1]);
});

test("an abort ends a subscription, and an end leaves no listener", async () => {
  const { open } = setUp();
  const controller = new AbortController();
  const subscriptions = [open(controller.signal), open(controller.signal)];
  await subscriptions[0]!.return!();
  expect(getEventListeners(controller.signal, "abort")).toHaveLength(1);
  const next = subscriptions[1]!.next();
  controller.abort();
  expect(await next).toEqual(done);
  expect(await open(controller.signal).next()).toEqual(done);
});

test("a subscription that continues among others counts nothing as missed when the sender has restarted since", async () => {
  const log = new ChannelLog(() => {}, observer, virtualBudget);
  const open = (saved?: SavedPosition) => log.open(Promise.resolve(), { begin: 0, saved }, undefined);
  const first = open();
  let ordinal = 0;
  const push = (generation: number, seq: number) => {
    const place = { generation, index: seq, seq, ordinal: ++ordinal };
    const message = {
      type: "channel-message" as const,
      channel: "c",
      from: "a",
      ...place,
      value: encodeValue(`${generation}.${seq}`),
    };
    log.push({ ...message, missed: 0, restarted: seq === 1 && generation > 1 });
  };
  for (const seq of [1, 2, 3, 4]) push(1, seq);
  for (let i = 0; i < 2; i++) await first.next();
  const saved = first.position;
  for (const seq of [1, 2]) push(2, seq);
  const whole = open(saved);
  for (const [value, restarted] of [
    ["1.3", false],
    ["1.4", false],
    ["2.1", true],
    ["2.2", false],
  ])
    expect(await whole.next()).toMatchObject({ value: { value, missed: 0, restarted } });
  const end = open({ ...saved, a: [1, 4, 4] });
  expect(await end.next()).toMatchObject({ value: { value: "2.1", missed: 0, restarted: true } });
});

test.each([
  { limit: "16,384 messages", count: 16_394, value: encodeValue("") },
  { limit: "32 MiB", count: 14, value: new Uint8Array(8 * 1024 * 1024) },
])("a slow reader loses what exceeds $limit, and gets the number", async ({ count, value }) => {
  const log = new ChannelLog(() => {}, observer, virtualBudget);
  const reader = log.open(Promise.resolve(), { begin: 0, saved: undefined }, undefined);
  for (let seq = 1; seq <= count; seq++) {
    const place = { generation: 1, index: seq, seq, ordinal: seq };
    log.push({
      type: "channel-message" as const,
      channel: "c",
      from: "a",
      ...place,
      value,
      missed: 0,
      restarted: false,
    });
  }
  const kept = log.end - log.start;
  expect([kept, log.at(log.start - 1)]).toEqual([count - 10, undefined]);
  expect((await reader.next()).value).toMatchObject({ seq: 11, missed: 10 });
  expect((await reader.next()).value).toMatchObject({ seq: 12, missed: 0 });
  expect(reader.position).toEqual({ "": [0, 0, 0], a: [1, 12, 12] });
});

test("a reader continues with the oldest kept message, however many were dropped before it", async () => {
  const log = new ChannelLog(() => {}, observer, virtualBudget);
  const reader = log.open(Promise.resolve(), { begin: 0, saved: undefined }, undefined);
  const push = (from: number, to: number) => {
    for (let seq = from; seq <= to; seq++) {
      const place = { generation: 1, index: seq, seq, ordinal: seq };
      log.push({
        type: "channel-message" as const,
        channel: "c",
        from: "a",
        ...place,
        value: encodeValue(seq),
        missed: 0,
        restarted: false,
      });
    }
  };
  const next = async () => (await reader.next()).value as { value: number; missed: number };
  push(1, 16_384 + 1500);
  expect(await next()).toMatchObject({ value: 1501, missed: 1500 });
  expect(await next()).toMatchObject({ value: 1502, missed: 0 });
  push(16_384 + 1501, 16_384 + 3000);
  expect(await next()).toMatchObject({ value: 3001, missed: 1498 });
  expect([log.start, log.end]).toEqual([3000, 16_384 + 3000]);
});

test("a message over the limit of size is kept until the next one", async () => {
  const log = new ChannelLog(() => {}, observer, virtualBudget);
  const reader = log.open(Promise.resolve(), { begin: 0, saved: undefined }, undefined);
  const large = {
    type: "channel-message" as const,
    channel: "c",
    from: "a",
    generation: 1,
    index: 1,
    seq: 1,
    ordinal: 1,
    missed: 0,
    restarted: false,
  };
  log.push({ ...large, value: new Uint8Array(33 * 1024 * 1024) });
  expect((await reader.next()).value).toMatchObject({ seq: 1 });
  log.push({ ...large, seq: 2, index: 2, ordinal: 2, value: encodeValue("small") });
  expect(log.start).toBe(1);
});

test("a sweep drops the messages that had been read at the one before", async () => {
  const { log, push, open } = setUp();
  const reader = open();
  for (const value of ["1", "2"]) push(value);
  await reader.next();
  expect([1, 2, 3].map(() => log.sweep() ?? log.start)).toEqual([0, 1, 1]);
  expect((await reader.next()).value).toMatchObject({ value: "2", missed: 0 });
});

test("a message leaves the log when the slowest subscription has read it, or has ended", async () => {
  const { log, push, open } = setUp();
  const [fast, slow, idle] = [open(), open(), open()];
  for (const value of ["1", "2"]) push(value);
  await Promise.all([fast.next(), fast.next(), slow.next()]);
  void fast.next();
  expect(log.start).toBe(0);
  idle.close();
  expect(log.start).toBe(1);
  await slow.next();
  const next = slow.next();
  expect([log.start, log.at(1)]).toEqual([2, undefined]);
  push("3");
  expect((await next).value).toMatchObject({ value: "3", missed: 0 });
  void slow.next();
  expect(log.start).toBe(3);
  expect(log.latest.get("a")).not.toHaveProperty("value");
});

test("read messages stay for a further subscription if the program uses positions", async () => {
  const { log, push, open } = setUp();
  const [stays, leaves] = [open(), open()];
  const saved = leaves.position;
  leaves.close();
  push("1");
  await stays.next();
  void stays.next();
  const resumed = log.open(Promise.resolve(), { begin: 0, saved }, undefined);
  expect((await resumed.next()).value).toMatchObject({ value: "1", missed: 0 });
});
