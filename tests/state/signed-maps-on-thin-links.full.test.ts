/** A signed map travels in one message. It crosses a thin link, even if that takes several time limits of a stream. */
import { createTestPool, type TestPool } from "hearsay/testing";
import { expect, test } from "vitest";
import { heldKeys } from "./replica.ts";

const KEYS = 100;
const VALUE_BYTES = 5000;
const REMOTE = 3;
const thin = { bytesPerSecond: 25_000 };
const linkMs = (1000 * KEYS * VALUE_BYTES) / thin.bytesPerSecond;

const start = (seed = 1) =>
  createTestPool({
    seed,
    disk: "memory",
    nodes: Array(4).fill({ signedClaims: "enforce", identityFile: "/identity", compression: false }),
  });
const held = ({ nodes }: TestPool, reader: number, owner: number) =>
  nodes[reader]!.state.of(nodes[owner]!.name).count();

async function fill(pool: TestPool, owner: number): Promise<void> {
  for (let i = 0; i < KEYS; i++) await pool.nodes[owner]!.state.set(`item/${i}`, new Uint8Array(VALUE_BYTES));
}

// The receiver cannot tell whose link is thin, so it asks two sources, which then share its link.
test.each([2, 5, 14, 26])(
  "health names a link below the least rate, and no third stream brings the map when the link recovers: seed %i",
  async (seed) => {
    await using pool = await start(seed);
    const isBehind = () => pool.nodes[REMOTE]!.health().reasons.some(({ code }) => code === "keys-behind");
    pool.setLink(REMOTE, { bytesPerSecond: 1600 });
    await fill(pool, 0);
    await pool.advance("60s");
    await pool.until(isBehind, "60s");
    pool.setLink(REMOTE, thin);
    await pool.advance(2 * linkMs + 10_000);
    expect(held(pool, REMOTE, 0)).toBe(KEYS);
    expect(isBehind()).toBe(false);
  },
);

test("after a partition, one peer sends the map", async () => {
  await using pool = await start();
  pool.partition([REMOTE]);
  await fill(pool, 0);
  await pool.advance("5s");
  pool.heal();
  pool.setLink(REMOTE, thin);
  await pool.advance(2 * linkMs);
  expect(held(pool, REMOTE, 0)).toBe(KEYS);
});

test("a restarted member is ready only with the map", async () => {
  await using pool = await start();
  pool.crash(REMOTE);
  await fill(pool, 0);
  await pool.advance("5s");
  pool.setLink(REMOTE, thin);
  await pool.until((await pool.restart(REMOTE)).ready());
  expect(held(pool, REMOTE, 0)).toBe(KEYS);
});

test("a leave waits until the heir has the map", async () => {
  await using pool = await start();
  pool.setLink(REMOTE, thin);
  await fill(pool, REMOTE);
  const leaver = pool.nodes[REMOTE]!;
  await pool.until(leaver.leave());
  expect(pool.nodes.slice(0, REMOTE).map((heir) => heldKeys(heir, leaver.name))).toContain(KEYS);
});
