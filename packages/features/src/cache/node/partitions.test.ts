/** Once the sides of a partition have met, no member serves a value that the other side has removed. */
import { expect, test } from "vitest";
import { keys, setUp } from "./testing/caches.ts";

/** Two members have stored "old" under all keys, and then declared each other failed. */
async function split() {
  const scene = await setUp({ nodes: 2 });
  const { pool, write } = scene;
  const keyOfFirst = scene.keyAt(0);
  await write(0, "old");
  pool.partition([1]);
  await pool.until(() => pool.nodes.every((node) => node.members().some(({ status }) => status === "failed")));
  await pool.advance("2s");
  /** Ends the partition. The member with this index is the first to meet member 1. */
  function meet(index: number) {
    const { address, port } = pool.nodes[1]!.member("node-1")!;
    pool.heal();
    return pool.until(pool.nodes[index]!.join([`${address}:${port}`]));
  }
  return { ...scene, keyOfFirst, meet };
}

test.each([
  { clears: true, value: undefined },
  { clears: false, value: "old" },
])("a clear is a write that drops the other side's entries: cleared $clears, $value", async ({ clears, value }) => {
  const { pool, caches, read, meet, keyOfFirst } = await split();
  if (clears) await pool.until(caches[1].clear());
  await meet(0);
  await pool.until(() => pool.nodes.every((node) => node.alive().length === 1));
  await pool.advance("3s");
  expect(await read(0, [keyOfFirst])).toEqual([value]);
});

test("a member that has started during a partition serves no old value while it awaits the other side's first answer", async () => {
  const { pool, caches, open, all, read, write, meet } = await split();
  const newcomer = await pool.add();
  caches[2] = open(newcomer);
  await pool.advance("3s");
  await write(0, "old");
  await all(keys.map((key) => caches[1].delete(key)));
  const own = keys.filter((key) => newcomer.owner(key)!.name === newcomer.name);
  expect(await read(2, own)).toContain("old");
  const reads = new Promise((resolve) => {
    newcomer.once("member-join", () => resolve(Promise.all(own.map((key) => caches[2].get(key)))));
  });
  await meet(2);
  expect(await pool.until(reads)).toEqual(own.map(() => undefined));
});
