/** A newcomer that blocks gets its entries, and a newcomer behind a broken link waits for no retry. */

import type { World } from "@hearsay/sim/world/world";
import type { TestPool } from "hearsay/testing";
import { expect, test } from "vitest";
import { keys, setUp } from "./testing/caches.ts";

const worldOf = (pool: TestPool) => (pool as unknown as { world: World<never, never> }).world;

test.each([0, 1])("a deploy keeps all entries if each process blocks %i ms after createCache", async (ms) => {
  const { pool, caches, open, read, write } = await setUp();
  await write(0, 1);
  for (const i of [0, 1, 2]) {
    caches.push(open(await pool.add()));
    if (ms > 0) await pool.advance(ms);
    pool.pause(3 + i, "3s");
    await pool.advance("6s");
    await pool.until(pool.nodes[i]!.leave());
  }
  expect(await read(3)).toEqual([1]);
});

test("entries arrive although the connections to a blocked newcomer end", async () => {
  const { pool, open, read, write } = await setUp();
  await write(0, 1);
  open(await pool.add());
  await pool.advance(1);
  pool.pause(3, "3s");
  await pool.advance("1s");
  const world = worldOf(pool);
  for (const isOn of [true, false]) world.resetStreams(world.nodes[3]!, "into", isOn);
  await pool.advance("6s");
  expect(await read(0)).toEqual([1]);
});

test("behind a broken link, the writes of a newcomer wait for only one attempt to connect", async () => {
  const { pool, all, open, write } = await setUp();
  await write(0, 1);
  const node = await pool.add();
  await pool.advance("2s");
  pool.cut(1, 3);
  const attempt = pool.nodes[1]!.request(node.name, "none", null, { timeoutMs: 10_000 }).catch(() => pool.now());
  await pool.advance("3s");
  const cache = open(node);
  await all(keys.filter((key) => node.owner(key)!.name === node.name).map((key) => cache.delete(key)));
  expect(pool.now()).toBeLessThan(Number(await pool.until(attempt)) + 1000);
});
