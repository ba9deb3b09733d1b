/** Subscriptions that follow each other, over a port whose answers and messages take a while, as with a worker thread. */

import { virtualBudget } from "@hearsay/node/testing/budgets";
import { expect, it } from "vitest";
import { encodeValue } from "../../state/node/value-codec.ts";
import type { ChannelPort } from "./channel-calls.ts";
import { ChannelsImplementation } from "./index.ts";
import { DeliveryCounts } from "./metrics.ts";

const message = (seq: number) => ({
  type: "channel-message" as const,
  channel: "x",
  from: "a",
  generation: 1,
  index: seq,
  seq,
  value: encodeValue(`${seq}`, 100),
  missed: 0,
  restarted: false,
  ordinal: seq,
});

const settings = {
  scope: "zone",
  name: "me",
  maxBytes: 1000,
  maxAgeMs: 600_000,
  counts: new DeliveryCounts(),
  losses: { add() {} },
  budget: virtualBudget,
  date: () => new Date(5000),
} as const;

function start() {
  const calls: string[] = [];
  const answers: (() => void)[] = [];
  const call = (name: string) => {
    calls.push(name);
    return new Promise<void>((resolve) => answers.push(resolve));
  };
  const port: ChannelPort = {
    publish: () => call("publish"),
    subscribe: (_name, position) => call(`subscribe ${JSON.stringify(position)}`),
    setBackpressure: async () => {},
    backlog: async () => [],
    subscribers: async () => [],
    unsubscribe: () => call("unsubscribe"),
  };
  const channels = new ChannelsImplementation(port, settings);
  return { calls, answers, channels, channel: channels.channel("x") };
}

const turn = () => new Promise((resolve) => setImmediate(resolve));

it("a subscription gets no late message of the one before it", async () => {
  const { calls, answers, channels, channel } = start();
  const first = channel.subscribe();
  for (const seq of [1, 2]) channels.onMessage(message(seq));
  await first.next();
  const { position } = first;
  first.close();
  const next = channel.subscribe({ position });
  channels.onMessage(message(3));
  expect(calls).toEqual(["subscribe {}", "unsubscribe"]);
  answers[1]!();
  await turn();
  expect(calls[2]).toMatch(/^subscribe .*"a":\[1,1,1\]/);
  answers[2]!();
  for (const seq of [2, 3]) channels.onMessage(message(seq));
  const read = [await next.next(), await next.next()];
  expect(read.map(({ value }) => [value?.value, value?.missed])).toEqual([
    ["2", 0],
    ["3", 0],
  ]);
});

it("a subscription that ends before it could begin is not begun", async () => {
  const { calls, answers, channel } = start();
  channel.subscribe().close();
  const second = channel.subscribe();
  second.close();
  for (const answer of answers) answer();
  await expect(second.ready).rejects.toMatchObject({ code: "ABORTED" });
  expect(calls).toEqual(["subscribe {}", "unsubscribe", "unsubscribe"]);
});

it("a subscription continues only at a valid position", () => {
  const { channel } = start();
  for (const position of [{}, { a: [1, 2, 3] }, { "": [5, 0, 0], a: [0, 0, 0] }])
    expect(() => channel.subscribe({ position: position as never })).not.toThrow();
  for (const position of [null, 5, { a: 5 }, { a: [1, 2] }, { a: [1, 2, 3, 4] }, { a: [1, 2, -1] }, { a: [1, 0.5, 2] }])
    expect(() => channel.subscribe({ position: position as never }), JSON.stringify(position)).toThrow(
      expect.objectContaining({ code: "BAD_OPTION", option: "position" }),
    );
});

it("a subscription that the node refuses ends with the error, and all others end with the node", async () => {
  const subscribe = () => Promise.reject(new Error("too many channels"));
  const port = {
    publish: async () => {},
    subscribe,
    setBackpressure: async () => {},
    backlog: async () => [],
    subscribers: async () => [],
    unsubscribe: async () => {},
  };
  const refused = new ChannelsImplementation(port, settings);
  const subscription = refused.channel("x").subscribe();
  await expect(subscription.ready).rejects.toThrow("too many channels");
  await expect(subscription.next()).rejects.toThrow("too many channels");
  const { channels, channel, calls } = start();
  const next = channel.subscribe().next();
  channels.end();
  expect(await next).toEqual({ done: true, value: undefined });
  expect(calls).toEqual(["subscribe {}", "unsubscribe"]);
});
