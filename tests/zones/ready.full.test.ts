/** A member of a federation has the keys and counters of the scopes `region` and `all` when it is ready. Time is virtual. */
import { createHash } from "node:crypto";
import { COUNTER_OPERATIONS } from "@hearsay/features/counters/operations";
import { STATE_OPERATIONS } from "@hearsay/features/state/operations";
import type { HearsayNode } from "hearsay";
import { createTestPool, type TestNodeOptions, type TestPool } from "hearsay/testing";
import { expect, test } from "vitest";

const scopes = ["region", "all"] as const;
const silent = { trace() {}, debug() {}, info() {}, warn() {}, error() {} };
const west = { tags: { zone: "west" }, levels: { region: "eu" }, logger: silent };
const dataOf = (node: HearsayNode) =>
  scopes.flatMap((scope) => [node.shared.get("mode", { scope }), node.counter("visits", { scope }).value()]);
const allData = ["region", 7n, "all", 7n];
const codes = (node: HearsayNode) => node.health().reasons.map(({ code }) => code);

/** Node 0 is the writer, in another zone. */
async function federation(members: number, options: TestNodeOptions = {}): Promise<TestPool> {
  const nodes = [{ ...west, tags: { zone: "north" } }, ...new Array<TestNodeOptions>(members).fill(west)];
  const pool = await createTestPool({ disk: "memory", nodes: nodes.map((node) => ({ ...node, ...options })) });
  for (const scope of scopes) {
    await pool.nodes[0]!.shared.set("mode", scope, { scope });
    await pool.nodes[0]!.counter("visits", { scope }).add(7);
  }
  await pool.until(() => pool.nodes.every((node) => dataOf(node).join() === allData.join()));
  return pool;
}

async function msUntilReady(pool: TestPool, node: HearsayNode): Promise<number> {
  const from = pool.now();
  await pool.until(node.ready());
  return pool.now() - from;
}

test.each<[string, TestNodeOptions, (pool: TestPool) => void]>([
  ["no fault", {}, () => {}],
  ["signed claims", { signedClaims: "enforce", identityFile: "/identity" }, () => {}],
  ["a cut WAN", {}, (pool) => pool.partition([0])],
  ["busy members", {}, (pool) => [1, 2, 3].map((index) => pool.setTurn(index, 300))],
  ["distant members", {}, (pool) => [1, 2, 3].map((index) => pool.setLink(index, { delayMs: 100 }))],
])("each member of a rolling restart is ready with the data: %s", async (_, options, fault) => {
  await using pool = await federation(3, options);
  fault(pool);
  for (const index of [1, 2, 3]) {
    await pool.until(pool.nodes[index]!.leave());
    const node = await pool.restart(index, { wait: false });
    await pool.until(node.ready());
    expect(dataOf(node)).toEqual(allData);
  }
});

test("members that join a large zone together are ready with the data", async () => {
  await using pool = await federation(33);
  const joiners = await Promise.all([1, 2, 3].map(() => pool.add(west, { wait: false })));
  const seen = Promise.all(joiners.map((node) => node.ready().then(() => dataOf(node))));
  expect(await pool.until(seen)).toEqual(joiners.map(() => allData));
});

test.each(["no fault", "a leave", "a crash", "a pause"])("slow keys are awaited after %s", async (fate) => {
  await using pool = await federation(2);
  const region = { scope: "region" } as const;
  for (let i = 0; i < 60; i++) {
    const noise = createHash("shake256", { outputLength: 8000 }).update(`${i}`).digest();
    await pool.nodes[1]!.shared.set(`key ${i}`, noise, region);
  }
  await pool.until(() => pool.nodes.every((node) => node.shared.count(region) === 61));
  pool.partition([0]);
  const node = await pool.add(west, { wait: false });
  pool.setLink(3, { bytesPerSecond: 100_000 });
  const count = node.ready().then(() => node.shared.count(region));
  await pool.advance("1s");
  if (fate === "a leave") void pool.nodes[1]!.leave();
  if (fate === "a crash") pool.crash(1);
  if (fate === "a pause") pool.pause(3, "3s");
  expect(await pool.until(count)).toBe(61);
});

test("a member of another region waits only for the scope all", async () => {
  await using pool = await federation(1);
  pool.partition([0]);
  const node = await pool.add({ ...west, levels: { region: "emea" } }, { wait: false });
  expect(await msUntilReady(pool, node)).toBeLessThan(200);
  expect(dataOf(node)).toEqual([undefined, 0n, "all", 7n]);
});

test("a member without UDP stops waiting for the counters, and has the keys", async () => {
  await using pool = await federation(3);
  pool.setLink(3, { blocksUdp: true });
  const node = await pool.restart(3, { wait: false });
  expect(await msUntilReady(pool, node)).toBeLessThan(10_000);
  expect(node.shared.get("mode", { scope: "all" })).toBe("all");
  expect(codes(node)).not.toContain("not-synced");
});

test.each([{}, { stateFile: "/state" }])("an agent's early reads have the data: %j", async (options) => {
  await using pool = await federation(2, options);
  await pool.until(pool.nodes[2]!.leave());
  pool.partition([0]);
  const call = { node: await pool.restart(2, { wait: false }), signal: new AbortController().signal } as never;
  pool.pause(1, "1s");
  const reads = scopes.flatMap((scope) => [
    STATE_OPERATIONS.operations.getShared.run(call, { key: "mode", scope }),
    COUNTER_OPERATIONS.operations.get.run(call, { name: "visits", scope }),
  ]);
  const answers = await pool.until(Promise.all(reads), "stateFile" in options ? 25 : "3s");
  expect(answers).toMatchObject(allData.map((value) => ({ value })));
});

test.each(scopes)("a default that is written to the scope %s before ready() gets a warning", async (scope) => {
  await using pool = await federation(1);
  const warnings: string[] = [];
  const node = await pool.add(
    { ...west, logger: { ...silent, warn: (_, text) => void warnings.push(text) } },
    { wait: false },
  );
  await node.shared.set("colour", node.shared.get("colour", { scope }) ?? "red", { scope });
  expect(warnings).toEqual([expect.stringContaining(`"colour" in scope "${scope}" was read and then written`)]);
});

test("members without a region ignore the fetch of the first member that has one", async () => {
  const warnings: string[] = [];
  const logger = { ...silent, warn: (_: unknown, text: string) => void warnings.push(text) };
  await using pool = await createTestPool({ nodes: [{ ...west, levels: {}, logger }] });
  const node = await pool.add(west, { wait: false });
  expect(await msUntilReady(pool, node)).toBeLessThan(200);
  await pool.advance("15s");
  expect(warnings.filter((text) => text.includes("malformed"))).toEqual([]);
});
