/** The cache over real sockets, with both kinds of node. */

import { createCache } from "hearsay/cache";
import { afterEach, describe, expect, test } from "vitest";
import { Nodes, variants } from "../../../../node/src/testing/variants.ts";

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

  test.skipIf(variant.missing)("a loop of local calls yields to timers", async () => {
    const [a] = await nodes.pool(["a"]);
    const cache = createCache(a, options);
    await cache.set("k", 1);
    const deleted = new Promise((resolve) => setTimeout(() => resolve(cache.delete("k")), 20));
    while (await cache.get("k"));
    await deleted;
  });
});
