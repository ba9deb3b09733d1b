/** Calls for which the machine has no space yet. */
import { getEventListeners } from "node:events";
import type { TimeSource } from "@hearsay/node/time/scheduler";
import { expect, test } from "vitest";
import { channelRefusal } from "../protocol/model/types.ts";
import { ChannelCalls } from "./channel-calls.ts";

const turn = () => new Promise((resolve) => setImmediate(resolve));

/** A machine that takes `space` messages. */
function setUp() {
  const machine = {
    space: 0,
    sent: [] as string[],
    publish(channel: string, [value]: Uint8Array) {
      if (machine.space === 0) return undefined;
      machine.space--;
      return machine.sent.push(`${channel}${value}`);
    },
    subscribe() {},
    unsubscribe() {},
    askListeners() {},
    inBatch: (calls: () => void) => calls(),
    withdraw() {},
    setJoining() {},
    setBackpressure() {},
    backlog() {},
  };
  const commands = { closed: false, requireOpen() {} };
  const time = { now: () => 0, wallNow: () => 0 } as TimeSource;
  const calls = new ChannelCalls({
    commands,
    time,
    run: (command) => command(machine as never, 0),
    find: () => undefined,
    joinWaitMs: () => 0,
    listener: () => {},
  });
  const settled: string[] = [];
  const publish = (channel: string, value: number, signal?: AbortSignal) => {
    const note = (how: string) => settled.push(`${channel}${value} ${how}`);
    void calls.publish(channel, Uint8Array.of(value), 0, signal).then(
      () => note("published"),
      (error) => note(error.message),
    );
  };
  /** A subscriber has the message with this number, which makes space. */
  const received = async (id: number) => {
    await turn();
    machine.space++;
    calls.onEvent({ type: "channel-published", id });
    calls.onEvent({ type: "channel-space", channel: "c" });
    calls.drained();
    await turn();
  };
  return { machine, commands, calls, publish, received, settled };
}

test("messages that wait are sent in order as soon as there is space", async () => {
  const { machine, publish, received, settled } = setUp();
  machine.space = 1;
  for (const value of [1, 2, 3]) publish("c", value);
  await turn();
  expect(machine.sent).toEqual(["c1"]);
  machine.space = 1;
  // Only messages of its own channel are ahead of a message.
  publish("c", 4);
  publish("d", 5);
  await turn();
  expect(machine.sent).toEqual(["c1", "d5"]);
  await received(1);
  await received(2);
  await received(3);
  expect(machine.sent).toEqual(["c1", "d5", "c2", "c3", "c4"]);
  expect(settled).toEqual(["c1 published", "d5 published", "c2 published"]);
});

test("a small message does not overtake a large one that waits; later ones are sent at once again", async () => {
  const { machine, publish, received } = setUp();
  for (const value of [9, 1]) publish("c", value);
  const { publish: take } = machine;
  let largest = 5;
  machine.publish = (channel, value) => (value[0]! > largest ? undefined : take(channel, value));
  await received(0);
  expect(machine.sent).toEqual([]);
  largest = 9;
  await received(0);
  expect(machine.sent).toEqual(["c9", "c1"]);
  machine.space = 1;
  publish("c", 2);
  await turn();
  expect(machine.sent).toEqual(["c9", "c1", "c2"]);
});

test("a closed node refuses messages and subscriptions", async () => {
  const { machine, calls, commands } = setUp();
  machine.space = 1;
  commands.requireOpen = () => {
    throw new Error("closed");
  };
  await expect(calls.publish("c", Uint8Array.of(1), 0, undefined)).rejects.toThrow("closed");
  await expect(calls.subscribe("c", {})).rejects.toThrow("closed");
  expect(machine.sent).toEqual([]);
});

