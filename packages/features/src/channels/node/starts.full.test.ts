/** Where a subscription begins, and how long it waits, in whole nodes of the test pool. */
import type { ChannelMessage, HearsayNode } from "hearsay";
import { createTestPool, type TestPool } from "hearsay/testing";
import { describe, expect, test } from "vitest";

async function listen(pool: TestPool, node: HearsayNode) {
  const subscription = node.channel("x").subscribe({ self: false });
  const got: ChannelMessage[] = [];
  void (async () => {
    for await (const message of subscription) got.push(message);
  })().catch(() => {});
  await pool.until(subscription.ready);
  return () => got.map(({ value, missed }) => `${String(value).trim()}${missed > 0 ? ` -${missed}` : ""}`);
}

const publish = (pool: TestPool, value: string | number) => pool.until(pool.nodes[0]!.channel("x").publish(value));

test.each([1, 2])("a subscription gets and counts nothing of a sender's processes before it: seed %i", async (seed) => {
  await using pool = await createTestPool({ nodes: 4, seed });
  await listen(pool, pool.nodes[1]!);
  for (let i = 0; i < 20; i++) await publish(pool, `old ${i}`.padEnd(3000));
  await pool.restart(0, { wait: false });
  await publish(pool, "between");
  await pool.advance("5s");
  const late = [await listen(pool, pool.nodes[2]!), await listen(pool, pool.nodes[3]!)];
  await pool.restart(0, { wait: false });
  await publish(pool, "new");
  await pool.advance("10s");
  expect(late.map((got) => got())).toEqual([["new"], ["new"]]);
});

test.each([1, 2])(
  "a member that subscribed later does not name the start for a failed sender: seed %i",
  async (seed) => {
    await using pool = await createTestPool({ nodes: 4, seed });
    await listen(pool, pool.nodes[1]!);
    await publish(pool, "old");
    await pool.advance("1s");
    pool.partition([3]);
    const got = await listen(pool, pool.nodes[3]!);
    await publish(pool, 1);
    await pool.advance("2s");
    await listen(pool, pool.nodes[2]!);
    await publish(pool, 2);
    pool.crash(0);
    await pool.advance("10s");
    pool.heal();
    await pool.advance("60s");
    expect(got()).toEqual(["1", "2"]);
  },
);

describe("a subscriber that first hears of a process from a later subscriber", () => {
  /** Node 0 is cut off and publishes 1 and 2. Node 2 subscribes in between, and then brings only the second message to node 1. */
  async function hearOfSender(pool: TestPool, earlier: "has crashed" | "has left" | "is unknown") {
    let got = await listen(pool, pool.nodes[1]!);
    await publish(pool, 0);
    if (earlier === "has left") await pool.until(pool.nodes[0]!.leave());
    else pool.crash(0);
    await pool.advance("5s");
    pool.partition([0]);
    if (earlier === "is unknown") got = await listen(pool, await pool.restart(1, { wait: false }));
    await pool.restart(0, { wait: false });
    await publish(pool, 1);
    await pool.advance("5s");
    await listen(pool, pool.nodes[2]!);
    pool.partition([1]);
    await pool.advance("60s");
    await publish(pool, 2);
    pool.partition([0]);
    await pool.until(() => pool.nodes[1]!.alive().some(({ name }) => name === pool.nodes[2]!.name));
    return () => got().filter((value) => value !== "0");
  }

  test.each([
    ["has crashed", "60s"],
    ["has left", "5s"],
    ["is unknown", "5s"],
  ] as const)("gets all messages, if the earlier process %s and the sender returns after %s", async (earlier, time) => {
    await using pool = await createTestPool(3);
    const got = await hearOfSender(pool, earlier);
    await pool.advance(time);
    pool.heal();
    await pool.advance("60s");
    expect(got()).toEqual(["1", "2"]);
  });

  test("counts the first messages at once, if the process has ended with them", async () => {
    await using pool = await createTestPool(3);
    const got = await hearOfSender(pool, "has crashed");
    await pool.advance("5s");
    pool.crash(0);
    pool.heal();
    await pool.restart(0, { wait: false });
    await publish(pool, 3);
    await pool.advance("20s");
    expect(got()).toEqual(["2 -1", "3"]);
  });

  test("waits only seconds for a sender that it has never met", async () => {
    await using pool = await createTestPool(3);
    const got = await hearOfSender(pool, "is unknown");
    await pool.advance("20s");
    expect(got()).toEqual(["2"]);
  });
});

