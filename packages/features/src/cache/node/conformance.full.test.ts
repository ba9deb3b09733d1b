/** The cache over real sockets, with both kinds of node. */

import { createCache } from "hearsay/cache";
import { afterEach, describe, expect, test } from "vitest";
import { Nodes, variants } from "../../../../node/src/testing/variants.ts";
import { NodeRing } from "../../ring/node/node-ring.ts";

const options = { name: "test", maxBytes: 1e6 };
const keys = [..."abcdefgh"];

describe.each(variants)("$where", (variant) => {
  const nodes = new Nodes(variant);
  afterEach(() => nodes.close());

  test.skipIf(variant.missing)("entries survive the leave of their owner", async () => {
    const [a, b] = await nodes.pool(["a", "b"]);
    const [staying, leaving] = [createCache(a, options), createCache(b, options)];
    await Promise.all(keys.map((key) => leaving.set(key, key)));
    await b.leave();
    await expect.poll(() => Promise.all(keys.map((key) => staying.get(key)))).toEqual(keys);
    await expect(leaving.get("a")).rejects.toMatchObject({ code: "LEFT" });
  });

  test.skipIf(variant.missing).each(["cache", "hand-over"])("malformed messages of a %s are counted", async (part) => {
    const [a, b] = await nodes.pool(["a", "b"]);
    const [cache] = [createCache(a, options), createCache(b, options)];
    await cache.clear();
    const { handlers } = NodeRing.hostOf(b.ring()).requests;
    const name = [...handlers.keys()].find((one) => one.startsWith(`hearsay:${part}`))!;
    const drops = () => a.stats().drops["ring: malformed"];
    await expect(b.request("a", name, "nonsense")).rejects.toMatchObject({ code: "HANDLER_FAILED" });
    await expect.poll(drops).toBe(1);
    handlers.set(name, () => "nonsense");
    await a.setTags({ causes: "a question" });
    await expect.poll(() => Promise.all(keys.map((key) => cache.get(key))).then(drops)).toBeGreaterThan(1);
  });

  test.skipIf(variant.missing)("a loop of local calls yields to timers", async () => {
    const [a] = await nodes.pool(["a"]);
    const cache = createCache(a, options);
    await cache.set("k", 1);
    const deleted = new Promise((resolve) => setTimeout(() => resolve(cache.delete("k")), 20));
    while (await cache.get("k"));
    await deleted;
  });
});
