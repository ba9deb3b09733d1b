/** Channels of the node's zone and those of several zones belong to two protocol machines. */

import type { Logger } from "@hearsay/node/api";
import type { CommandRunner } from "@hearsay/node/serf-calls";
import { expect, test } from "vitest";
import { FakeTime } from "../../../../node/src/testing/fake-time.ts";
import type { ChannelEvent } from "../protocol/channels.ts";
import type { ReceivedMessage } from "../protocol/types.ts";
import { nameIn, wideText, withoutMark } from "./channel-text.ts";
import { ScopedChannelCalls, type WideChannelRunner } from "./scoped-calls.ts";

function setUp(hasLevels: boolean) {
  const log: string[] = [];
  const machine = (where: string) => ({
    publish: (channel: string) => log.push(`${where} publish ${JSON.stringify(channel)}`),
    subscribe: (channel: string) => void log.push(`${where} subscribe ${JSON.stringify(channel)}`),
    unsubscribe: (channel: string) => void log.push(`${where} unsubscribe ${JSON.stringify(channel)}`),
  });
  const received: string[] = [];
  const warnings: string[] = [];
  const time = new FakeTime();
  const commands = { closed: false, requireOpen() {}, run: <T>(command: (now: number) => T) => command(0) };
  const others = { channels: machine("wide"), runChannels: commands.run } as unknown as WideChannelRunner;
  const calls = new ScopedChannelCalls(
    machine("zone"),
    commands as unknown as CommandRunner,
    time,
    ({ channel }) => void received.push(channel),
    hasLevels ? others : undefined,
    { warn: (_: object, line: string) => void warnings.push(line) } as Logger,
  );
  return { calls, log, received, time, warnings };
}

const message = (channel: string) => ({ type: "channel-message", channel }) as ChannelEvent & ReceivedMessage;
const [all, region] = [wideText("x", "all", "eu"), wideText("x", "region", "eu")];

test("each call and message reaches the channel of its scope", async () => {
  const { calls, log, received } = setUp(true);
  const value = Uint8Array.of(1);
  const published = ["x", all, region].map((channel) => calls.publish(channel, value, undefined));
  const ready = calls.subscribe(all, {}, undefined);
  await calls.unsubscribe("x");
  expect(log).toEqual([
    'zone publish "x"',
    'wide publish "x"',
    String.raw`wide publish "\u0000eu\u0000x"`,
    'wide subscribe "x"',
    'zone unsubscribe "x"',
  ]);
  calls.onEvent(message("x"));
  calls.onWideEvents([message("x"), { type: "channel-ready", channel: "x" }]);
  expect(received).toEqual(["x", all]);
  await ready;
  // The numbers of the two machines are independent.
  calls.onEvent({ type: "channel-published", id: 1 });
  await published[0];
  published.push(calls.publish("x", value, undefined));
  const rejected = published.slice(1).map((waiting) => expect(waiting).rejects.toThrow("closed"));
  calls.close(new Error("closed"));
  await Promise.all(rejected);
});

test("a warning follows when no bridge has taken a message for 15 seconds, and no timer is left", async () => {
  const { calls, time, warnings } = setUp(true);
  const value = Uint8Array.of(1);
  void calls.publish("x", value, undefined);
  expect(time.timers).toEqual([]);
  const published = [1, 2, 3].map(() => calls.publish(all, value, undefined));
  time.advance(10_000);
  // The machine numbers its messages from the first call.
  calls.onWideEvents([{ type: "channel-published", id: 2 }]);
  await published[0];
  time.advance(14_999);
  expect(warnings).toEqual([]);
  time.advance(15_000);
  expect(warnings).toEqual([
    "2 messages to channels of other zones wait: no bridge of this zone has taken any for 15 s",
  ]);
  calls.onWideEvents([3, 4].map((id) => ({ type: "channel-published", id })));
  await Promise.all(published);
  expect(time.timers).toEqual([]);
});

test("a node without levels has no channels of several zones", async () => {
  const { calls } = setUp(false);
  expect(() => calls.publish(all, Uint8Array.of(1), undefined)).toThrow(
    expect.objectContaining({ code: "UNSUPPORTED" }),
  );
  calls.onWideEvents([]);
});

test("the texts of channels with equal names differ by scope and region", () => {
  const texts = ["x", all, region, wideText("x", "region", "us")];
  expect(new Set(texts).size).toBe(4);
  expect(texts.map(nameIn)).toEqual(["x", "x", "x", "x"]);
  expect(texts.map((text) => withoutMark(text) === undefined)).toEqual([true, false, false, false]);
});
