/** The table "Space for tags" in docs/start/guarantees.md has the bytes that each feature takes from a member's tags. */
import { readFileSync } from "node:fs";
import type { HearsayNode } from "hearsay/api";
import { schedule } from "hearsay/app";
import { createCache } from "hearsay/cache";
import { createTestPool } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";

const page = readFileSync(new URL("../../docs/start/guarantees.md", import.meta.url), "utf8");
const section = page.split(/^## Space for tags$/m)[1]!;
const stated = [...section.matchAll(/\| (\d+) \|$/gm)].map(([, bytes]) => Number(bytes));

/** In MessagePack as Serf writes it, a string of up to 31 bytes has a header of one byte, and a longer string has three. */
function reservedBytes(tags: Readonly<Record<string, string>> = {}): number {
  const sizeOf = (text: string) => text.length + (text.length < 32 ? 1 : 3);
  return Object.entries(tags).reduce((sum, [key, value]) => sum + sizeOf(key) + sizeOf(value), 0);
}

test("each row has the measured bytes", async () => {
  const pool = await createTestPool({ nodes: [{}, { signedClaims: "observe" }] });
  onTestFinished(() => pool.close());
  const bytesOf = (node: HearsayNode) => reservedBytes(node.local().reservedTags);
  const plain = bytesOf(pool.nodes[0]!);
  const signed = bytesOf(pool.nodes[1]!) - plain;

  const openCache = (node: HearsayNode, name: string) => createCache(node, { name, maxBytes: 1000 });
  /** The most bytes that `use` adds to the tags of a node that has one cache already. */
  async function added(use: (node: HearsayNode) => unknown): Promise<number> {
    const node = await pool.add();
    openCache(node, "first");
    await pool.advance("2s");
    const before = bytesOf(node);
    const sizes = [before];
    pool.nodes[0]!.on("member-update", ({ name, reservedTags }) => {
      if (name === node.name) sizes.push(reservedBytes(reservedTags));
    });
    await pool.until(Promise.resolve(use(node)));
    await pool.advance("2s");
    return Math.max(...sizes) - before;
  }
  const cache = await added((node) => openCache(node, "second"));
  const job = await added((node) => schedule(node, "job", { everyMs: 60_000 }, () => {}));
  const release = await added((node) => node.ring({}).onRelease(() => {}));
  const drain = await added((node) => node.ring({ role: "other" }).drain());
  const stop = await added((node) => node.leave());

  const starting = await pool.add({}, { wait: false });
  openCache(starting, "first");
  const whileStarting = bytesOf(starting);
  await pool.advance("2s");
  const start = whileStarting - bytesOf(starting);

  openCache(pool.nodes[0]!, "first");
  await pool.advance("2s");
  const first = bytesOf(pool.nodes[0]!) - plain - cache;
  expect([plain, signed, first, cache, job, release, drain, start, stop]).toEqual(stated);
});
