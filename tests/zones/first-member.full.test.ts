/** A zone without a ready member gets the keys and counters of the scopes `region` and `all` from another zone. Time is virtual. */
import { createHash } from "node:crypto";
import type { LevelsNodeSettings } from "@hearsay/fleet/levels/node/upper-pool";
import { LocalPort } from "@hearsay/node/port/local-port";
import type { HearsayNode } from "hearsay";
import { createTestPool, type TestNodeOptions, type TestPool } from "hearsay/testing";
import { expect, test, vi } from "vitest";

const scopes = ["region", "all"] as const;
const silent = { trace() {}, debug() {}, info() {}, warn() {}, error() {} };
const member = (zone: string, region = "eu"): TestNodeOptions => ({
  tags: { zone },
  levels: { region },
  logger: silent,
});
const dataOf = (node: HearsayNode) =>
  scopes.flatMap((scope) => [node.shared.get("mode", { scope }), node.counter("visits", { scope }).value()]);
const allData = ["region", 7n, "all", 7n];
const dataWhenReady = (node: HearsayNode) => node.ready().then(() => dataOf(node));
const atOnce = { wait: false };

/** The zone "north" with two members, and the data. */
async function federation(options: TestNodeOptions = {}): Promise<TestPool> {
  const north = { ...member("north"), ...options };
  const pool = await createTestPool({ disk: "memory", nodes: [north, north] });
  for (const scope of scopes) {
    await pool.until(pool.nodes[0]!.shared.set("mode", scope, { scope }));
    await pool.until(pool.nodes[0]!.counter("visits", { scope }).add(7));
  }
  await pool.advance("10s");
  return pool;
}

test.each<[string, TestNodeOptions, number]>([
  ["no fault", {}, 0],
  ["signed claims", { signedClaims: "enforce", identityFile: "/identity" }, 0],
  ["round trips of 300 ms", {}, 150],
])("the first member of a zone is ready with the data: %s", async (_, options, delayMs) => {
  await using pool = await federation(options);
  for (const index of [0, 1]) pool.setLink(index, { delayMs });
  const node = await pool.add({ ...member("west"), ...options }, atOnce);
  expect(await pool.until(dataWhenReady(node), "4s")).toEqual(allData);
});

test("a first member that is no WAN seed becomes a bridge at once", async () => {
  await using pool = await federation();
  const { open } = LocalPort;
  const seeds = [pool.nodes[0]!.address];
  using _ = vi.spyOn(LocalPort, "open").mockImplementation((features, settings, ...rest) => {
    Object.assign((settings as LevelsNodeSettings).levels!, { seeds });
    return open(features, settings, ...rest);
  });
  expect(await pool.until(dataWhenReady(await pool.add(member("west"), atOnce)), "1s")).toEqual(allData);
});

test("the first member with levels in a running pool has the data of both its pool and the other zones", async () => {
  await using pool = await createTestPool({ nodes: [member("north"), { tags: { zone: "west" } }] });
  const [far, near] = pool.nodes as [HearsayNode, HearsayNode];
  await pool.until(Promise.all([far.shared.set("mode", "all", { scope: "all" }), near.shared.set("mode", "zone")]));
  const { open } = LocalPort;
  using _ = vi
    .spyOn(LocalPort, "open")
    .mockImplementation((features, settings, ...rest) =>
      open(features, Object.assign(settings, { seeds: [near.address] }), ...rest),
    );
  const node = await pool.add(member("west"), atOnce);
  const modes = node.ready().then(() => [node.shared.get("mode"), node.shared.get("mode", { scope: "all" })]);
  expect(await pool.until(modes, "2s")).toEqual(["zone", "all"]);
});

test("the first zone of a region waits only for the scope all", async () => {
  await using pool = await federation();
  const node = await pool.add(member("east", "us"), atOnce);
  expect(await pool.until(dataWhenReady(node), "1s")).toEqual([undefined, 0n, "all", 7n]);
});

test("new zones that start together do not take each other for a source", async () => {
  await using pool = await federation();
  for (const index of [0, 1]) pool.setLink(index, { delayMs: 200 });
  const seen = [];
  for (const zone of ["west", "south", "east"]) seen.push(dataWhenReady(await pool.add(member(zone), atOnce)));
  expect(await pool.until(Promise.all(seen))).toEqual([allData, allData, allData]);
});

test.each([6, 34])("all %i members of a zone that starts together are ready with the data", async (size) => {
  await using pool = await federation();
  const seen = [];
  for (let i = 0; i < size; i++) await pool.add(member("west"), atOnce);
  await pool.advance("10s");
  const indexes = [...pool.nodes.keys()].slice(2);
  for (const index of indexes) pool.crash(index);
  for (const index of indexes) seen.push(dataWhenReady(await pool.restart(index, atOnce)));
  expect(await pool.until(Promise.all(seen), "9s")).toEqual(indexes.map(() => allData));
});

test("the wait lasts while data arrives", async () => {
  await using pool = await federation();
  const all = { scope: "all" } as const;
  for (let i = 0; i < 100; i++) {
    const noise = createHash("shake256", { outputLength: 8000 }).update(`${i}`).digest();
    await pool.until(pool.nodes[0]!.shared.set(`key ${i}`, noise, all));
  }
  await pool.advance("10s");
  for (const index of [0, 1]) pool.setLink(index, { bytesPerSecond: 50_000 });
  const node = await pool.add(member("west"), atOnce);
  expect(await pool.until(node.ready().then(() => node.shared.count(all)))).toBe(101);
});

test("another bridge replaces a source that is silent", async () => {
  await using pool = await federation();
  pool.crash(1, { powerCut: true });
  for (const zone of ["west", "south"])
    expect(await pool.until(dataWhenReady(await pool.add(member(zone), atOnce)))).toEqual(allData);
});

test("a zone that reaches no other zone is ready after 5 s, and gets the data later", async () => {
  await using pool = await federation();
  for (const index of [0, 1]) pool.pause(index, "8s");
  const node = await pool.add(member("west"), atOnce);
  await pool.advance("4900ms");
  expect(node.health()).toMatchObject({ ready: false, reasons: [{ code: "syncing" }] });
  await pool.advance("700ms");
  expect(node.health().ready).toBe(true);
  await pool.until(() => dataOf(node).join() === allData.join());
});