test("a paused subscriber dates messages by their publication, and gives a later subscription none of them", async () => {
  const longTimeouts = { config: { suspicionMult: 200 } };
  await using pool = await createTestPool({ nodes: [longTimeouts, longTimeouts, longTimeouts] });
  const kept = await listen(pool, pool.nodes[1]!);
  await publish(pool, "first");
  // A packet can bring that message before the connection is open.
  await pool.advance("1s");
  pool.pause(1, "9s");
  pool.nodes[0]!.channel("x")
    .publish("old")
    .catch(() => {});
  await pool.advance("100ms");
  pool.crash(0);
  await pool.advance("5s");
  const got = await listen(pool, pool.nodes[2]!);
  await pool.advance("30s");
  expect([kept(), got()]).toEqual([["first", "old"], []]);
});

test("the first message of a sender that restarted a while ago waits for no timer, and briefly for a frozen subscriber", async () => {
  await using pool = await createTestPool(3);
  const got = await listen(pool, pool.nodes[1]!);
  await listen(pool, pool.nodes[2]!);
  const delayAfterRestart = async (change: () => void) => {
    await pool.until(pool.nodes[0]!.leave());
    await pool.restart(0, { wait: false });
    await pool.advance("20s");
    change();
    const [began, count] = [pool.now(), got().length];
    await publish(pool, "new");
    await pool.until(() => got().length > count);
    return pool.now() - began;
  };
  await publish(pool, "first");
  expect(await delayAfterRestart(() => {})).toBeLessThan(20);
  expect(await delayAfterRestart(() => pool.pause(2, "4s"))).toBeLessThan(300);
});

test.each([
  { when: "its join", healMs: 4000, earliest: 4000, latest: 9000 },
  { when: "ten seconds after its start", healMs: 60_000, earliest: 9900, latest: 10_100 },
])("the subscription of a node that has not joined is ready at $when", async ({ healMs, earliest, latest }) => {
  await using pool = await createTestPool(2);
  pool.crash(1);
  await pool.advance("5s");
  pool.partition([1]);
  const began = pool.now();
  const node = await pool.restart(1, { wait: false });
  let readyMs = Number.POSITIVE_INFINITY;
  void node
    .channel("x")
    .subscribe()
    .ready.then(() => (readyMs = pool.now() - began));
  await pool.advance(Math.max(0, began + healMs - pool.now()));
  pool.heal();
  await pool.until(() => readyMs < Number.POSITIVE_INFINITY);
  expect(readyMs).toBeGreaterThanOrEqual(earliest);
  expect(readyMs).toBeLessThan(latest);
});

test("a resumed subscription that has forgotten a sender counts none of the messages that it has read as missed", async () => {
  const brief = { channels: { maxAgeMs: 2000 } };
  await using pool = await createTestPool({ nodes: [brief, brief, brief] });
  await listen(pool, pool.nodes[1]!);
  const earlier = pool.nodes[2]!.channel("x").subscribe();
  await pool.until(earlier.ready);
  await pool.advance("2s");
  await publish(pool, "read");
  await pool.until(earlier.next());
  const { position } = earlier;
  pool.crash(0);
  await pool.advance("3s");
  const later = (await pool.restart(2, { wait: false })).channel("x").subscribe({ position });
  await pool.advance("20s");
  await pool.restart(0, { wait: false });
  await publish(pool, "new");
  expect((await pool.until(later.next())).value).toMatchObject({ value: "new", missed: 0 });
});
