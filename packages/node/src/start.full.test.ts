/** The start on real sockets, in this thread and with `isolate`. */

import { afterEach, describe, expect, test } from "vitest";
import { at, Nodes, variants } from "./testing/variants.ts";

describe.each(variants)("a start $where", (variant) => {
  const nodes = new Nodes(variant);
  afterEach(() => nodes.close());

  test("resolves with the pool's keys, passes them to the first listeners, and then joins at its peers", async () => {
    const seed = await nodes.start("seed");
    await Promise.all(Array.from({ length: 500 }, (_, i) => seed.shared.set(`key/${i}`, i)));
    const reply = new Promise((resolve) =>
      seed.on("member-join", ({ name }) => resolve(seed.request(name, "count", null))),
    );

    const node = await nodes.start("web", { seeds: [at(seed)] });
    const heard: string[] = [];
    node.on("shared-change", ({ key }) => heard.push(key));
    node.handle("count", () => node.shared.count());
    expect(node.shared.count()).toBe(500);
    expect(node.ring().owners("key", 2)).toHaveLength(2);
    expect(await reply).toBe(500);
    await expect.poll(() => heard.length).toBe(500);
    expect(seed.ring().owners("key", 2)).toHaveLength(2);
  });
});
