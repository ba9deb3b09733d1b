/** Rings over real sockets, with both kinds of node. */

import { setTimeout as sleep } from "node:timers/promises";
import { schedule } from "hearsay/app";
import { afterEach, describe, expect, test } from "vitest";
import { Nodes, variants } from "../../../../node/src/testing/variants.ts";

describe.each(variants)("$where", (variant) => {
  const nodes = new Nodes(variant);
  afterEach(() => nodes.close());

  test.skipIf(variant.missing)("a drain moves the keys, and each ring reports it", async () => {
    // With a short suspicion, a stall of one second on a busy machine is a pause, which a ring reports, too.
    const config = { gossipIntervalMs: 20, suspicionMult: 60 };
    const [a, b] = await nodes.pool(["a", "b"], () => ({ config }));
    const changes: unknown[] = [];
    const key = [..."abcdefgh"].find((one) => a.ring().owner(one)!.name === "b")!;
    for (const node of [a, b]) {
      node.handle("who", () => node.name);
      node.ring().on("change", ({ removed, previousOwner }) => changes.push([removed, previousOwner(key)!.name]));
    }
    expect(await a.ring().request(key, "who")).toBe("b");
    await b.ring().drain();
    expect(changes).toEqual(Array(2).fill([["b"], "b"]));
    expect(await b.ring().request(key, "who")).toBe("a");
  });

  test.skipIf(variant.missing)("tags that are still being set leave no space for a listener", async () => {
    const [a] = await nodes.pool(["a"]);
    const filled = a.setTags({ full: "x".repeat(480) });
    expect(() => a.ring().onRelease(() => {})).toThrow(expect.objectContaining({ code: "TAGS_TOO_LARGE" }));
    await filled;
    await a.setTags({});
    a.ring().onRelease(() => {});
  });

  test.skipIf(variant.missing)("a leave hands over a key and a job", async () => {
    const [a, b] = await nodes.pool(["a", "b"]);
    const key = [..."abcdefgh"].find((one) => a.ring().owner(one)!.name === "b")!;
    const saved: string[] = [];
    const runs: [string, number][] = [];
    for (const node of [a, b]) {
      node.ring().onRelease(({ isReleased }) => isReleased(key) && sleep(300).then(() => saved.push(node.name)));
      node.handle("load", () => saved);
      schedule(node, key, { everyMs: 100 }, ({ time }) => runs.push([node.name, time.getTime()]));
    }
    expect(await a.ring().request(key, "load")).toEqual([]);
    await expect.poll(() => runs.at(-1)?.[0]).toBe("b");
    const left = b.leave();
    expect(await a.ring().request(key, "load")).toEqual(["b"]);
    await left;
    await expect.poll(() => runs.at(-1)?.[0]).toBe("a");
    expect(new Set(runs.map(([, tick]) => tick)).size).toBe(runs.length);
  });
});
