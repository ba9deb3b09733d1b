/** Writes that have to wait: for a hand-over, for a silent owner, or in a leave. */

import { createCache, keyvStore } from "hearsay/cache";
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";
import { codeOf, drops, keys, keysOf, setUp } from "./testing/caches.ts";

const causes = ["stall", "pause", "lost machine", "cut", "cut and restart", "leave", "join"];

test.each(causes)("a set that waits in a %s undoes no later delete or set", async (cause) => {
  const { pool, caches, all, read, write, open, restart } = await setUp();
  await write(0, "x".repeat(5000), keysOf(230).slice(30));
  if (cause === "stall" || cause === "pause") pool.pause(2, cause === "stall" ? 450 : 8000);
  else if (cause === "lost machine") pool.crash(2, { powerCut: true });
  else if (cause.startsWith("cut")) pool.cut(0, 2);
  else {
    if (cause === "join") open(await pool.add());
    else void pool.nodes[2]!.leave();
    pool.setLink(cause === "join" ? 3 : 2, { bytesPerSecond: 150_000 });
    await pool.advance(500);
  }
  const early = keys.map((key) => caches[0].set(key, "old"));
  await pool.advance(330);
  await all(keys.map((key, i) => (i % 2 ? caches[1].delete(key) : caches[1].set(key, "new"))));
  if (cause === "cut and restart") {
    pool.crash(2);
    await restart(2);
  }
  pool.heal();
  await all(early.map(codeOf));
  await pool.advance("6s");
  expect(new Set(await read(1))).toEqual(new Set([undefined, "new"]));
});

test.each(["delete", "clear"] as const)("a newcomer's set undoes no %s at the earlier owner", async (verb) => {
  const { pool, caches, all, read, open } = await setUp();
  const node = await pool.add();
  await pool.advance("2s");
  pool.pause(3, 800);
  const early = keys.map((key) => open(node).set(key, "old"));
  await pool.advance(300);
  await all(keys.map((key) => drops[verb](caches[1], key)));
  await all(early);
  expect(await read(1)).toEqual([undefined]);
});

test.each([0, 3, 50, 150])("the first writes of members that create a cache %i ms apart are stored", async (ms) => {
  await using pool = await createTestPool(4);
  const open = (i: number) => createCache(pool.nodes[i]!, { name: "test", maxBytes: i === 0 ? 0 : 1e6 });
  const calls: Promise<unknown>[] = [];
  for (const i of pool.nodes.keys()) {
    for (const key of keys) calls.push(open(i).set(key + i, 1), open(i).set(key + i, 2));
    calls.push(open(i).delete("unrelated"));
    await pool.advance(ms);
  }
  await pool.until(Promise.all(calls));
  await pool.advance("3s");
  const reads = [0, 1, 2, 3].flatMap((i) => keys.map((key) => open(1).get(key + i)));
  expect(new Set(await pool.until(Promise.all(reads)))).toEqual(new Set([2]));
});

test("sets that wait for a thin link are stored", async () => {
  const { pool, read, write } = await setUp({ nodes: 2 });
  const [many, value] = [keysOf(600), "x".repeat(1000)];
  pool.setLink(1, { bytesPerSecond: 200_000 });
  await write(0, value, many);
  pool.setLink(1, {});
  expect(await read(0, many)).toEqual([value]);
});

test.each(["delete", "clear"] as const)("a leave waits for a %s that is under way", async (verb) => {
  const { pool, caches, all, read, write, keyAt } = await setUp();
  const key = keyAt(2);
  await write(0, 1, [key]);
  pool.pause(2, "2s");
  await all([drops[verb](caches[0], key), pool.nodes[0]!.leave({ timeoutMs: 8000 })]);
  await pool.advance("3s");
  expect(await read(1, [key])).toEqual([undefined]);
});

test("after an unanswered read, Keyv's set of that key rejects soon and deletes it", async () => {
  const { pool, caches, all, read, write } = await setUp();
  const [key, unread] = keys.filter((one) => pool.nodes[0]!.owner(one)!.name === "node-2") as [string, string];
  const store = keyvStore(caches[0]);
  await write(0, "old");
  pool.pause(2, "2s");
  await pool.until(store.get(key));
  const waiting = store.set(unread, "new");
  expect(await pool.until(codeOf(store.set(key, "new")), 500)).toBe("TIMED_OUT");
  await all([waiting, pool.advance("4s")]);
  expect(await read(1, [key, unread])).toEqual([undefined, "new"]);
});

test.each(["crashes", "leaves", "starts late"])(
  "a script's set undoes no delete if the only owner %s",
  async (fate) => {
    await using pool = await createTestPool(3);
    const open = (i: number) => createCache(pool.nodes[i]!, { name: "test", maxBytes: i === 2 ? 1e6 : 0 });
    for (const i of fate === "starts late" ? [1] : [0, 1, 2]) open(i);
    await pool.advance("15s");
    if (fate !== "starts late") pool.pause(0, 1500);
    const early = open(0).set("k", "old");
    await pool.advance(400);
    await pool.until(open(1).delete("k"));
    if (fate === "crashes") pool.crash(2);
    if (fate === "leaves") await pool.until(pool.nodes[2]!.leave());
    if (fate !== "starts late") await pool.restart(2);
    open(2);
    await pool.until(early);
    await pool.advance("3s");
    expect(await pool.until(open(1).get("k"))).toBeUndefined();
  },
);

test.each([false, true])(
  "a busy caller's set passes its own delete, but no other (another one: %s)",
  async (hasOther) => {
    const { pool, caches, all, read, keyAt } = await setUp();
    const key = keyAt(2);
    pool.pause(0, 400);
    const calls = [caches[0].delete(key), caches[0].set(key, 1)];
    await pool.advance(300);
    await all(hasOther ? [...calls, caches[1].delete(key)] : calls);
    expect(await read(1, [key])).toEqual([hasOther ? undefined : 1]);
  },
);

test.each(["set", "delete"] as const)("a repeated %s at a silent owner settles within its 10 s", async (verb) => {
  const { pool, caches } = await setUp();
  const some = keysOf(37);
  const durations: number[] = [];
  pool.cut(0, 2);
  for (let i = 0; i < 200; i++) {
    const key = some[i % some.length]!;
    const beganAt = pool.now();
    const call = verb === "set" ? caches[0].set(key, i) : caches[0].delete(key);
    void codeOf(call).then(() => durations.push(pool.now() - beganAt));
    await pool.advance(100);
  }
  await pool.until(() => durations.length === 200);
  expect(Math.max(...durations)).toBeGreaterThan(9000);
  expect(Math.max(...durations)).toBeLessThan(10_100);
});
