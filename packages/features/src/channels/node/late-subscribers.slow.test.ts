/** A subscription of several zones that begins while its bridge lacks old messages. It counts none of them, and each real loss. */

import { createTestPool } from "hearsay/testing";
import { describe, expect, test } from "vitest";

const [sender, bridge, holder, reader] = [0, 1, 2, 3];

/** `bridge` is the only bridge of the zone of `reader`. Members retain four messages for a minute. */
async function federation() {
  const channels = { maxMessages: 4, maxAgeMs: 60_000 };
  const nodes = ["eu", "us", "eu", "us"].map((zone, i) => {
    return { name: `n${i}`, tags: { zone }, levels: { bridges: i === holder ? 1 : 0 }, channels };
  });
  const pool = await createTestPool({ nodes });
  const channel = (i: number) => pool.nodes[i]!.channel<string>("news", { scope: "all" });
  const subscribe = async (i: number) => {
    const seen = { values: [] as string[], missed: 0, told: 0 };
    const messages = channel(i).subscribe({ onMissed: ({ missed }) => void (seen.told += missed) });
    void (async () => {
      for await (const { value, missed } of messages) {
        seen.values.push(value);
        seen.missed += missed;
      }
    })();
    await pool.until(messages.ready);
    return { seen, close: () => messages.close() };
  };
  const publish = (value: string, count = 1) =>
    pool.until(Promise.all(Array.from({ length: count }, () => channel(sender).publish(value))), "1m");
  const deploy = async (...members: number[]) => {
    await pool.until(Promise.all(members.map((i) => pool.nodes[i]!.leave())));
    for (const i of members) await pool.until((await pool.restart(i)).ready());
  };
  await subscribe(holder);
  const ofBridge = await subscribe(bridge);
  await pool.advance("12s");
  return { pool, subscribe, publish, deploy, ofBridge };
}

type Story = (parts: Awaited<ReturnType<typeof federation>>) => Promise<void>;

const stories: Record<string, Story> = {
  "the sender and the bridge have restarted": async ({ pool, publish, deploy }) => {
    await publish("old", 12);
    await pool.advance("3s");
    await deploy(sender, bridge);
  },
  "the zone was cut off, and the old messages have expired": async ({ pool, publish }) => {
    await publish("old");
    pool.partition([bridge, reader]);
    await publish("old", 3);
    await pool.advance("70s");
    pool.heal();
    await pool.advance("40s");
  },
  "the zone was cut off while the sender restarted": async ({ pool, publish, deploy }) => {
    await publish("old");
    pool.partition([bridge, reader]);
    await publish("old", 12);
    await deploy(sender);
    await pool.advance("3s");
    pool.heal();
  },
};

describe.each(Object.entries(stories))("%s", (_, story) => {
  test.each([
    { who: "a member", member: reader },
    { who: "the bridge", member: bridge },
  ])("a new subscription of $who is told of no loss", async ({ member }) => {
    const parts = await federation();
    await using pool = parts.pool;
    await story(parts);
    // A further subscription of a node would begin where the node's first one stands.
    parts.ofBridge.close();
    const { seen } = await parts.subscribe(member);
    await parts.publish("new");
    await pool.advance("30s");
    expect(seen).toEqual({ values: ["new"], missed: 0, told: 0 });
  });

  test("a new subscription is told of the messages that it loses", async () => {
    const parts = await federation();
    await using pool = parts.pool;
    await story(parts);
    const { seen } = await parts.subscribe(reader);
    pool.partition([reader]);
    await parts.publish("new", 12);
    await pool.advance("15s");
    pool.heal();
    await pool.advance("30s");
    expect(seen.values).toEqual(["new", "new", "new", "new"]);
    expect(Math.min(seen.missed, seen.told)).toBeGreaterThan(0);
  });
});

test("a bridge that has only the end of an old process names a start before it: the subscription is told of no loss", async () => {
  const nodes = ["eu", "us", "eu", "us", "eu"].map((zone, i) => {
    return { name: `n${i}`, tags: { zone }, levels: { bridges: 1 }, channels: { maxMessages: 4 } };
  });
  await using pool = await createTestPool({ nodes });
  const channel = (i: number) => pool.nodes[i]!.channel("news", { scope: "all" });
  const publish = (count: number) =>
    pool.until(Promise.all(Array.from({ length: count }, () => channel(sender).publish("text"))));
  await pool.until(channel(bridge).subscribe().ready);
  await publish(1);
  pool.crash(sender);
  await pool.until((await pool.restart(sender)).ready());
  await publish(12);
  await pool.advance("6s");
  await pool.until(Promise.all([sender, bridge].map((i) => pool.nodes[i]!.leave())));
  for (const i of [sender, bridge]) await pool.restart(i, { wait: false });
  channel(bridge).subscribe();
  await pool.advance("1s");
  const losses: unknown[] = [];
  const messages = channel(reader).subscribe({ onMissed: (loss) => losses.push(loss) });
  await pool.until(messages.ready);
  await publish(1);
  const { value } = await pool.until(messages.next());
  await pool.advance("15s");
  expect([value, losses]).toMatchObject([{ seq: 1, missed: 0 }, []]);
});

describe("a new bridge needs half a minute for the messages of a sender's earlier process", () => {
  const links = { thin: { bytesPerSecond: 10_000 }, lossy: { loss: 0.3 } };

  // With these seeds, the earlier process is offered first.
  test.each([
    { link: "thin", seed: 4, silence: "20s" },
    { link: "lossy", seed: 4, silence: "20s" },
    { link: "lossy", seed: 5, silence: "0s" },
  ] as const)("$link link, the sender is silent for $silence: no loss is told", async ({ link, seed, silence }) => {
    const nodes = ["eu", "us", "eu", "us"].map((zone, i) => {
      return { name: `n${i}`, tags: { zone }, levels: { bridges: 2 }, config: { suspicionMult: 30 } };
    });
    await using pool = await createTestPool({ nodes, seed });
    const channel = (i: number) => pool.nodes[i]!.channel<string>("news", { scope: "all" });
    const publish = (value: string, count = 1) =>
      pool.until(Promise.all(Array.from({ length: count }, () => channel(sender).publish(value))));
    for (const i of [bridge, holder]) await pool.until(channel(i).subscribe().ready);
    await publish("old".padEnd(5000), 100);
    await pool.until(pool.nodes[sender]!.leave());
    await pool.until((await pool.restart(sender)).ready());
    await publish("old");

    await pool.until(pool.nodes[reader]!.leave());
    await pool.advance("3s");
    await pool.restart(reader, { wait: false });
    pool.setLink(reader, links[link]);
    if (silence === "0s") pool.setTurn(reader, "400ms");
    // The other bridge does not name the start in time.
    pool.pause(bridge, "4s");
    const losses: unknown[] = [];
    const messages = channel(reader).subscribe({ onMissed: (loss) => losses.push(loss) });
    await pool.until(messages.ready);
    await pool.advance(silence);
    await publish("new");
    const { value } = await pool.until(messages.next());
    await pool.advance("15s");
    expect([value, losses]).toMatchObject([{ value: "new", missed: 0 }, []]);
  });
});
