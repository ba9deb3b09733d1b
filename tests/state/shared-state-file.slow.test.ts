/** Two processes use one state file, as in a deploy on one volume. When the later one has ended, the earlier one takes the files back. */
import type { HearsayNode } from "hearsay";
import { createTestPool, type TestPool } from "hearsay/testing";
import { expect, onTestFinished, test, vi } from "vitest";
import { MemoryDisk } from "../../packages/hearsay/src/test-pool/memory-disk.ts";

const scopes = [{ scope: "zone" }, { scope: "all" }] as const;
const refusal = { code: "STATE_FILE", message: expect.stringContaining("a node that started later") };

const options = { stateFile: "/data/state", tags: { zone: "eu" }, levels: {} };

/** Starts two nodes on one volume. They never meet. */
async function deploy() {
  const pool = await createTestPool({ disk: "memory", nodes: [{ ...options, name: "first" }] });
  const volume = pool.disk(0) as MemoryDisk;
  const mount = volume.mount.bind(volume);
  const mounts = vi.spyOn(MemoryDisk.prototype, "mount").mockImplementation(mount);
  onTestFinished(async () => {
    mounts.mockRestore();
    await pool.close();
  });
  const first = pool.nodes[0]!;
  await write(pool, first, "before");
  pool.partition([0]);
  const second = await pool.add({ ...options, name: "second" });
  await write(pool, second, "second");
  /** The data that the files alone have. */
  const saved = async () => dataOf(await pool.add(options));
  return { volume, pool, first, second, saved };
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
  await expect(write(pool, first, "refused")).rejects.toMatchObject(refusal);
  await pool.until(first.close());
  expect(await saved()).toEqual(inBothScopes("before", "refused", "second"));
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
