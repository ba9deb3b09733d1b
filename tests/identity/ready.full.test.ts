/** A joiner in the mode `enforce` is ready when it lists its pool. */
import { describe, expect, test } from "vitest";
import { MemoryPool } from "../../packages/hearsay/src/test-pool/test-pool.ts";

const options = { signedClaims: "enforce" } as const;
const size = 8;

async function signedPool(maxSmallPool: number) {
  const pool = new MemoryPool(1, undefined, true, maxSmallPool);
  await pool.start(new Array(size).fill(options));
  await pool.nodes[0]!.shared.set("key", 1);
  await pool.advance("5s");
  return pool;
}

/** The time that a new node takes to become ready, and the number of other members that it then lists. */
async function join(pool: MemoryPool, meanwhile?: () => Promise<void>) {
  const began = pool.now();
  const node = await pool.add(options, { wait: false });
  await meanwhile?.();
  await pool.until(() => node.health().ready);
  expect(node.shared.get("key")).toBe(1);
  // `alive()` would omit the members that are starting.
  const others = node.members().filter(({ name, status }) => name !== node.name && status === "alive");
  return { ms: pool.now() - began, listed: others.length };
}

describe.each([
  { kind: "small", maxSmallPool: 32 },
  { kind: "large", maxSmallPool: 4 },
])("in a $kind pool", ({ maxSmallPool }) => {
  test.each([0, 2000])("a joiner waits for a member that answers after %i ms", async (pauseMs) => {
    await using pool = await signedPool(maxSmallPool);
    if (pauseMs > 0) pool.pause(3, pauseMs);
    const { ms, listed } = await join(pool);
    expect(listed).toBe(size);
    expect(ms).toBeLessThan(pauseMs + 1000);
  });

  test("a silent member delays a joiner by 3 s", async () => {
    await using pool = await signedPool(maxSmallPool);
    pool.crash(3, { powerCut: true });
    const { ms, listed } = await join(pool);
    expect(listed).toBe(size - 1);
    expect(ms).toBeCloseTo(3000, -3);
  });

  test("a pause of the joiner does not end its wait", async () => {
    await using pool = await signedPool(maxSmallPool);
    pool.pause(3, "13s");
    const { listed } = await join(pool, async () => {
      await pool.advance("800ms");
      pool.pause(size, "11s");
    });
    expect(listed).toBe(size);
  });
});

test("the joiner of a large pool also waits for a member that its seeds do not list yet", async () => {
  await using pool = await signedPool(4);
  const seeds = [0, 1, 2];
  for (const seed of seeds) pool.cut(seed, 5);
  for (const seed of seeds) await pool.restart(seed, { wait: false });
  await pool.advance("200ms");
  for (const seed of seeds) expect(pool.nodes[seed]!.member("node-5")).toBeUndefined();
  expect((await join(pool)).listed).toBe(size);
});
