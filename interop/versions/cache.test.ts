/** A cache beside members of 0.4.0. */
import { createNode, type HearsayNode } from "hearsay";
import { createCache } from "hearsay/cache";
import { expect, onTestFinished, test } from "vitest";
import { fourthRelease, releasedLibrary } from "../../scripts/released.mjs";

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
