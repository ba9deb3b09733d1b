/** `createNode` resolves when the node knows which members serve, and a deploy does not wait for that. */
import type { HearsayNode } from "hearsay";
import { expressStore } from "hearsay/rate-limit";
import { createTestPool, type TestNodeOptions, type TestPool } from "hearsay/testing";
import { describe, expect, test } from "vitest";
import { valueFor } from "../node-swarm/checker.ts";

const web = { role: "web" };
const ownersAt = (node: HearsayNode) => node.owners("key", 9, web).map(({ name }) => name);

/** Starts five servers at one moment beside the earlier members, and calls `use` in the first turn of each. */
async function startTogether<T>(earlier: readonly TestNodeOptions[], tags: object, use: (node: HearsayNode) => T) {
  const servers = new Array<TestNodeOptions>(5).fill({ tags: { ...web, ...tags } });
  const pool = await createTestPool({ nodes: earlier.length > 0 ? earlier : servers });
  if (earlier.length === 0) for (const index of servers.keys()) pool.crash(index);
  await pool.advance("2s");
  const start = async (options: TestNodeOptions, index: number) =>
    use(await (earlier.length > 0 ? pool.add(options) : pool.restart(index)));
  const results = await pool.until(Promise.all(servers.map(start)));
  return { pool, results, [Symbol.asyncDispose]: () => pool.close() };
}

type Row = [title: string, earlier: TestNodeOptions[], tags: object];
const rows: Row[] = [
  ["as a whole pool", [], {}],
  ["beside members without tags", [{}, {}], {}],
  ["beside another service of their environment", [{ tags: { role: "db", env: "prod" } }], { env: "prod" }],
];
/** The first server finds no member with data, so it begins at once, before it knows of the other servers. */
const besideSerf: Row = ["beside a plain Serf member", [{ state: false }], {}];

describe("servers that start together", () => {
  test.each(rows)("%s agree on the owners in their first turn", async (_, earlier, tags) => {
    await using started = await startTogether(earlier, tags, ownersAt);
    expect(started.results[0]).toHaveLength(5);
    expect(new Set(started.results.map(String)).size).toBe(1);
  });

  test.each([...rows, besideSerf])("%s count all hits of their first turn", async (_, earlier, tags) => {
    const clients = Array.from({ length: 20 }, (_, i) => `client-${i}`);
    await using started = await startTogether(earlier, tags, async (node) => {
      const store = expressStore(node, { prefix: "login", tags: web });
      store.init({ windowMs: 3_600_000 });
      const hit = () => Promise.all(clients.map((client) => store.increment(client)));
      await hit();
      return hit;
    });
    await started.pool.advance("10s");
    const totals = await started.pool.until(started.results[0]!());
    expect(totals.map(({ totalHits }) => totalHits)).toEqual(clients.map(() => 6));
  });
});

describe("beside a newcomer that needs seconds for the pool's data", () => {
  async function durationOf(pool: TestPool, start: () => Promise<unknown>): Promise<number> {
    const beganAt = pool.now();
    await start();
    return pool.now() - beganAt;
  }

  test.each<[string, Record<string, string>, (i: number) => Record<string, string>, number]>([
    ["a deploy that doubles the pool does not wait", web, () => web, 0],
    ["a deploy without tags does not wait", {}, () => ({}), 0],
    ["a deploy with a tag for each server does not wait", web, (i) => ({ ...web, port: `${i}` }), 0],
    ["a deploy that changes a tag waits 250 ms", { ...web, version: "1" }, () => ({ ...web, version: "2" }), 250],
    ["a new service waits a second", { role: "db" }, () => web, 1000],
  ])("%s", async (_, oldTags, newTags, waitMs) => {
    await using pool = await createTestPool({ nodes: [{ tags: oldTags }, { tags: oldTags }] });
    for (let i = 0; i < 20; i++) await pool.nodes[0]!.shared.set(`key/${i}`, valueFor(i, 2000));
    await pool.advance("2s");
    const slow = await pool.add({ tags: newTags(0) }, { wait: false });
    pool.setLink(2, { bytesPerSecond: 3000 });
    await pool.advance(300);
    const tookMs = await durationOf(pool, async () => pool.until((await pool.add({ tags: newTags(1) })).ready()));
    expect(slow.health().ready).toBe(false);
    expect(tookMs).toBeGreaterThanOrEqual(waitMs);
    expect(tookMs).toBeLessThan(waitMs + 100);
  });
});
