/** A program's tags never take the space of a capability letter. */

import { fileURLToPath } from "node:url";
import { encodeTags } from "@hearsay/serf";
import { expect, test } from "vitest";
import { schedule } from "../app.ts";
import { createCache } from "../cache.ts";
import type { HearsayNode } from "../index.ts";
import type { TestNodeOptions, TestPool } from "./api.ts";
import { createTestPool } from "./test-pool.ts";

const tooLarge = { code: "TAGS_TOO_LARGE" };
const keys = [Buffer.alloc(32, 1)];
const allTags = (node: HearsayNode) => ({ ...node.member(node.name)!.tags, ...node.member(node.name)!.reservedTags });

/** Sets and returns the longest tags that the node accepts. */
async function fill(pool: TestPool, node: HearsayNode) {
  const { tags } = node.member(node.name)!;
  for (let length = 512; ; length--) {
    const full = { ...tags, note: "x".repeat(length) };
    const error = await pool.until(node.setTags(full)).catch((error) => error);
    if (error === undefined) return full;
    expect(error).toMatchObject(tooLarge);
  }
}

test.each<[string, TestNodeOptions]>([
  ["default settings", {}],
  ["a zone", { tags: { zone: "eu" } }],
  ["federation", { tags: { zone: "eu" }, levels: {}, keys }],
  ["signed claims", { signedClaims: "enforce", keys }],
  ["the cut detector and watched hosts", { detector: "cut", hostGraceMs: 1000 }],
  ["devices", { devices: true }],
])("with %s, the longest accepted tags leave space for every letter", async (_, options) => {
  await using pool = await createTestPool({ nodes: [options] });
  const node = pool.nodes[0]!;
  const letters = allTags(node).hs!;
  const full = await fill(pool, node);
  expect(allTags(node).hs).toBe(letters);

  await pool.until(node.publishFile(fileURLToPath(import.meta.url)));
  expect(allTags(node).hs!.replace("f", "")).toBe(letters.replace("f", ""));
  expect(allTags(node).hs).toContain("f");
  expect(encodeTags(allTags(node))).toHaveLength(512);

  // A start has the same limit as `setTags`.
  await using other = await createTestPool({ nodes: [{ ...options, tags: full }] });
  expect(allTags(other.nodes[0]!).hs).toBe(letters);
  const longer = { ...options, tags: { ...full, note: `${full.note}x` } };
  await expect(createTestPool({ nodes: [longer] })).rejects.toMatchObject(tooLarge);
});

test("a member with the longest accepted tags gets the messages of a channel", async () => {
  await using pool = await createTestPool({ nodes: 3 });
  const [sender, , reader] = pool.nodes;
  await fill(pool, reader!);
  const messages = reader!.channel("news").subscribe()[Symbol.asyncIterator]();
  await pool.advance("5s");
  await pool.until(sender!.channel("news").publish("hello"));
  expect((await pool.until(messages.next())).value).toMatchObject({ value: "hello" });
});

test("tags that leave no space for the entries of rings are refused, and the node keeps its tags", async () => {
  await using pool = await createTestPool({ nodes: 2 });
  const node = pool.nodes[0]!;
  const full = await fill(pool, node);
  await pool.until(node.setTags({}));
  node.ring().onRelease(() => {});
  await pool.advance("5s");
  const before = allTags(node);
  await expect(pool.until(node.setTags(full))).rejects.toMatchObject(tooLarge);
  expect(allTags(node)).toEqual(before);
});

const uses: Record<string, (node: HearsayNode, name: string) => unknown> = {
  jobs: (node, name) => schedule(node, name, { everyMs: 3_600_000 }, () => {}),
  caches: (node, name) => createCache(node, { name, maxBytes: 1000 }),
};

test.each(Object.keys(uses))("when %s fill the tags, the errors say so, and state how many fit", async (use) => {
  await using pool = await createTestPool({ nodes: 1 });
  const node = pool.nodes[0]!;
  for (let i = 0; i < 48; i++) uses[use]!(node, `use-${i}`);
  expect(() => uses[use]!(node, "last")).toThrow(
    /^each job, cache.*: 48 fit, and this call needs 49; use fewer jobs and caches on each member$/,
  );
  await expect(pool.until(node.setTags({ note: "x".repeat(20) }))).rejects.toThrow(
    /: 45 fit, and this call needs 48; use fewer .*, or shorten the node's own tags$/,
  );
});

test("when the program's tags leave no space for a job, the error names only them", async () => {
  await using pool = await createTestPool({ nodes: [{ tags: { note: "x".repeat(480) } }] });
  expect(() => uses.jobs!(pool.nodes[0]!, "job")).toThrow(
    /: 0 fit, and this call needs 1; shorten the node's own tags$/,
  );
});
