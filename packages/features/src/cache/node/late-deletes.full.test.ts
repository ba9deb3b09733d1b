/** A rejected write continues as a `delete`, however late its owner's verdict comes. */

import { type Cache, createCache } from "hearsay/cache";
import { expect, test } from "vitest";
import { codeOf, keys, keysOf, setUp, slowLoad } from "./testing/caches.ts";

const writes = {
  set: (cache: Cache, key: string) => cache.set(key, "rejected"),
  delete: (cache: Cache, key: string) => cache.delete(key),
  clear: (cache: Cache) => cache.clear(),
};
const verbs = ["set", "delete", "clear"] as const;

/** All keys have the value "old". Member 0 cannot reach member 2, which stays alive and owns `cutOff`. */
async function cutPair() {
  const scene = await setUp();
  const { pool, write, all, caches } = scene;
  const isCutOff = (key: string) => pool.nodes[0]!.owner(key)!.name === "node-2";
  await write(0, "old");
  pool.cut(0, 2);
  async function reject(verb: keyof typeof writes, some: string[]) {
    const codes = await all(some.map((key) => codeOf(writes[verb](caches[0], key))));
    expect(new Set(codes)).toEqual(new Set(["TIMED_OUT"]));
  }
  async function heal() {
    pool.heal();
    await pool.advance("30s");
  }
  return { ...scene, isCutOff, cutOff: keys.filter(isCutOff), reject, heal };
}

test.each(verbs)("a rejected %s removes the old value, and spares a later set or load", async (verb) => {
  const { pool, caches, read, write, cutOff, reject, heal } = await cutPair();
  const [old, set, loaded, loadedEarly] = cutOff as [string, string, string, string];
  const { load, ends } = slowLoad();
  await write(1, undefined, [loaded, loadedEarly]);
  const early = caches[1].fetch(loadedEarly, load);
  await pool.until(() => ends.length === 1);
  await reject(verb, cutOff);
  ends[0]!("old");
  await pool.until(Promise.all([early, caches[1].set(set, "new"), caches[1].fetch(loaded, () => "new")]));
  await heal();
  expect([await read(1, [old, loadedEarly]), await read(1, [set, loaded])]).toEqual([[undefined], ["new"]]);
});

test.each(verbs)("a rejected %s follows its key to the next owner", async (verb) => {
  const { pool, read, cutOff, reject } = await cutPair();
  await reject(verb, cutOff);
  await pool.until(pool.nodes[2]!.leave());
  await pool.advance("15s");
  expect(await read(1, cutOff)).toEqual([undefined]);
});

test.each([
  ["13s", "set"],
  ["13s", "clear"],
  ["25s", "delete"],
  ["60s", "delete"],
] as const)("an owner with a late verdict serves no deleted value after a pause of %s and a %s", async (time, verb) => {
  const { pool, caches, read, write, keyAt } = await setUp({
    nodes: Array(3).fill({ config: { suspicionMult: 30 } }),
  });
  const key = keyAt(2);
  await write(0, "old");
  pool.pause(2, time);
  const code = codeOf(writes[verb](caches[0], key));
  await pool.advance(time);
  expect(await code).toBe("TIMED_OUT");
  for (let ms = 1; ms < 5000; ms *= 2) {
    expect(await read(1, [key])).toEqual([undefined]);
    await pool.advance(ms);
  }
});

test("beyond the bound on memory, only the silent owner drops its entries", async () => {
  const { read, isCutOff, cutOff, reject, heal } = await cutPair();
  const long = keysOf(500).map((key) => key.padEnd(16_000));
  const others = keys.filter((key) => !isCutOff(key));
  await reject("delete", long.filter(isCutOff));
  await heal();
  expect([await read(1, cutOff), await read(1, others)]).toEqual([[undefined], ["old"]]);
});

test.each(verbs)("a rejected %s does not delay the leave of a script", async (verb) => {
  async function leaveMs(hasWritten: boolean) {
    const { pool, keyAt } = await setUp();
    const key = keyAt(2);
    const script = await pool.add();
    const cache = createCache(script, { name: "test", maxBytes: 0 });
    await pool.advance("3s");
    pool.cut(3, 2);
    if (hasWritten) void codeOf(writes[verb](cache, key));
    await pool.advance("12s");
    const beganAt = pool.now();
    await pool.until(script.leave({ timeoutMs: 30_000 }));
    return pool.now() - beganAt;
  }
  expect(await leaveMs(true)).toBeLessThan((await leaveMs(false)) + 100);
});
