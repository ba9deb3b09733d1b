/** After an outage of seconds, each `alive()` is whole within seconds. Whole nodes with default options. */
import { createTestPool, type TestPool } from "hearsay/testing";
import { expect, test } from "vitest";

const outages = {
  "the switch": (pool: TestPool) => pool.partition(...pool.nodes.map((_, index) => [index])),
  "one cable": (pool: TestPool) => pool.partition([1]),
};

/** The members that omit a peer, `waitMs` after an outage. */
async function incompleteAfter(what: keyof typeof outages, nodes: number, outageMs: number, waitMs: number) {
  await using pool = await createTestPool({ nodes, seed: outageMs });
  await pool.advance("5s");
  outages[what](pool);
  await pool.advance(outageMs);
  pool.heal();
  await pool.advance(waitMs);
  return pool.nodes.filter((node) => node.alive().length < nodes - 1).map(({ name }) => name);
}

test.each(["the switch", "one cable"] as const)("five members are whole after %s stops for 1 to 12 s", async (what) => {
  for (let outageMs = 1000; outageMs <= 12_000; outageMs += 1000) {
    // Lifeguard stretches the probe interval of a node that gets no answers, up to 8 s.
    const waitMs = outageMs <= 3000 ? 5000 : 10_000;
    expect(await incompleteAfter(what, 5, outageMs, waitMs), `outage of ${outageMs} ms`).toEqual([]);
  }
});

// The shorter outage fails probes, but causes no early push/pull.
test.each([1700, 3000])("20 members are whole 5 s after the switch stops for %i ms", async (outageMs) => {
  expect(await incompleteAfter("the switch", 20, outageMs, 5000)).toEqual([]);
});

test.each([
  { nodes: 4, side: [2, 3] },
  { nodes: 5, side: [3, 4] },
])("a split of $nodes members that heals just after the first verdict fails no neighbour", async ({ nodes, side }) => {
  for (let seed = 1; seed <= 6; seed++) {
    await using pool = await createTestPool({ nodes, seed });
    const names = side.map((index) => pool.nodes[index]!.name);
    const wrong: string[] = [];
    for (const node of pool.nodes)
      node.on("member-failed", ({ name }) => {
        if (names.includes(name) === names.includes(node.name)) wrong.push(`${node.name} fails ${name}`);
      });
    await pool.advance("3s");
    pool.partition(side);
    await pool.until(() => pool.nodes.some((node) => node.stats().failed > 0));
    await pool.advance(50);
    pool.heal();
    await pool.advance("3s");
    expect(wrong, `seed ${seed}`).toEqual([]);
  }
});
