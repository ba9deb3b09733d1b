/** The live memory of retained messages; needs access to the garbage collector. */
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import type { HearsayNode } from "hearsay";
import { createTestPool, type TestPool } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";

setFlagsFromString("--expose-gc");
const collect = runInNewContext("gc") as () => void;

function liveBytes(): number {
  // The second collection ends the release of the buffers that the first one has found.
  collect();
  collect();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

const range = (count: number) => Array.from({ length: count }, (_, i) => i);

async function start(options: Parameters<typeof createTestPool>[0]): Promise<TestPool> {
  const pool = await createTestPool(options);
  onTestFinished(() => pool.close());
  return pool;
}

/** Reads the first channels. Returns the count of their messages. */
async function listen(pool: TestPool, node: HearsayNode, channels: number) {
  const heard = { count: 0 };
  const subscriptions = range(channels).map((i) => node.channel(`room/${i}`).subscribe());
  for (const messages of subscriptions)
    void (async () => {
      for await (const _ of messages) heard.count++;
    })();
  await pool.until(Promise.all(subscriptions.map(({ ready }) => ready)));
  return heard;
}

/** Publishes a run of messages of this stored size to each of these channels. */
function publish(pool: TestPool, channels: readonly number[], run: number, bytes: number) {
  const value = new Uint8Array(bytes - 1);
  const calls = channels.flatMap((i) => range(run).map(() => pool.nodes[0]!.channel(`room/${i}`).publish(value)));
  return pool.until(Promise.all(calls));
}

test.each([
  { bytes: 20, run: 10 },
  { bytes: 300, run: 200 },
])("in a long log, a message of $bytes bytes takes at most 80 further bytes on each side", async ({ bytes, run }) => {
  const pool = await start(2);
  const channels = range(40);
  const heard = await listen(pool, pool.nodes[1]!, channels.length + 1);
  // Compiles the code, in a channel of its own.
  for (const _ of range(20)) await publish(pool, [channels.length], 200, bytes);
  await publish(pool, channels, 1, bytes);
  const before = liveBytes();
  // Twice the retention, so that the logs also drop messages.
  for (const _ of range(2000 / run)) await publish(pool, channels, run, bytes);
  await pool.advance("2s");
  expect(heard.count).toBe(4000 + channels.length * 2001);
  expect((liveBytes() - before) / (2 * channels.length * 1024) - bytes).toBeLessThanOrEqual(80);
});

test.each([1, 64])("messages of %i bytes in long logs take at most twice maxTotalBytes", async (bytes) => {
  const maxTotalBytes = 4 * 1024 * 1024;
  const pool = await start({ nodes: [{ channels: { maxTotalBytes } }] });
  const channels = range(80);
  await publish(pool, channels, 1, bytes);
  const before = liveBytes();
  for (const _ of range(8)) await publish(pool, channels, 100, bytes);
  expect(liveBytes() - before).toBeLessThan(2 * maxTotalBytes);
});

test("a quiet channel reserves no space for further messages", async () => {
  const pool = await start(2);
  const channels = range(10_000);
  const before = liveBytes();
  const heard = await listen(pool, pool.nodes[1]!, channels.length);
  await publish(pool, channels, 1, 50);
  await publish(pool, channels.slice(channels.length / 2), 1, 50);
  await pool.advance("2s");
  expect(heard.count).toBe(1.5 * channels.length);
  // Both nodes together. The limit is 1 % above the measured value on Node.js 20.
  expect((liveBytes() - before) / channels.length).toBeLessThanOrEqual(17_820);
});
