/** User events from before a start, queries after their time limit, and key changes around a join, in whole nodes. */
import type { HearsayNode } from "hearsay";
import { createTestPool, type TestPool } from "hearsay/testing";
import { describe, expect, test } from "vitest";

function eventsOf(node: HearsayNode): string[] {
  const names: string[] = [];
  node.on("user-event", ({ name }) => names.push(name));
  return names;
}

describe("two new processes that meet each other before their pool", () => {
  /** Replaces the nodes 1 and 2 behind a partition. Resolves to the events of the new processes. */
  async function replaceBoth(pool: TestPool): Promise<string[][]> {
    const [survivor, ...others] = pool.nodes;
    await survivor!.userEvent("old");
    for (const node of others) await pool.until(node.leave());
    await survivor!.userEvent("old, and still queued");
    await pool.advance("2s");
    pool.partition([0]);
    const events = [eventsOf(await pool.restart(1)), eventsOf(await pool.restart(2))];
    await pool.advance("15s");
    await survivor!.userEvent("new");
    pool.heal();
    await pool.advance("40s");
    return events;
  }

  test("get only the events since their start, and the earlier ones by a replay", async () => {
    await using pool = await createTestPool(3);
    const events = await replaceBoth(pool);
    expect(events).toEqual([["new"], ["new"]]);
    await pool.until(pool.nodes[1]!.join([pool.nodes[0]!.address], { replay: true }));
    expect(events).toEqual([["new", "old", "old, and still queued"], ["new"]]);
  });

  test("get only the missed events after a further restart with a snapshot", async () => {
    await using pool = await createTestPool({ disk: "memory", nodes: [{}, { snapshotPath: "/snapshot" }, {}] });
    await replaceBoth(pool);
    pool.crash(1);
    await pool.nodes[0]!.userEvent("missed");
    await pool.advance("10s");
    pool.partition([1]);
    const events = eventsOf(await pool.restart(1));
    pool.heal();
    await pool.advance("40s");
    expect(events).toEqual(["missed"]);
  });
});

test.each(["by itself", "by a call of join"])(
  "a member that joins during a partition gets the quiet side's later events when it heals %s",
  async (healing) => {
    await using pool = await createTestPool(3);
    const [busy, , quiet] = pool.nodes;
    pool.partition([2]);
    await pool.advance("20s");
    await quiet!.userEvent("before the join");
    for (const name of ["a", "b", "c", "d"]) await busy!.userEvent(name).then(() => pool.advance("1s"));
    const joiner = await pool.restart(1);
    const events = eventsOf(joiner);
    await quiet!.userEvent("just after the join");
    await pool.advance("20s");
    await quiet!.userEvent("later");
    pool.heal();
    if (healing !== "by itself") await pool.until(joiner.join([quiet!.local().address]));
    await pool.advance("2m");
    expect(events).toEqual(["just after the join", "later"]);
  },
);

test("a wall clock that steps forward lets no event from before the start pass", async () => {
  await using pool = await createTestPool(3);
  await pool.nodes[0]!.userEvent("old");
  await pool.advance("10s");
  pool.partition([0]);
  for (const i of [1, 2]) pool.crash(i);
  const events = [eventsOf(await pool.restart(1)), eventsOf(await pool.restart(2))];
  await pool.advance("15s");
  pool.setClock(1, "1h");
  await pool.nodes[0]!.userEvent("new");
  pool.heal();
  await pool.advance("1m");
  expect(events).toEqual([["new"], ["new"]]);
});

test("the event of a node that has just joined reaches all members without a retransmission", async () => {
  await using pool = await createTestPool(16);
  const events = pool.nodes.map(eventsOf);
  await pool.advance("3s");
  for (let count = 1; count <= 8; count++) {
    const script = await pool.add();
    await script.userEvent(`deploy ${count}`);
    const leaving = script.leave();
    await pool.advance(200);
    expect(events.filter(({ length }) => length !== count)).toEqual([]);
    await pool.until(leaving);
    await pool.advance("1s");
  }
});

test("a pool of one keeps no ended query, and does not warn of its waiting events", async () => {
  await using pool = await createTestPool(1);
  const node = pool.nodes[0]!;
  for (let i = 0; i < 200; i++) await node.userEvent(`event ${i}`);
  node.query("expires", undefined, { timeout: 10 });
  node.query("is closed", undefined, { timeout: 60_000 }).close();
  node.query("_serf_ping", undefined, { timeout: 60_000, endEarly: true });
  node.query("stays open", undefined, { timeout: 60_000 });
  await pool.advance(100);
  expect(node.stats()).toMatchObject({ queryQueue: 1, eventQueue: 200 });
  expect(node.health().reasons).toEqual([]);
});

describe("keys.use, after a member has joined since keys.install", () => {
  const [old, fresh, unknown] = [1, 2, 3].map((byte) => Buffer.alloc(32, byte).toString("base64")) as [
    string,
    string,
    string,
  ];

  async function poolWithNewcomer(): Promise<TestPool> {
    const options = { keyringFile: "/keys", disk: { "/keys": JSON.stringify([old]) } };
    const pool = await createTestPool({ disk: "memory", nodes: [options, options] });
    await pool.until(pool.nodes[0]!.keys.install(fresh));
    await pool.advance("5s");
    await pool.add(options);
    await pool.advance("2s");
    return pool;
  }
  const use = (pool: TestPool, key: string) => pool.until(pool.nodes[0]!.keys.use(key));
  const list = (pool: TestPool) => pool.until(pool.nodes[0]!.keys.list());

  test("switches no member while one refuses the key, and all members afterwards", async () => {
    await using pool = await poolWithNewcomer();
    pool.disk(2).isFull = true;
    expect(await use(pool, fresh)).toMatchObject({ ok: false, error: "1/3 nodes reported failure" });
    expect((await list(pool)).primaryKeys).toEqual({ [old]: 3 });
    pool.disk(2).isFull = false;
    expect((await use(pool, fresh)).ok).toBe(true);
    expect((await list(pool)).primaryKeys).toEqual({ [fresh]: 3 });
  });

  test("names a silent member, and switches the others", async () => {
    await using pool = await poolWithNewcomer();
    pool.partition([1]);
    expect(await use(pool, fresh)).toMatchObject({ ok: false, errors: 0, silent: ["node-1"] });
    expect((await list(pool)).primaryKeys).toEqual({ [fresh]: 2 });
  });

  test("does not install a key that the caller lacks", async () => {
    await using pool = await poolWithNewcomer();
    expect((await use(pool, unknown)).messages["node-1"]).toBe("requested key is not in the keyring");
    expect((await list(pool)).keys).toEqual({ [old]: 3, [fresh]: 2 });
  });
});
