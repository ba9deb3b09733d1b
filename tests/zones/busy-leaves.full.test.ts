/** A leaving bridge waits for the members that leave with it, but not for the gossip of members that stay. */
import { expect, test } from "vitest";
import { keyPool } from "../state/key-pool.ts";
import { fullOnly } from "../tiers.ts";

const all = { scope: "all" } as const;

async function twoZones() {
  const zones = ["eu", "eu", "eu", "eu", "us"];
  const started = await keyPool(
    zones.length,
    zones.map((zone) => ({ tags: { zone }, levels: { bridges: 1 } })),
  );
  await started.pool.advance("20s");
  await started.writer.shared.set("first", 1, all);
  await started.pool.advance("3s");
  const losses = () => started.warnings.filter((text) => text.includes("may be lost"));
  return { pool: started.pool, losses, eu: started.pool.nodes.slice(0, 4), us: started.pool.nodes[4]! };
}

test.each([0, ...fullOnly(1, 2), 3])(
  "member %i leaves a busy zone within 8 s, and without a warning",
  async (index) => {
    const { pool, eu, losses } = await twoZones();
    let hasLeft = false;
    void eu[index]!.leave({ timeoutMs: 30_000 }).then(() => (hasLeft = true));
    for (let step = 0; step < 80 && !hasLeft; step++) {
      for (const node of eu) if (node !== eu[index]) await node.shared.set(node.name, step, all);
      await pool.advance(100);
    }
    expect([hasLeft, losses()]).toEqual([true, []]);
  },
);

test.each([0, 3])("a whole zone leaves while member %i needs 6 s for its last keys", async (index) => {
  const { pool, eu, us } = await twoZones();
  pool.setLink(index, { bytesPerSecond: 125_000 });
  for (let i = 0; i < 150; i++) await eu[index]!.shared.set(`batch/${i}`, new Uint8Array(5000), all);
  await pool.until(Promise.all(eu.map((node) => node.leave({ timeoutMs: 60_000 }))), "2m");
  expect(us.shared.entries("batch/", all)).toHaveLength(150);
});
