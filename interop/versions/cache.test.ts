/** A cache beside members of 0.4.0, 0.5.0 and 0.7.0. */
import { createRequire } from "node:module";
import { join } from "node:path";
import { createNode, type HearsayNode } from "hearsay";
import { createCache } from "hearsay/cache";
import { expect, onTestFinished, test } from "vitest";
import { fifthRelease, fourthRelease, released, releasedLibrary, seventhRelease } from "../../scripts/released.mjs";
import { isFullTier } from "../../tests/tiers.ts";

test("members of 0.4.0 own no keys, and hold up no write, clear or leave", async () => {
  const nodes: HearsayNode[] = [];
  for (const name of ["old-1", "old-2", "new-1", "new-2"]) {
    const create = name.startsWith("old") ? (await releasedLibrary(fourthRelease)).createNode : createNode;
    const node = await create({ name, bind: "127.0.0.1:0", seeds: nodes.map(({ port }) => `127.0.0.1:${port}`) });
    onTestFinished(() => node.close());
    nodes.push(node);
  }
  const [leaving, staying] = nodes.slice(2).map((node) => createCache(node, { name: "test", maxBytes: 1e6 }));
  const keys = [..."abcdefghijklmnop"];
  const read = () => Promise.all(keys.map((key) => staying!.get(key)));
  await Promise.all(keys.map((key) => leaving!.set(key, key)));
  await nodes[1]!.close();
  await nodes[2]!.leave();
  await expect.poll(read).toEqual(keys);
  await staying!.clear();
  expect(await read()).toEqual(keys.map(() => undefined));
});

if (isFullTier)
  test.each(["old", "new"])("a cache works both ways beside 0.5.0, and outlasts the %s member", async (leaving) => {
    const load = createRequire(join(await released(fifthRelease), "packages/hearsay/package.json"));
    const nodes: HearsayNode[] = [];
    for (const name of ["old", "new", "script"]) {
      const create = name === "old" ? load("hearsay").createNode : createNode;
      const node = await create({ name, bind: "127.0.0.1:0", seeds: nodes.map(({ port }) => `127.0.0.1:${port}`) });
      onTestFinished(() => node.close());
      await node.ready();
      nodes.push(node);
    }
    const caches = nodes.map((node) => {
      const create: typeof createCache = node.name === "old" ? load("hearsay/cache").createCache : createCache;
      return create(node, { name: "test", maxBytes: node.name === "script" ? 0 : 1e6 });
    });
    const keys = [..."abcdefghijklmnop"];
    const forAll = (call: (key: string) => Promise<unknown>) => Promise.all(keys.map(call));
    const expectAll = async (value: unknown, readers = caches) => {
      for (const cache of readers)
        await expect.poll(() => forAll((key) => cache.get(key))).toEqual(keys.map(() => value));
    };
    for (const i of [1, 0, 2]) {
      const cache = caches[i]!;
      await forAll((key) => cache.set(key, i));
      await expectAll(i);
      await (i === 0 ? cache.clear() : forAll((key) => cache.delete(key)));
      await expectAll(undefined);
      await forAll((key) => cache.fetch(key, () => "loaded"));
      await expectAll("loaded");
    }
    await nodes.find(({ name }) => name === leaving)!.leave({ timeoutMs: 20_000 });
    await expectAll("loaded", caches.slice(2));
  });

if (isFullTier)
  test("a cache with the option majority serves beside an owner of 0.5.0, and reports that owner", async () => {
    const load = createRequire(join(await released(fifthRelease), "packages/hearsay/package.json"));
    await using old: HearsayNode = await load("hearsay").createNode({ name: "old", bind: "127.0.0.1:0" });
    await using node = await createNode({ name: "new", bind: "127.0.0.1:0", seeds: [`127.0.0.1:${old.port}`] });
    load("hearsay/cache").createCache(old, { name: "test", maxBytes: 1e6 });
    const cache = createCache(node, { name: "test", maxBytes: 1e6, majority: true });
    await expect
      .poll(() => node.health().reasons.map(({ code }) => code), { timeout: 60_000 })
      .toContain("cache-mixed");
    for (const key of "abcdefgh")
      await expect.poll(() => cache.set(key, 1).then(() => cache.get(key)), { timeout: 60_000 }).toBe(1);
  });

if (isFullTier)
  test("a cache with the option majority keeps its entries through an upgrade from 0.7.0 and a rollback", async () => {
    const load = createRequire(join(await released(seventhRelease), "packages/hearsay/package.json"));
    const current = { createNode, createCache };
    const old: typeof current = { ...load("hearsay"), ...load("hearsay/cache") };
    const servers: { node: HearsayNode; cache: ReturnType<typeof createCache> }[] = [];
    const keys = [..."abcdefghijklmnop"];
    const forAll = (call: (key: string) => Promise<unknown>) => Promise.all(keys.map(call));
    async function start(library: typeof current, name: string) {
      const seeds = servers.map(({ node }) => `127.0.0.1:${node.port}`);
      const node = await library.createNode({ name, bind: "127.0.0.1:0", seeds });
      onTestFinished(() => node.close());
      servers.push({ node, cache: library.createCache(node, { name: "test", maxBytes: 1e6, majority: true }) });
      await node.ready();
    }
    async function expectAll() {
      for (const { cache } of servers) await expect.poll(() => forAll((key) => cache.get(key))).toEqual(keys);
    }
    for (const name of ["a", "b", "c"]) await start(old, name);
    await expect
      .poll(() => forAll((key) => servers[0]!.cache.set(key, key).then(() => servers[1]!.cache.get(key))))
      .toEqual(keys);
    for (const library of [current, current, current, old]) {
      const { node } = servers.shift()!;
      await node.leave({ timeoutMs: 20_000 });
      await start(library, node.name);
      await expectAll();
      const deleted = keys.pop()!;
      await servers.at(-1)!.cache.delete(deleted);
      for (const { cache } of servers) expect(await cache.get(deleted)).toBeUndefined();
    }
  });
