/** Files of all zones: bridges fetch them from each other, and the members of a zone from their bridges. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import type { TestNodeOptions } from "./api.ts";
import { createTestPool } from "./test-pool.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-wide-files-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const nodesOf = (zone: string, count: number): TestNodeOptions[] =>
  Array.from({ length: count }, (_, i) => ({ name: `${zone}-${i}`, tags: { zone }, levels: { bridges: 1 } }));

test("bridges do not look for ever for a file that no member has any more", async () => {
  const pool = await createTestPool({ nodes: ["eu", "us", "as"].flatMap((zone) => nodesOf(zone, 2)) });
  await pool.advance("15s");
  const bridges = await pool.until(Promise.all(pool.nodes.map(async (node) => (await node.zones()).isBridge)));
  const source = bridges.findIndex((isBridge, i) => !isBridge && pool.nodes[i]!.name.startsWith("eu"));
  const reader = pool.nodes.find((node, i) => !bridges[i] && node.name.startsWith("us"))!;
  const path = join(folder, "lost");
  writeFileSync(path, "lost");
  await pool.until(pool.nodes[source]!.publishFile(path, { scope: "all" }));
  await pool.advance("5s");
  pool.crash(source);
  const stop = new AbortController();
  const fetching = reader.fetchFile("lost", { signal: stop.signal }).catch(({ code }) => code);
  await pool.advance("20s");
  stop.abort();
  expect(await pool.until(fetching)).toBe("ABORTED");
  await pool.advance("2m");
  const others = pool.nodes.filter((_, i) => i !== source);
  const states = await pool.until(Promise.all(others.map(async (node) => (await node.files())[0]!.state)));
  expect(states).not.toContain("fetching");
  await pool.close();
});

test("a member of one zone fetches the file of another, which ordinary files do not allow", async () => {
  const pool = await createTestPool({ nodes: [...nodesOf("eu", 2), ...nodesOf("us", 2)] });
  await pool.advance("15s");
  const isOrdinary = (zone: string) => {
    const nodes = pool.nodes.filter((node) => node.name.startsWith(zone));
    return pool.until(Promise.all(nodes.map(async (node) => ((await node.zones()).isBridge ? [] : [node]))));
  };
  const [reader, writer] = [(await isOrdinary("eu")).flat()[0]!, (await isOrdinary("us")).flat()[0]!];
  const path = join(folder, "image");
  writeFileSync(path, Buffer.alloc(600_000, "0123456789a"));
  await pool.until(writer.publishFile(path, { name: "near", version: "1" }));
  await pool.until(writer.publishFile(path, { name: "far", version: "1", scope: "all" }));
  const fetched = await pool.until(reader.fetchFile("far"), "5m");
  expect(readFileSync(fetched.path!).equals(readFileSync(path))).toBe(true);
  expect((await pool.until(reader.files())).map(({ name }) => name)).toEqual(["far"]);
  await pool.until(writer.removeFile("far", { everywhere: true }));
  await pool.until(reader.removeFile("far"));
  await pool.advance("10s");
  expect(await pool.until(reader.files())).toEqual([]);
  await pool.close();
});
