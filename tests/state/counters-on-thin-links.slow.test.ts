/** Counters that a member has missed cross its thin link about once, although all of its peers hold them. */
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";

const COUNTERS = 2000;
const NAME_BYTES = 120;
const bytesPerSecond = 16_000;
const linkMs = (1000 * COUNTERS * NAME_BYTES) / bytesPerSecond;

test.each([
  ["all peers stay", []],
  ["most peers crash meanwhile", [0, 1, 2, 3]],
])("a long generation arrives within twice the link's time plus 20 s, if %s", async (_, crashing) => {
  await using pool = await createTestPool({ nodes: Array(6).fill({ compression: false }) });
  const remote = pool.nodes[5]!;
  pool.partition([5]);
  for (let i = 0; i < COUNTERS; i++) await pool.nodes[0]!.counter(`${i}`.padEnd(NAME_BYTES, "x")).add();
  await pool.advance("5s");
  pool.heal();
  pool.setLink(5, { bytesPerSecond });
  await pool.advance(linkMs);
  for (const i of crashing) pool.crash(i);
  await pool.advance(linkMs + 20_000);
  expect(remote.counters().length).toBe(COUNTERS);
});
