/** Gossip and a hand-over do less on a link that they would fill. */
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";
import { valueFor } from "../node-swarm/checker.ts";

test("two members without power delay no write to the others", async () => {
  for (const lost of [
    [1, 2],
    [1, 3],
    [2, 4],
    [3, 4],
  ]) {
    await using pool = await createTestPool(5);
    const living = pool.nodes.filter((_, index) => !lost.includes(index));
    for (let i = 0; i < 40; i++) {
      if (i === 10) for (const index of lost) pool.crash(index, { powerCut: true });
      await pool.nodes[0]!.shared.set(`key/${i}`, i);
      await pool.advance(100);
      // Only the writes before the first overdue batch wait for it.
      if (i > 16) expect(living.map((node) => node.shared.get(`key/${i - 2}`))).toEqual([i - 2, i - 2, i - 2]);
    }
  }
});

test("an occasional value above a packet opens no connections", async () => {
  await using pool = await createTestPool(6);
  const setValues = async (first: number) => {
    for (let i = first; i < first + 20; i++) {
      await pool.nodes[0]!.shared.set(`page/${i}`, valueFor(i, 2000));
      await pool.advance(340);
    }
    return pool.nodes.reduce((sum, node) => sum + node.stats().streamsSent, 0);
  };
  const streams = await setValues(0);
  // Push/pulls open streams, too.
  expect((await setValues(20)) - streams).toBeLessThan(10);
  expect(pool.nodes.map((node) => node.shared.count())).toEqual(Array(6).fill(40));
});

test("a sole holder that leaves on 5 kB/s hands over hundreds of keys", async () => {
  await using pool = await createTestPool(2);
  const [leaver, survivor] = pool.nodes;
  pool.setLink(0, { bytesPerSecond: 5000 });
  await leaver!.shared.set("first", 1);
  await pool.advance("8s");
  for (let i = 0; i < 4000; i++) void leaver!.shared.set(`k/${i}`, valueFor(i, 10));
  await pool.until(leaver!.leave(), "5m");
  await pool.until(() => survivor!.shared.count() > 400, "20s");
});
