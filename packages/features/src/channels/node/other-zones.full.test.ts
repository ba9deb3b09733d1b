/** Channels of all zones, in whole nodes. */

import type { ChannelMessage } from "hearsay";
import { createTestPool } from "hearsay/testing";
import { afterEach, describe, expect, test } from "vitest";
import { freePort, loopback } from "../../../../../tests/loopback.ts";
import { fullOnly } from "../../../../../tests/tiers.ts";
import { Nodes, outcome, variants } from "../../../../node/src/testing/variants.ts";

test("a message for other zones waits while their zone has no bridge, with a warning", async () => {
  const warnings: string[] = [];
  const ignore = () => {};
  const warn = (_: object, text: string) => void (text.includes("channel") && warnings.push(text));
  const logger = { trace: ignore, debug: ignore, info: ignore, warn, error: ignore };
  // Only the first node of each zone can be a bridge.
  const inZone = (zone: string, i: number) => ({ name: `${zone}-${i}`, tags: { zone }, levels: { bridges: 0 } });
  const pool = await createTestPool({
    nodes: [inZone("eu", 0), { ...inZone("eu", 1), logger }, { ...inZone("us", 0), levels: {} }],
  });
  await pool.advance("10s");
  pool.crash(0);
  await pool.advance("10s");
  const channel = pool.nodes[1]!.channel("news", { scope: "all" });
  let published = 0;
  const both = Promise.all([1, 2].map((value) => channel.publish(value).then(() => published++)));
  await pool.advance("40s");
  const warning = "2 cross-zone channel messages are queued: no bridge in this zone has accepted a message for 15 s";
  expect([published, warnings]).toEqual([0, [warning]]);
  await pool.restart(0);
  await pool.until(both, "1m");
  await pool.advance("2m");
  expect(warnings).toHaveLength(1);
});

/** Node 3 subscribes while it is cut off. Node 2 of the other zone publishes in several processes. Returns the values with their `missed`. */
async function subscribeBehindCut(seed: number, restarts: number, downMs = 3000): Promise<number[][]> {
  const channels = { maxAgeMs: 60_000 };
  // Only the first node of each zone is a bridge.
  const nodes = ["eu", "us", "eu", "us"].map((zone) => ({ tags: { zone }, levels: { bridges: 0 }, channels }));
  const pool = await createTestPool({ seed, nodes });
  const channel = (i: number) => pool.nodes[i]!.channel<number>("news", { scope: "all" });
  await pool.until(channel(1).subscribe().ready);
  await pool.advance("8s");
  pool.partition([3]);
  const subscription = channel(3).subscribe();
  const received: ChannelMessage<number>[] = [];
  const reading = (async () => {
    for await (const message of subscription) received.push(message);
  })();
  await pool.until(subscription.ready);
  await pool.advance("1s");
  await pool.until(channel(2).publish(0));
  for (let value = 1; value <= restarts; value++) {
    pool.crash(2);
    await pool.advance(downMs);
    await pool.until((await pool.restart(2)).ready());
    await pool.until(channel(2).publish(value));
  }
  pool.heal();
  await pool.advance("25s");
  await pool.close();
  await reading;
  return received.map(({ value, missed }) => [value, missed]);
}

describe("a subscription that begins behind a cut", () => {
  test.each([1, 2])("gets the earlier processes of a sender in another zone: %i restarts", async (restarts) => {
    const all = Array.from({ length: restarts + 1 }, (_, value) => [value, 0]);
    for (const seed of [1, 2, 3, ...fullOnly(4, 5, 6, 7, 8)])
      expect(await subscribeBehindCut(seed, restarts)).toEqual(all);
  });

  test("counts an earlier process whose messages have expired", async () => {
    for (const seed of [1, 2]) expect(await subscribeBehindCut(seed, 1, 70_000)).toEqual([[1, 1]]);
  });
});

