/** A member that begins to stop leaves its peers' `alive()` before it leaves the pool. */
import { stopOf } from "@hearsay/node/port/stop";
import type { HearsayNode } from "hearsay";
import { createTestPool, type TestPool } from "hearsay/testing";
import { expect, test } from "vitest";

const tags = { role: "worker" };
const offeredBy = (node: HearsayNode) => node.alive(tags).map(({ name }) => name);

async function workers(seed = 1) {
  const pool = await createTestPool({ nodes: [{}, { tags }, { tags }], seed });
  return Object.assign(pool, { caller: pool.nodes[0]!, leaver: pool.nodes[1]! });
}

/** Begins a leave that waits for a request. Returns a function that ends both. */
async function leaveWithWork(pool: TestPool, leaver: HearsayNode) {
  let reply: ((value: string) => void) | undefined;
  leaver.handle("export", () => new Promise((resolve) => (reply = resolve)));
  const result = pool.nodes[0]!.request(leaver.name, "export").catch(({ code }) => code);
  await pool.until(() => reply !== undefined);
  const left = leaver.leave({ timeoutMs: 20_000 }).catch(({ code }) => code);
  await pool.advance(500);
  return async () => {
    reply!("done");
    expect(await pool.until(Promise.all([result, left]), "1s")).toEqual(["done", undefined]);
  };
}

/** Sets the longest tags that the node accepts, less `spare` bytes. */
async function fillTags(pool: TestPool, node: HearsayNode, spare = 0): Promise<number> {
  const fill = (length: number) => pool.until(node.setTags({ ...tags, fill: "x".repeat(length) }).then(() => true));
  let length = 512;
  while (!(await fill(length).catch(() => false))) length--;
  await fill(length - spare);
  return length;
}

test("a worker that finishes a request is only the last resort", async () => {
  await using pool = await workers();
  const finishFirst = await leaveWithWork(pool, pool.leaver);
  expect(offeredBy(pool.caller)).toEqual(["node-2"]);
  expect(pool.caller.member("node-1")).toEqual(expect.objectContaining({ status: "alive", tags }));
  const finishSecond = await leaveWithWork(pool, pool.nodes[2]!);
  expect(offeredBy(pool.caller)).toEqual(["node-1", "node-2"]);
  await finishFirst();
  await finishSecond();
  expect(offeredBy(pool.caller)).toEqual([]);
});

test("a worker whose leave waits for an unwritten reply is not offered", async () => {
  await using pool = await workers();
  pool.leaver.handle("export", () => new Uint8Array(4_000_000));
  pool.setLink(2, { bytesPerSecond: 200_000 });
  pool.nodes[2]!.request("node-1", "export").catch(() => {});
  await pool.advance(200);
  const left = pool.leaver.leave();
  await pool.until(() => offeredBy(pool.caller).length === 1, "1s");
  expect(pool.caller.member("node-1")!.status).toBe("alive");
  await pool.until(left);
});

test("a leave without work gives no update", async () => {
  await using pool = await workers();
  const events: string[] = [];
  for (const type of ["member-update", "member-leave"] as const) pool.caller.on(type, () => events.push(type));
  await pool.until(pool.leaver.leave());
  await pool.advance("2s");
  expect(events).toEqual(["member-leave"]);
});

test("during the delay of a stop, a member serves its keys, and stays marked through changes of its tags", async () => {
  await using pool = await workers();
  const { caller, leaver } = pool;
  leaver.handle("name", () => leaver.name);
  const key = [..."abcdefgh"].find((one) => caller.owner(one, tags)!.name === leaver.name)!;
  stopOf(leaver)!.announce();
  await pool.until(leaver.setTags({ ...tags, more: "yes" }));
  expect(await pool.until(caller.ring(tags).request(key, "name"))).toBe(leaver.name);
  expect(offeredBy(caller)).toEqual(["node-2"]);
  await pool.until(leaver.ring(tags).drain());
  expect(offeredBy(caller)).toEqual(["node-2"]);
});

test.each([1, 2, 3])("a restart inherits no mark, after a leave or a kill during it (seed %i)", async (seed) => {
  await using pool = await workers(seed);
  for (const isKilled of [false, true, true, false]) {
    const finish = await leaveWithWork(pool, pool.nodes[1]!);
    if (!isKilled) await finish();
    await pool.restart(1);
    await pool.advance("5s");
    expect(offeredBy(pool.caller)).toEqual(["node-1", "node-2"]);
  }
});

test("full tags delay no stop", async () => {
  await using pool = await workers();
  await fillTags(pool, pool.leaver);
  const finish = await leaveWithWork(pool, pool.leaver);
  await finish();
  expect(pool.caller.member("node-1")!.status).toBe("left");
});

test("the mark takes no space from the program's tags or from a drain", async () => {
  await using pool = await workers();
  const [marked, plain] = [pool.leaver, pool.nodes[2]!];
  stopOf(marked)!.announce();
  expect(await fillTags(pool, marked)).toBe(await fillTags(pool, plain));
  const drains = (node: HearsayNode) =>
    pool.until(node.ring().drain()).then(
      () => true,
      () => false,
    );
  let spare = 15;
  do await fillTags(pool, plain, ++spare);
  while (!(await drains(plain)));
  await fillTags(pool, marked, spare);
  expect(await drains(marked)).toBe(true);
});
