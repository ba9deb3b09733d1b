/** Restarts that the sweep does not play: crash loops, and restarts that cause a fault only with some seeds. */
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";
import { valueFor } from "../node-swarm/checker.ts";
import { ignore, inZone, plain, range } from "./sweep.ts";

test.each([
  { place: "its zone", nodes: plain(2), options: {} },
  { place: "another zone", nodes: ["eu", "us"].map(inZone), options: { scope: "all" } as const },
])("a leave beside a crash loop in $place ends at the fourth restart, with a warning", async ({ nodes, options }) => {
  const warnings: string[] = [];
  const logger = {
    trace: ignore,
    debug: ignore,
    info: ignore,
    warn: (_: object, text: string) => warnings.push(text),
    error: ignore,
  };
  await using pool = await createTestPool({ nodes: nodes.with(0, { ...nodes[0], logger }) });
  const leaver = pool.nodes[0]!;
  await pool.advance("10s");
  pool.setLink(0, { bytesPerSecond: 40_000 });
  await pool.until(Promise.all(range(300).map((i) => leaver.shared.set(`item/${i}`, valueFor(i, 1000), options))));
  let hasLeft = false;
  void leaver.leave({ timeoutMs: 600_000 }).then(() => (hasLeft = true));
  let restarts = 0;
  for (await pool.advance("4s"); !hasLeft && restarts < 10; await pool.advance("4s")) {
    await pool.restart(1);
    restarts++;
  }
  expect(restarts).toBe(4);
  expect(warnings).toContainEqual(expect.stringMatching(/may be lost .* no other member confirmed/));
});

test.each(range(8))("a joiner gets all keys if a source restarts right after its answer, seed %i", async (seed) => {
  await using pool = await createTestPool({ seed, nodes: 2 });
  await pool.until(Promise.all(range(20).map((i) => pool.nodes[0]!.shared.set(`item/${i}`, valueFor(i, 500)))));
  await pool.advance("1s");
  for (const holder of [0, 1]) pool.setLink(holder, { bytesPerSecond: 50_000 });
  const joiner = await pool.add();
  const keysWhenReady = joiner.ready().then(() => joiner.shared.entries().length);
  await pool.advance(1);
  await pool.restart(0);
  expect(await pool.until(keysWhenReady)).toBe(20);
});
