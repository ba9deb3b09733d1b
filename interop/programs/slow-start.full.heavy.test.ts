/** Real processes that block at their start. A move has 5 s, so the test needs free CPU time. */
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { createNode } from "hearsay";
import { createCache } from "hearsay/cache";
import { expect, test } from "vitest";
import { launch, mayEnd } from "../children.ts";

const program = fileURLToPath(new URL("slow-start.mjs", import.meta.url));
const keys = Array.from({ length: 300 }, (_, i) => `key-${i}`);

test("five joins that block for 3 s lose no entry", async () => {
  // The names decide which of two simultaneous connections stays, so the newcomers sort between these two.
  await using first = await createNode({ name: "a", bind: "127.0.0.1:0" });
  const seed = `127.0.0.1:${first.port}`;
  await using second = await createNode({ name: "z", bind: "127.0.0.1:0", seeds: [seed] });
  const cache = [first, second].map((node) => createCache(node, { name: "test", maxBytes: 1e6 }))[0]!;
  const countHits = async () => (await Promise.all(keys.map((key) => cache.get(key)))).filter(Boolean).length;
  await expect.poll(() => Promise.all(keys.map((key) => cache.set(key, true))).then(countHits)).toBe(keys.length);
  for (const turns of [0, 1, 2, 3, 5]) {
    const child = launch([process.execPath, program, seed, `${turns}`]);
    await once(child.stdout!, "data");
    await expect.poll(countHits, { timeout: 20_000 }).toBe(keys.length);
    mayEnd(child).stdin!.end();
    await once(child, "close");
    await expect.poll(countHits, { timeout: 20_000 }).toBe(keys.length);
  }
});
