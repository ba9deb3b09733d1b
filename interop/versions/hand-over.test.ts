/** Hand-overs and jobs beside members of 0.4.0. */
import { createNode, type HearsayNode } from "hearsay";
import { schedule } from "hearsay/app";
import { expect, it, onTestFinished } from "vitest";
import { fourthRelease, releasedLibrary } from "../../scripts/released.mjs";

it("members of 0.4.0 own no job, are asked nothing, and agree on the owners of a ring", async () => {
  const nodes: HearsayNode[] = [];
  for (const name of ["old-1", "old-2", "new-1", "new-2"]) {
    const create = name.startsWith("old") ? (await releasedLibrary(fourthRelease)).createNode : createNode;
    const node = await create({ name, bind: "127.0.0.1:0", seeds: nodes.map(({ port }) => `127.0.0.1:${port}`) });
    onTestFinished(() => node.close());
    node.handle("who", () => name);
    nodes.push(node);
  }
  const keys = [..."abcdefghijkl"];
  const ran = new Set<string>();
  let questions = 0;
  for (const node of nodes.slice(0, 2)) node.handle("hearsay:hand-over", () => questions++);
  for (const node of nodes.slice(2)) {
    node.ring().onRelease(() => {});
    for (const key of keys) schedule(node, key, { everyMs: 500 }, () => ran.add(key));
  }
  const ring = nodes[0]!.ring();
  async function check() {
    ran.clear();
    await expect.poll(() => ran.size).toBe(keys.length);
    for (const key of keys) expect(await ring.request(key, "who")).toBe(ring.owner(key)!.name);
  }
  await check();
  await nodes[1]!.leave();
  await nodes[2]!.leave();
  await check();
  expect([questions, nodes[0]!.member("new-2")!.tags]).toEqual([0, {}]);
});
