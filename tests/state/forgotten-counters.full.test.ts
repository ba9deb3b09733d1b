/** A pool forgets its oldest deleted counts. That brings no count back, and costs a cut-off member no additions. */
import { expect, test } from "vitest";
import { counterHistory, oldCounter } from "../counter-history.ts";
import { fullOnly } from "../tiers.ts";
import { type CounterScope, counterPool, metricOf } from "./counter-pool.ts";

/** The last member stays alone in its partition. The first member can delete 17,000 counts, which exceeds the pool's memory. */
async function agedPool(scope: CounterScope) {
  const disk = { [scope === "zone" ? "/state.log" : "/state.all.log"]: counterHistory(17, 1000) };
  const counting = await counterPool(3, scope, (member) => ({
    stateFile: "/state",
    disk,
    ...(scope === "all" && { tags: { zone: `zone-${member}` } }),
  }));
  const { pool, counter, totals, skipMinutes } = counting;
  await pool.until(counter(0, "orders").add(100));
  await pool.until(() => totals("orders").every((total) => total === 100));
  return {
    ...counting,
    entries: (member: number) => metricOf(pool.nodes[member]!, "hearsay_counters_entries"),
    /** Deletes "orders" and then all old counters, and lets thirteen minutes pass. */
    async deleteAll(member: number) {
      await pool.until(counter(member, "orders").delete());
      await pool.advance(10);
      await pool.until(Promise.all(Array.from({ length: 1000 }, (_, i) => counter(member, oldCounter(i)).delete())));
      await pool.advance("5s");
      await skipMinutes(12);
      await pool.advance("65s");
    },
  };
}

/** The old counts, and with their marks: one for each count and one for each counter. */
const [oldEntries, markedEntries] = [17_000, 35_000];

test.each(["all", ...fullOnly("zone")] as const)(
  "in the scope %s, a cut-off member keeps the additions that it makes while the pool forgets their counter",
  async (scope) => {
    const { pool, counter, totals, entries, deleteAll } = await agedPool(scope);
    pool.partition([2]);
    await pool.advance("90s");
    await pool.until(counter(2, "orders").add(5));
    await deleteAll(0);
    expect([entries(0) < markedEntries, entries(2) < oldEntries + 3]).toEqual([true, true]);
    pool.heal();
    await pool.until(() => totals("orders").every((total) => total === 5) && entries(2) === entries(0), "2m");
    expect(totals(oldCounter(0))).toEqual([0, 0, 0]);
  },
);

test.each(["zone", ...fullOnly("all")] as const)(
  "in the scope %s, a cut-off member forgets nothing, so the pool keeps the additions that this member has not seen",
  async (scope) => {
    const { pool, counter, totals, entries, deleteAll } = await agedPool(scope);
    pool.partition([2]);
    await pool.advance("90s");
    await pool.until(counter(0, "orders").add(7));
    await deleteAll(2);
    expect(entries(2)).toBeGreaterThan(markedEntries);
    pool.heal();
    await pool.advance("70s");
    await pool.until(() => entries(2) < markedEntries && entries(2) === entries(0), "3m");
    expect(totals("orders")).toEqual([7, 7, 7]);
  },
);

test("a state file from before the deletion does not bring a forgotten counter back", async () => {
  const { pool, counter, totals, deleteAll } = await agedPool("zone");
  await pool.until(pool.nodes[2]!.leave());
  await deleteAll(0);
  await pool.until(counter(1, "orders").add(2));
  const spare = await pool.restart(2, { wait: false });
  await pool.until(counter(2, "orders").add(3));
  await pool.until(spare.ready());
  await pool.advance("5s");
  expect(totals("orders")).toEqual([5, 5, 5]);
});