test("a new message does not wait for an earlier process whose messages have expired", async () => {
  const channels = { maxAgeMs: 3000 };
  const nodes = ["eu", "us", "eu", "us"].map((zone) => ({ tags: { zone }, levels: { bridges: 0 }, channels }));
  await using pool = await createTestPool({ nodes });
  const channel = (i: number) => pool.nodes[i]!.channel("news", { scope: "all" });
  const [subscription] = [3, 1, 0].map((i) => channel(i).subscribe());
  await pool.advance("12s");
  pool.partition([1, 3]);
  await pool.advance("1s");
  // The restart rejects this call.
  channel(2)
    .publish("expires")
    .catch(() => {});
  await pool.advance("4s");
  await pool.until((await pool.restart(2)).ready());
  pool.heal();
  await pool.advance("3s");
  await pool.until(channel(2).publish("new"));
  const { value } = await pool.until(subscription!.next(), "1s");
  expect(value).toMatchObject({ value: "new", missed: 1 });
});

test.each([
  { cutMs: 1000, downMs: 100 },
  { cutMs: 11_000, downMs: 3000 },
])("a cut of $cutMs ms ends while a bridge restarts: its first process is not skipped", async ({ cutMs, downMs }) => {
  const nodes = ["eu", "us", "eu", "us"].map((zone) => ({ tags: { zone }, levels: {} }));
  await using pool = await createTestPool({ nodes });
  const channel = (i: number) => pool.nodes[i]!.channel("news", { scope: "all" });
  await pool.advance("12s");
  const seen: unknown[] = [];
  const messages = channel(1).subscribe({ onMissed: () => seen.push("missed") });
  void (async () => {
    for await (const { value } of messages) seen.push(value);
  })();
  await pool.advance("3s");
  pool.partition([0, 2], [1, 3]);
  // The crash can reject this call.
  channel(0)
    .publish("first")
    .catch(() => {});
  await pool.advance(cutMs);
  pool.crash(0);
  await pool.advance(downMs);
  pool.heal();
  await pool.until((await pool.restart(0)).ready());
  await pool.until(channel(0).publish("second"));
  await pool.advance("20s");
  expect(["first,second", "second,missed"]).toContain(seen.join());
});

describe.each(variants)("$where", (variant) => {
  const here = test.skipIf(variant.missing);
  const nodes = new Nodes(variant);
  afterEach(() => nodes.close());

  here("a channel of all zones is another one than that of the zone, and continues at a saved position", async () => {
    const seeds = [`${loopback}:${await freePort()}`, `${loopback}:${await freePort()}`];
    const start = (zone: string, i: number) =>
      nodes.start("web-1", { tags: { zone }, levels: { bind: seeds[i]!, seeds } });
    const [eu, us] = await Promise.all([start("eu", 0), start("us", 1)]);
    for (const node of [eu, us]) await expect.poll(async () => (await node.zones()).bridges).toHaveLength(2);
    const wide = us.channel<number>("x", { scope: "all" });
    const [messages, others] = [wide.subscribe(), us.channel("x").subscribe()];
    await Promise.all([messages.ready, others.ready]);
    const numbers = Array.from({ length: 600 }, (_, i) => i);
    await Promise.all(numbers.map((i) => eu.channel("x", { scope: "all" }).publish(i)));
    const received: number[] = [];
    for await (const { from, value, missed } of messages) {
      expect([from, missed]).toEqual(["web-1.eu", 0]);
      if (received.push(value) === 300) break;
    }
    const later = wide.subscribe({ position: messages.position });
    for await (const { value } of later) if (received.push(value) === 600) break;
    expect(received).toEqual(numbers);
    await us.channel("x").publish("here");
    expect((await others.next()).value).toMatchObject({ from: "web-1", value: "here", seq: 1 });
    expect(await outcome(async () => eu.channel("x", { scope: "region" }))).toBe("UNSUPPORTED");
  });
});
