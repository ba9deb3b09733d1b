/** The entries that a returning member costs its peers, and members without a share. */

import type { HearsayNode } from "hearsay";
import { createCache } from "hearsay/cache";
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";
import { codeOf, drops, keys, metric, setUp } from "./testing/caches.ts";

const openEmpty = (node: HearsayNode) => createCache(node, { name: "test", maxBytes: 0 });
const absences = ["pause", "partition"].flatMap((fault) => [2, 4].map((nodes) => [fault, nodes] as const));

test.each(absences)(
  "a %s of one of %i members without a write costs only its share, each time",
  async (fault, nodes) => {
    const { pool, read, write, keyAt } = await setUp({ nodes: nodes + 1 });
    pool.crash(nodes);
    const living = pool.nodes.slice(0, nodes);
    for (const [absent, other] of [
      [1, 0],
      [0, 1],
    ] as const) {
      await pool.advance("15s");
      const [own, others] = [keyAt(absent), keys.filter((key) => living[0]!.owner(key)!.name !== `node-${absent}`)];
      await write(other, "old");
      if (fault === "pause") pool.pause(absent, "16s");
      else pool.partition([absent]);
      await pool.advance("15s");
      await write(other, "new", [own]);
      pool.heal();
      await pool.until(() => living.every((node) => node.alive().length === nodes - 1), "5m");
      await pool.advance("3s");
      expect(await read(absent, others)).toEqual(["old"]);
      expect(await read(absent, [own])).not.toContain("old");
    }
    await write(0, "last");
    await pool.until(living[1]!.leave());
    expect(await read(0)).toEqual(["last"]);
  },
);

test.each(["stays", "crashes", "leaves", "is a newcomer and crashes"])(
  "a delete on the other side holds if its owner %s",
  async (fate) => {
    const { pool, caches, read, write, restart } = await setUp({ nodes: 4 });
    const isOfWriter = (key: string) => pool.nodes[2]!.owner(key)!.name === "node-3";
    if (fate.includes("newcomer")) await pool.until(pool.nodes[3]!.leave());
    await pool.advance("15s");
    await write(0, "old");
    pool.partition([2, 3]);
    await pool.advance("15s");
    if (fate.includes("newcomer")) await restart(3);
    await pool.advance("20s");
    const deleted = keys.filter(isOfWriter);
    await pool.until(Promise.all(deleted.map((key) => caches[3]!.delete(key))));
    if (fate === "leaves") await pool.until(pool.nodes[3]!.leave());
    else if (fate !== "stays") pool.crash(3);
    await pool.advance("3s");
    pool.heal();
    await pool.until(() => [0, 1].every((i) => pool.nodes[i]!.member("node-2")!.status === "alive"), "5m");
    await pool.advance("5s");
    expect(await read(0, deleted)).toEqual([undefined]);
  },
);

test.each(["delete", "clear"] as const)(
  "the rejected %s of a member that was cut off holds after its return",
  async (verb) => {
    const { pool, caches, all, read, write } = await setUp();
    await write(0, "old");
    pool.partition([2]);
    await pool.advance("20s");
    await pool.until(() => pool.nodes[2]!.alive().length === 0, "5m");
    const codes = await all(keys.map((key) => codeOf(drops[verb](caches[2], key))));
    expect(new Set(codes)).toEqual(new Set(["TIMED_OUT"]));
    pool.heal();
    await pool.until(() => pool.nodes.every((node) => node.alive().length === 2), "5m");
    await pool.advance("3s");
    expect(await read(0)).toEqual([undefined]);
  },
);

test("a member with maxBytes 0 makes all calls, and takes no entries with it", async () => {
  const { pool, caches, read, write } = await setUp();
  const node = await pool.add();
  const script = (caches[3] = openEmpty(node));
  await write(3, 1);
  expect([await read(3), await pool.until(script.delete("key-0")), metric(node, "bytes")]).toEqual([[1], true, 0]);
  await pool.until(script.clear());
  await pool.until(Promise.all(keys.map((key) => script.fetch(key, () => 2))));
  pool.crash(3);
  expect(await read(0)).toEqual([2]);
});

test.each([
  ["has left", [undefined, false, undefined]],
  ["has failed", Array(3).fill("TIMED_OUT")],
  ["was never reached", Array(3).fill("TIMED_OUT")],
])("with maxBytes 0, and an owner that %s, reads miss and writes end with %j", async (fate, outcomes) => {
  const { pool, all, write } = await setUp({ nodes: 1 });
  await write(0, 1, ["k"]);
  await pool.add();
  await pool.advance("2s");
  if (fate === "has left") await pool.until(pool.nodes[0]!.leave());
  else pool.partition([1]);
  if (fate === "was never reached") {
    pool.crash(1);
    await pool.restart(1);
  }
  const script = openEmpty(pool.nodes[1]!);
  await pool.advance("30s");
  expect(await pool.until(Promise.all([script.get("k"), script.fetch("k", () => 2)]), 1)).toEqual([undefined, 2]);
  expect(await all([script.set("a", 1), script.delete("k"), script.clear()].map(codeOf))).toEqual(outcomes);
});

test.each([1, 2, 3, 4])(
  "deletes hold if the sides of a partition take over at different times (seed %i)",
  async (seed) => {
    await using pool = await createTestPool({ nodes: 5, seed });
    const [, cache] = pool.nodes.slice(0, 2).map((node) => createCache(node, { name: "test", maxBytes: 1e6 }));
    const forAll = (call: (key: string) => Promise<unknown>) => pool.until(Promise.all(keys.map(call)));
    await forAll((key) => cache!.set(key, "old"));
    await pool.advance("15s");
    pool.partition([0]);
    await pool.until(() => pool.nodes[1]!.member("node-0")!.status === "failed");
    await forAll((key) => cache!.delete(key));
    await pool.advance("30s");
    pool.heal();
    await pool.until(() => pool.nodes.every((node) => node.alive().length === 4), "5m");
    await pool.advance("3s");
    expect(await forAll((key) => cache!.get(key))).not.toContain("old");
  },
);

test("a member that is cut off briefly, and takes over no keys, outdates only its own share", async () => {
  await using pool = await createTestPool({ nodes: Array(5).fill({ hostGraceMs: 500 }), seed: 1 });
  const [cache, cutOff] = pool.nodes.map((node) => createCache(node, { name: "test", maxBytes: 1e6 }));
  const forAll = (some: string[], call: (key: string) => Promise<unknown>) => pool.until(Promise.all(some.map(call)));
  await pool.advance("10s");
  const share = keys.filter((key) => pool.nodes[0]!.owner(key)!.name === "node-1");
  pool.partition([1]);
  await pool.until(() => pool.nodes[0]!.member("node-1")!.status === "failed");
  await forAll(keys, (key) => cache!.set(key, "old"));
  await forAll(share, (key) => cutOff!.delete(key));
  pool.heal();
  await pool.until(() => pool.nodes.every((node) => node.alive().length === 4), "2m");
  await pool.advance("3s");
  const expected = keys.map((key) => (share.includes(key) ? undefined : "old"));
  expect(await forAll(keys, (key) => cache!.get(key))).toEqual(expected);
});
