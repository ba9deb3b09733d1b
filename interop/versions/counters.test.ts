/** Counters that expire or are deleted, beside members and files of the last release. */
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";
import { counterPool, minute } from "../../tests/state/counter-pool.ts";
import { withLastRelease } from "./old-members.ts";

const all = () => true;
const saving = { stateFile: "/state" };

/** The totals of a lone node that starts with this state file, and its health reasons. */
async function opened(file: Uint8Array, names: readonly string[]) {
  await using pool = await createTestPool({ disk: "memory", nodes: [{ ...saving, disk: { "/state": file } }] });
  const node = pool.nodes[0]!;
  const losses = node.health().reasons.filter(({ code }) => code === "state-file");
  return { totals: names.map((name) => Number(node.counter(name).value())), losses };
}

test("the last release opens a file with 3,000 counters that expire", async () => {
  const { pool, counter } = await counterPool(6, "zone", saving);
  const names = Array.from({ length: 3000 }, (_, route) => `requests/${route}`);
  await pool.until(
    Promise.all(pool.nodes.flatMap((_, i) => names.map((name) => counter(i, name).add(1, { ttl: 60 * minute })))),
  );
  await pool.advance("30s");
  await pool.until(pool.nodes[0]!.saveState());
  const file = pool.disk(0).read("/state")!;
  expect(await withLastRelease(all, () => opened(file, names))).toEqual({
    totals: names.map(() => 6),
    losses: [],
  });
});

/** Takes orders on eight servers, each with a counter that is deleted soon. */
async function takeOrders() {
  const counting = await counterPool(8);
  const { pool, counter } = counting;
  for (let order = 0; order < 100; order++) {
    await pool.until(counter(order % 8, "orders").add());
    await pool.until(counter(order % 8, `parts/${order}`).add());
    await pool.advance(200);
    if (order >= 2) await counter((order - 2) % 8, `parts/${order - 2}`).delete();
  }
  await pool.advance("10s");
  return counting;
}

test("a pool mixed with the last release counts all orders while it deletes other counters", async () => {
  const isOld = (name: string) => Number(name.at(-1)) % 2 === 1;
  const { totals } = await withLastRelease(isOld, takeOrders);
  expect(totals("orders")).toEqual(Array(8).fill(100));
});
