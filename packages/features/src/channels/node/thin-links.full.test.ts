/** The cost and the speed of a channel's repair on thin and on long links, in whole nodes of the test pool. */
import { createTestPool, type TestLink, type TestPool } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";

const thin = { bytesPerSecond: 32_000, delayMs: 50 };
const watched = 4;

/** Node 0 publishes to four subscribers. `delays` has the time that each message took to the one behind this link: ms. */
async function subscribed(link: TestLink) {
  const pool = await createTestPool({ nodes: new Array(5).fill({ compression: false }) });
  onTestFinished(() => pool.close());
  const subscriptions = pool.nodes.slice(1).map((node) => node.channel<{ at: number }>("x").subscribe());
  await pool.until(Promise.all(subscriptions.map(({ ready }) => ready)));
  const delays: number[] = [];
  void (async () => {
    for await (const { value } of subscriptions.at(-1)!) delays.push(pool.now() - value.at);
  })().catch(() => {});
  const channel = pool.nodes[0]!.channel("x");
  const publish = async (count: number, bytes: number, everyMs = 0) => {
    for (let i = 0; i < count; i++) {
      channel.publish({ at: pool.now(), text: "x".repeat(bytes) }).catch(() => {});
      if (everyMs > 0) await pool.advance(everyMs);
    }
  };
  await publish(1, 0, 4000);
  delays.length = 0;
  pool.setLink(watched, link);
  const slowestOf = async (count: number) => {
    await pool.until(() => delays.length === count, "60s");
    return Math.max(...delays);
  };
  return { pool, delays, publish, slowestOf };
}

test.each<[string, (pool: TestPool) => void]>([
  ["stays", () => {}],
  ["loses power", (pool) => pool.crash(0, { powerCut: true })],
])("a burst takes at most 1.8 times the time of a thin link, if its sender %s", async (_, fault) => {
  const { pool, publish, slowestOf } = await subscribed(thin);
  await publish(200, 2000);
  await pool.advance("1s");
  fault(pool);
  expect(await slowestOf(200)).toBeLessThan(1.8 * 12_500);
});

test("other subscribers pass messages on within 5 s to a thin link that is cut from the sender", async () => {
  const { pool, publish, slowestOf } = await subscribed(thin);
  pool.cut(0, watched);
  await publish(120, 2000, 125);
  expect(await slowestOf(120)).toBeLessThan(5000);
});

test("small messages overtake the bulk of another channel that fills a thin link", async () => {
  const { pool, publish, slowestOf } = await subscribed(thin);
  await pool.until(pool.nodes[watched]!.channel("bulk").subscribe().ready);
  const bulk = pool.nodes[0]!.channel("bulk").publish(new Uint8Array(300_000));
  await publish(40, 20, 200);
  expect(await slowestOf(40)).toBeLessThan(5000);
  await pool.until(bulk);
});

test("a distant subscriber fetches 1,800 packets in a dozen round trips", async () => {
  const { pool, delays, publish, slowestOf } = await subscribed({ delayMs: 75 });
  pool.cut(0, watched);
  await publish(900, 2000);
  expect((await slowestOf(900)) - delays[0]!).toBeLessThan(12 * 150);
});

test.each([1, 2, 3])("a subscriber changes from a thin holder to the fast holder %i", async (fast) => {
  const { pool, publish, slowestOf } = await subscribed({});
  pool.cut(0, watched);
  await publish(400, 2000);
  await pool.advance(100);
  pool.crash(0, { powerCut: true });
  pool.crash((fast % 3) + 1);
  pool.setLink(((fast + 1) % 3) + 1, thin);
  // The thin link would need 25 s.
  expect(await slowestOf(400)).toBeLessThan(15_000);
});

test.each([60, 300])("a sender that is 600 ms away delivers %i messages before it leaves", async (count) => {
  await using pool = await createTestPool({ nodes: new Array(2).fill({ compression: false }) });
  pool.setLink(0, { delayMs: 300 });
  const subscription = pool.nodes[1]!.channel("x").subscribe();
  let received = 0;
  void (async () => {
    for await (const _ of subscription) received++;
  })().catch(() => {});
  await pool.advance("8s");
  const channel = pool.nodes[0]!.channel("x");
  for (let i = 0; i < count; i++) channel.publish("x".repeat(1000)).catch(() => {});
  await pool.until(pool.nodes[0]!.leave());
  await pool.advance("5s");
  expect(received).toBe(count);
});
