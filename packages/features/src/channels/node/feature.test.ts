/** Channels of the node's zone and channels of several zones belong to two protocol machines. */
import type { Scope } from "@hearsay/node/api/serf-api";
import { expect, test } from "vitest";
import { fakeHost } from "../../../../node/src/testing/fake-host.ts";
import type { ChannelApi } from "./channel-api.ts";
import { channelsFeature } from "./feature.ts";

function setUp(changes: object = {}) {
  const log: string[] = [];
  const [zone, all] = (["zone", "all"] as const).map((scope) => {
    const publish = (channel: string) => log.push(`${scope} ${channel}`);
    const stand = fakeHost({ publish, inBatch: (calls: () => void) => calls() }, scope);
    return { ...stand, calls: channelsFeature.open!(stand.host, undefined)! };
  });
  const settings = { ...zone!.host.settings, place: { zone: "eu-1", region: "eu" }, ...changes };
  const port = (_: unknown, scope: Scope) => (scope === "zone" ? zone : all)!.calls;
  const node = { ...zone!.host.platform, date: () => new Date(0) };
  const api = channelsFeature.api!({ settings, port, node } as never, zone!.calls).members as ChannelApi;
  return { api, log, zone: zone!, all: all! };
}

test("channels with equal names differ by scope and region", async () => {
  const { api, log } = setUp();
  for (const scope of ["zone", "all", "region"] as const) void api.channel("x", { scope }).publish(1);
  // The messages of a turn enter the machine together.
  await Promise.resolve();
  expect(log).toEqual(["zone x", "all x", "all \0eu\0x"]);
});

test("a warning follows when no bridge has taken a message for 15 seconds, and no timer is left", async () => {
  const { api, zone, all } = setUp();
  const { calls, time, lines } = all;
  void api.channel("x").publish(1);
  expect(zone.time.timers).toEqual([]);
  const published = [1, 2, 3].map((value) => api.channel("x", { scope: "all" }).publish(value));
  await Promise.resolve();
  time.advance(10_000);
  // The machines number their messages from the first call.
  calls.onEvent({ type: "channel-published", id: 2 });
  await published[0];
  time.advance(14_999);
  expect(lines).toEqual([]);
  time.advance(15_000);
  expect(lines.map(({ message }) => message)).toEqual([
    "2 cross-zone channel messages are queued: no bridge in this zone has accepted a message for 15 s",
  ]);
  for (const id of [3, 4]) calls.onEvent({ type: "channel-published", id });
  await Promise.all(published);
  expect(time.timers).toEqual([]);
});

test("a channel needs replicated state, its scope, and a name of 1 to 128 bytes that is not reserved", () => {
  const codeOf = (name: unknown, scope: Scope = "zone", changes = {}) => {
    try {
      return setUp(changes).api.channel(name as string, { scope }).name;
    } catch (error) {
      return (error as { code: string }).code;
    }
  };
  const most = "é".repeat(64);
  expect([codeOf("x"), codeOf(most), codeOf("a\0b"), codeOf("x", "all")]).toEqual(["x", most, "a\0b", "x"]);
  const wrong = ["", `${most}x`, 5, undefined, "\0wide\0x"].map((name) => codeOf(name));
  expect([...wrong, codeOf("a\0b", "all")]).toEqual(Array(6).fill("BAD_KEY_NAME"));
  expect([codeOf("x", "zone", { isExtended: false }), codeOf("x", "all", { place: undefined })]).toEqual([
    "UNSUPPORTED",
    "UNSUPPORTED",
  ]);
});
