/** A pool finds its only seed again after a restart, although the seed knows no other member. */

import { createTestPool } from "hearsay/testing";
import { expect, test, vi } from "vitest";
import { SeedRounds } from "../../packages/node/src/engine/seed-rounds.ts";

type Ending = "leave" | "crash" | "power cut";

async function addressOfFirstNode() {
  await using pool = await createTestPool(1);
  return `${pool.nodes[0]!.address}:${pool.nodes[0]!.port}`;
}

test.each<[number, Ending, number]>([
  [2, "leave", 0],
  [2, "leave", 40_000],
  [3, "leave", 0],
  [3, "leave", 200_000],
  [32, "leave", 2000],
  [3, "crash", 0],
  [3, "crash", 40_000],
  [3, "power cut", 1000],
  [3, "power cut", 45_000],
])("%i members find their seed within 5 s, after a %s and %i ms", async (nodes, ending, downMs) => {
  // The test pool gives each node several seeds.
  const { set } = SeedRounds.prototype;
  const seeds = [await addressOfFirstNode()];
  using _ = vi.spyOn(SeedRounds.prototype, "set").mockImplementation(function (this: SeedRounds, targets) {
    set.call(this, targets.length > 0 ? seeds : []);
  });
  await using pool = await createTestPool({ nodes: 1 });
  for (let i = 1; i < nodes; i++) await pool.add();
  await pool.advance("5s");
  if (ending === "leave") await pool.until(pool.nodes[0]!.leave());
  else pool.crash(0, { powerCut: ending === "power cut" });
  await pool.advance(downMs);
  await pool.restart(0);
  await pool.advance("5s");
  expect(pool.nodes.map((node) => node.alive().length)).toEqual(Array(nodes).fill(nodes - 1));
});