test("an aborted message is not sent, and a close rejects all that wait; no listener is left", async () => {
  const { machine, calls, publish, received, settled } = setUp();
  const controllers = [new AbortController(), new AbortController()];
  publish("c", 1, controllers[0]!.signal);
  publish("c", 2, controllers[1]!.signal);
  publish("c", 3, controllers[1]!.signal);
  controllers[0]!.abort();
  await received(0);
  expect(machine.sent).toEqual(["c2"]);
  calls.stop(new Error("closed"));
  await turn();
  expect(settled).toEqual([expect.stringContaining("c1"), "c2 closed", "c3 closed"]);
  for (const { signal } of controllers) expect(getEventListeners(signal, "abort")).toEqual([]);
});

test("a message whose signal was aborted before the call is not sent", async () => {
  const { machine, calls } = setUp();
  machine.space = 1;
  await expect(calls.publish("c", Uint8Array.of(1), 0, AbortSignal.abort())).rejects.toMatchObject({ code: "ABORTED" });
  expect(machine.sent).toEqual([]);
});

test("a resolved call leaves no listener, and one that the machine refuses rejects", async () => {
  const { machine, calls, publish, received, settled } = setUp();
  const { signal } = new AbortController();
  machine.space = 1;
  publish("c", 1, signal);
  expect(getEventListeners(signal, "abort")).toHaveLength(1);
  await received(1);
  expect(getEventListeners(signal, "abort")).toEqual([]);
  const refuse = () => {
    throw new RangeError("there are 1024 already");
  };
  Object.assign(machine, { publish: refuse, subscribe: refuse });
  publish("d", 2, signal);
  await expect(calls.subscribe("d", {})).rejects.toMatchObject({ code: "CHANNEL_FULL" });
  await turn();
  expect([settled, getEventListeners(signal, "abort")]).toEqual([["c1 published", "d2 there are 1024 already"], []]);
});

test("a subscription is ready when the machine says so, and continues where it ended", async () => {
  const { machine, calls } = setUp();
  const begun: unknown[] = [];
  machine.subscribe = (...args: unknown[]) => void begun.push(args);
  let ready = 0;
  const position = { "": [-500, 0, 0], a: [7, 8, 9] } as const;
  const subscribed = [calls.subscribe("c", position), calls.subscribe("d", {})];
  for (const one of subscribed)
    void one.then(
      () => ready++,
      () => {},
    );
  expect(begun).toEqual([
    ["c", 0, new Map([["a", { generation: 7, index: 8, seq: 9 }]]), 501],
    ["d", 0, new Map(), 0],
  ]);
  calls.onEvent({ type: "channel-ready", channel: "c", starts: new Map() });
  await subscribed[0];
  await calls.unsubscribe("d");
  await expect(subscribed[1]).rejects.toMatchObject({ code: "ABORTED" });
  expect(ready).toBe(1);
  // Further subscriptions of a ready channel need not wait.
  await calls.subscribe("c", {});
});

test("what the bridges of the zone refuse rejects, and messages that wait for space are tried again", async () => {
  const { machine, calls, publish, settled } = setUp();
  machine.space = 2;
  publish("c", 1);
  publish("d", 2);
  publish("c", 3);
  const refused = expect(calls.subscribe("c", {})).rejects.toMatchObject({ code: "CHANNEL_FULL" });
  const ready = calls.subscribe("d", {});
  machine.space = 1;
  calls.onEvent({ type: "channel-refused", channel: "c", ids: [1] });
  calls.drained();
  await refused;
  expect([settled, machine.sent.length]).toEqual([[`c1 ${channelRefusal}`], 3]);
  calls.onEvent({ type: "channel-ready", channel: "d", starts: new Map() });
  await ready;
});

test("at most 65,536 messages wait for space", async () => {
  const { calls } = setUp();
  const value = Uint8Array.of(1);
  const waiting = Array.from({ length: 65_536 }, () => calls.publish("c", value, 0, undefined));
  await expect(calls.publish("c", value, 0, undefined)).rejects.toMatchObject({ code: "CHANNEL_FULL" });
  const ended = Promise.allSettled(waiting);
  calls.stop(new Error("closed"));
  expect((await ended).every(({ status }) => status === "rejected")).toBe(true);
});
