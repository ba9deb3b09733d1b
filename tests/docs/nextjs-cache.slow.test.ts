/** The cache handler of the Next.js example in the test pool, with the calls that Next.js 16 makes. */
import type { HearsayNode } from "hearsay";
import { createTestPool } from "hearsay/testing";
import { afterEach, expect, test, vi } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";

let copies = 0;
afterEach(() => void vi.unstubAllGlobals());

/** A copy of the module, as in a process of its own. It has a page and the data of two paths from before its node's start. */
async function serverOn(start: () => HearsayNode | Promise<HearsayNode>, tag = "news") {
  const { default: Handler } = await import(`${root}/examples/nextjs/cache-handler.js?copy=${copies++}`);
  const handler = new Handler({ revalidatedTags: [] });
  const reads = { page: {}, posts: { tags: [tag], softTags: ["_N_T_/posts"] }, other: { softTags: ["_N_T_/other"] } };
  const render = async () => {
    await handler.set("page", { kind: "APP_PAGE", headers: { "x-next-cache-tags": `_N_T_/posts,${tag}` } }, {});
    for (const key of ["posts", "other"]) await handler.set(key, { kind: "FETCH" }, { fetchCache: true });
  };
  const cached = async () => {
    const keys = [];
    for (const [key, context] of Object.entries(reads)) if (await handler.get(key, context)) keys.push(key);
    return keys;
  };
  vi.stubGlobal("hearsay", undefined);
  await render();
  vi.stubGlobal("hearsay", Promise.resolve(start()));
  await cached();
  return { render, cached, revalidate: (tags: string[]): Promise<void> => handler.revalidateTag(tags) };
}

test.each([
  ["a tag", "news", "news"],
  ["a path", "news", "_N_T_/posts"],
  ["a long tag", "ä".repeat(256), "ä".repeat(256)],
])("the revalidation of %s reaches all servers, also after a partition", async (_, tag, revalidated) => {
  await using pool = await createTestPool(3);
  const servers = [];
  for (const node of pool.nodes) servers.push(await serverOn(() => node, tag));
  for (const caller of servers.slice(0, 2)) {
    pool.partition([0, 1], [2]);
    await pool.until(caller.revalidate([revalidated]));
    expect(await caller.cached()).toEqual(["other"]);
    await pool.advance("2s");
    pool.heal();
    await pool.advance("20s");
    for (const server of servers) {
      expect(await server.cached()).toEqual(["other"]);
      await server.render();
      expect(await server.cached()).toEqual(["page", "posts", "other"]);
    }
  }
});

test("a server that starts later drops only the entries from before a revalidation", async () => {
  await using pool = await createTestPool(1);
  const first = await serverOn(() => pool.nodes[0]!);
  await pool.until(first.revalidate(["_N_T_/other"]));
  const late = await serverOn(async () => {
    await pool.until(first.revalidate(["news"]));
    const node = await pool.add();
    await pool.until(node.ready());
    return node;
  });
  expect(await late.cached()).toEqual(["other"]);
});

test("more tags than the pool has shared keys lose no revalidation", async () => {
  await using pool = await createTestPool(1);
  const server = await serverOn(() => pool.nodes[0]!);
  await pool.until(server.revalidate(Array.from({ length: 17_000 }, (_, i) => `product-${i}`)));
  await pool.advance("1s");
  await server.render();
  await pool.until(server.revalidate(["news"]));
  expect(await server.cached()).toEqual(["other"]);
  expect(pool.nodes[0]!.shared.count()).toBeLessThanOrEqual(8192);
});
