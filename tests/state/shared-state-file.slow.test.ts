/**
 * Two processes use one state file, as in a deploy on one volume. In one pool, the later one logs the writes of the earlier one.
 * When the later one has ended, the earlier one takes the files back.
 */
import type { HearsayNode } from "hearsay";
import { createTestPool, type TestPool } from "hearsay/testing";
import { expect, onTestFinished, test, vi } from "vitest";
import { MemoryDisk } from "../../packages/hearsay/src/test-pool/memory-disk.ts";

const scopes = [{ scope: "zone" }, { scope: "all" }] as const;
const refusal = { code: "STATE_FILE", message: expect.stringContaining("a node that started later") };

const options = { stateFile: "/data/state", tags: { zone: "eu" }, levels: {} };

/** Starts two nodes on one volume. */
async function deploy({ inOnePool = false } = {}) {
  const warnings: string[] = [];
  const warn = (_: object, text: string) => void (text.includes("stateFile") && warnings.push(text));
  const logger = { trace() {}, debug() {}, info() {}, warn, error: warn };
  const pool = await createTestPool({ disk: "memory", nodes: [{ ...options, name: "first", logger }] });
  const volume = pool.disk(0) as MemoryDisk;
  const mount = volume.mount.bind(volume);
  const mounts = vi.spyOn(MemoryDisk.prototype, "mount").mockImplementation(mount);
  onTestFinished(async () => {
    mounts.mockRestore();
    await pool.close();
  });
  const first = pool.nodes[0]!;
  await write(pool, first, "before");
  if (!inOnePool) pool.partition([0]);
  const second = await pool.add({ ...options, name: "second" });
  await write(pool, second, "second");
  /** The data that the files alone have. */
  const saved = async () => dataOf(await pool.add(options));
  return { volume, pool, first, second, saved, warnings };
}

function write(pool: TestPool, node: HearsayNode, key: string): Promise<unknown> {
  const calls = scopes.flatMap((scope) => [node.shared.set(key, 1, scope), node.counter("orders", scope).add()]);
  return pool.until(Promise.all(calls));
}

const dataOf = (node: HearsayNode) =>
  scopes.map((scope) => [
    node.counter("orders", scope).value(),
    ...node.shared.entries("", scope).map(({ key }) => key),
  ]);
const inBothScopes = (...keys: string[]) => scopes.map(() => [BigInt(keys.length), ...keys]);

test("the next call takes the files back from a closed node", async () => {
  const { volume, pool, first, second, saved } = await deploy();
  await pool.until(second.close());
  await write(pool, first, "later");
  expect(dataOf(first)).toEqual(inBothScopes("before", "later", "second"));
  expect(first.health().reasons.map(({ code }) => code)).not.toContain("state-file");
  pool.crash(0);
  expect(await saved()).toEqual(inBothScopes("before", "later", "second"));
  expect(volume.paths().filter((path) => /lock|ask/.test(path))).toHaveLength(scopes.length);
});

test("a running holder keeps the files; calls of the earlier node take effect, reject, and are saved later", async () => {
  const { pool, first, second, saved } = await deploy();
  await expect(write(pool, first, "refused")).rejects.toMatchObject(refusal);
  await pool.advance("20s");
  await expect(pool.until(first.saveState())).rejects.toMatchObject(refusal);
  expect(first.health().reasons).toContainEqual(expect.objectContaining({ code: "state-file" }));
  await write(pool, second, "still");
  await pool.until(second.close());
  await pool.advance("2s");
  pool.crash(0);
  expect(await saved()).toEqual(inBothScopes("before", "refused", "second", "still"));
});

test("the files of a killed node are taken back within 5 s", async () => {
  const { pool, first } = await deploy();
  await pool.advance("3s");
  pool.crash(1);
  await pool.advance("5s");
  await write(pool, first, "later");
  expect(dataOf(first)).toEqual(inBothScopes("before", "later", "second"));
});

test("a node that closes right after the holder's kill saves its data", async () => {
  const { pool, first, saved } = await deploy();
  pool.crash(1);
  first.shared.set("last", 1).catch(() => {});
  await pool.until(first.close());
  expect((await saved())[0]).toEqual([2n, "before", "last", "second"]);
});

test("a node that closes beside the running holder leaves the files to it", async () => {
  const { pool, first, second, saved } = await deploy();
  await expect(write(pool, first, "refused")).rejects.toMatchObject(refusal);
  await pool.until(first.close());
  await write(pool, second, "still");
  pool.crash(1);
  expect(await saved()).toEqual(inBothScopes("before", "second", "still"));
});

test("a paused holder loses the files but no data, and gets them back", async () => {
  const { pool, first, second, saved } = await deploy();
  pool.pause(1, "10s");
  await pool.advance("11s");
  await write(pool, first, "later");
  await expect(write(pool, second, "refused")).rejects.toMatchObject(refusal);
  await pool.until(first.close());
  await pool.until(second.close());
  expect(await saved()).toEqual(inBothScopes("before", "later", "refused", "second"));
});

test("in a reload, a write of the old process resolves when the holder has logged it", async () => {
  const { pool, first, saved, warnings } = await deploy({ inOnePool: true });
  await pool.advance("10s");
  await write(pool, first, "late");
  pool.crash(0);
  pool.crash(1);
  expect(await saved()).toEqual(inBothScopes("before", "late", "second"));
  expect(warnings).toEqual([]);
});

test("a reload fails no write from the successor's start to the old process's leave, and is quiet", async () => {
  const { pool, first, second, saved, warnings } = await deploy({ inOnePool: true });
  await pool.until(second.leave());
  await pool.until(first.saveState());
  const started = pool.add({ ...options, name: "third" }, { wait: false });
  const keys = Array.from({ length: 10 }, (_, i) => `x${i}`);
  const writing = (async () => {
    for (const key of keys) await Promise.all([first.shared.set(key, 1), first.counter("orders").add()]);
  })();
  await started;
  await pool.until(writing);
  await pool.until(first.leave());
  pool.crash(2);
  expect((await saved())[0]).toEqual([12n, "before", "second", ...keys]);
  expect(warnings).toEqual([]);
});

test("a write rejects if the holder cannot log it within 5 s", async () => {
  const { volume, pool, first } = await deploy({ inOnePool: true });
  volume.isFull = true;
  const began = pool.now();
  await expect(pool.until(first.shared.set("refused", "x".repeat(10_000)))).rejects.toMatchObject(refusal);
  expect(pool.now() - began).toBeCloseTo(5000, -2.5);
});

test("two members that keep sharing a file get a warning after a minute, and their writes resolve", async () => {
  const { pool, first, warnings } = await deploy({ inOnePool: true });
  await pool.advance("65s");
  expect(warnings).toContainEqual(expect.stringContaining("give each node its own state file"));
  await write(pool, first, "late");
});

test("two nodes that start on a free file at the same instant both start, and lose no write", async () => {
  const { pool, first, second, saved } = await deploy({ inOnePool: true });
  await pool.until(Promise.all([first.close(), second.close()]));
  const twins = await Promise.all(["a", "b"].map((name) => pool.add({ ...options, name }, { wait: false })));
  await pool.advance("5s");
  for (const twin of twins) await write(pool, twin, `twin ${twin.name}`);
  for (const twin of twins) pool.crash(pool.nodes.indexOf(twin));
  expect(await saved()).toEqual(inBothScopes("before", "second", "twin a", "twin b"));
});
