/** The removal of an encryption key locks no zone out, also after restarts. */
import { createTestPool, type TestNodeOptions, type TestPool } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";

const [old, fresh] = [1, 2].map((byte) => Buffer.alloc(32, byte).toString("base64")) as [string, string];
const all = { scope: "all" } as const;
const refusal = (code: string, text: string) => ({ code, message: expect.stringContaining(text) });

/** One node for each name of a zone. All have the new key, and encrypt with it. */
async function start(zones: readonly string[], options: TestNodeOptions = { keys: [fresh, old] }): Promise<TestPool> {
  const nodes = zones.map((zone) => ({ tags: { zone }, levels: {}, ...options }));
  const pool = await createTestPool({ nodes, disk: "memory" });
  onTestFinished(() => pool.close());
  await pool.advance("10s");
  return pool;
}

async function lose(pool: TestPool, node: number): Promise<void> {
  pool.partition([node]);
  await pool.until(new Promise((resolve) => pool.nodes[0]!.once("zone-lost", resolve)), "3m");
  await pool.advance("2s");
}

const lostAt = async (pool: TestPool, node: number) => (await pool.nodes[node]!.zones()).lost;

test("a zone keeps a key with which another zone encrypts", async () => {
  const pool = await start(["eu", "us"], { keys: [old, fresh] });
  const [eu, us] = [pool.nodes[0]!.keys, pool.nodes[1]!.keys];
  await pool.until(eu.use(fresh));
  await expect(pool.until(eu.remove(old))).rejects.toMatchObject(refusal("KEY_IN_USE", "zone us still encrypts"));
  await pool.until(us.use(fresh));
  expect(await pool.until(Promise.all([eu.remove(old), us.remove(old)]))).toMatchObject([{ ok: true }, { ok: true }]);
});

test("the only zone of a federation removes a key", async () => {
  const pool = await start(["eu"]);
  expect((await pool.until(pool.nodes[0]!.keys.remove(old))).ok).toBe(true);
});

test("a zone that has restarted without files learns of a lost zone from the others, and can force a removal", async () => {
  const pool = await start(["eu", "asia", "us"]);
  await lose(pool, 2);
  await pool.restart(0);
  await pool.advance("20s");
  const { keys } = pool.nodes[0]!;
  await expect(pool.until(keys.remove(old))).rejects.toMatchObject(refusal("KEY_IN_USE", "zone us may still use"));
  await expect(pool.until(keys.remove(old, all))).rejects.toMatchObject(refusal("ZONES_NOT_READY", "us: cannot be"));
  const { ok, zones } = await pool.until(keys.remove(old, { ...all, force: true }));
  expect([ok, zones!.map(({ error }) => error)]).toEqual([true, ["", "", "cannot be reached"]]);
});

test.each([
  ["a state file", { keys: [fresh, old], stateFile: "/state" }],
  ["a keyring file", { keyringFile: "/keys", disk: { "/keys": JSON.stringify([fresh, old]) } }],
])("with %s, two restarts just after a cut forget no zone", async (_, files) => {
  const pool = await start(["eu", "us"], files);
  pool.partition([1]);
  for (let restarts = 0; restarts < 2; restarts++) {
    await pool.restart(0);
    await pool.advance("12s");
    expect(await lostAt(pool, 0)).toEqual(["us"]);
  }
  await expect(pool.until(pool.nodes[0]!.keys.remove(old))).rejects.toMatchObject({ code: "KEY_IN_USE" });
  pool.heal();
  await pool.until(new Promise((resolve) => pool.nodes[0]!.once("zone-returned", resolve)), "2m");
});

test("a member's file informs a bridge that has none", async () => {
  const levels = { bridges: 0 };
  const pool = await start(["eu", "us"], { levels });
  await pool.add({ tags: { zone: "eu" }, levels, snapshotPath: "/snapshot" });
  await pool.advance("10s");
  pool.partition([1]);
  pool.crash(2);
  for (const node of [0, 2]) await pool.restart(node);
  await pool.advance("30s");
  expect([await lostAt(pool, 0), await lostAt(pool, 2)]).toEqual([["us"], ["us"]]);
});

test("restarts do not prolong a loss, and do not bring back a zone that has left", async () => {
  const pool = await start(["eu", "asia", "us"], { stateFile: "/state", config: { reconnectTimeoutMs: 90_000 } });
  await pool.until(pool.nodes[1]!.leave());
  await lose(pool, 2);
  await pool.advance("30s");
  await pool.restart(0);
  await pool.advance("15s");
  expect(await lostAt(pool, 0)).toEqual(["us"]);
  await pool.advance("40s");
  expect(await lostAt(pool, 0)).toEqual([]);
});

test.each([
  ['{"version":1,"zone":"eu","others":[{"zone":"asia"},{"zone":"us","lostAt":1000}]}', ["asia"]],
  ['{"version":1,"zone":"us","others":[{"zone":"asia"}]}', []],
  ['{"version":1,"zone":"eu","others":[{"zone":7}]}', []],
  ['{"version":1,"zo', []],
])("the stored zones %s give the lost zones %j", async (text, lost) => {
  const pool = await start(["eu"], { stateFile: "/state", disk: { "/state.zones": text } });
  expect(await lostAt(pool, 0)).toEqual(lost);
});
