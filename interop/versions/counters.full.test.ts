/** Counters that are deleted, beside members and files of the last release. */
import { expect, test } from "vitest";
import { counterPool, scopes } from "../../tests/state/counter-pool.ts";
import { withLastRelease } from "./old-members.ts";

const saving = { stateFile: "/state" };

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

test.each(scopes)("a deletion reaches a member of the last release, which is no bridge (%s)", async (scope) => {
  const seen = await withLastRelease(
    (name) => name === "node-5",
    async () => {
      const { pool, counter, totals } = await counterPool(6, scope, scope === "all" ? { levels: { bridges: 1 } } : {});
      // Only the members of the second zone list the old member.
      if (scope === "all") expect((await pool.until(pool.nodes[5]!.zones())).isBridge).toBe(false);
      for (const member of [0, 1, 2, 5]) await counter(member, "orders").add(5);
      await pool.advance("10s");
      await counter(2, "orders").delete();
      await pool.advance("10s");
      await counter(5, "orders").add(1);
      await pool.advance("10s");
      return [totals("orders"), pool.nodes[5]!.counters({ scope })];
    },
  );
  expect(seen).toEqual([Array(6).fill(1), ["orders"]]);
});

test("an upgrade keeps the totals and the deletions", async () => {
  let isUpgraded = false;
  const seen = await withLastRelease(
    () => !isUpgraded,
    async () => {
      const { pool, counter, totals } = await counterPool(3, "zone", saving);
      await pool.until(counter(0, "reset").add(100));
      await pool.until(counter(0, "reset").delete());
      await pool.advance("5s");
      isUpgraded = true;
      for (const member of [0, 1, 2]) {
        await pool.until(pool.nodes[member]!.leave());
        await pool.restart(member, { wait: false });
        for (const i of [0, 1, 2]) for (const name of ["plain", "reset"]) await pool.until(counter(i, name).add());
        await pool.advance("10s");
      }
      const upgraded = [totals("plain"), totals("reset")];
      await pool.until(Promise.all([counter(0, "reset").delete(), counter(1, "reset").add(4)]));
      await pool.advance("10s");
      return [...upgraded, totals("reset")];
    },
  );
  expect(seen).toEqual([9, 9, 4].map((total) => Array(3).fill(total)));
});
