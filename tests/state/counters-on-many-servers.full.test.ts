/** Counters that expire or are deleted, while several servers with unequal clocks use them at once. */
import { describe, expect, test } from "vitest";
import { fullOnly } from "../tiers.ts";
import { counterPool, metricOf, minute, scopes } from "./counter-pool.ts";

const range = (count: number) => Array.from({ length: count }, (_, i) => i);

describe.each(scopes)("in the scope %s", (scope) => {
  test.each([{ servers: 6, routes: 1000, minutes: 2 }, ...fullOnly({ servers: 12, routes: 2000, minutes: 5 })])(
    "$servers servers that create the same counters together take one place for each",
    async ({ servers, routes, minutes }) => {
      const { pool, counter, totals, untilFullMinute, warnings } = await counterPool(servers, scope);
      for (const at of range(minutes)) {
        for (const server of range(servers))
          for (const route of range(routes)) await counter(server, `${route}/${at}`).add(1, { ttl: 10 * minute });
        await untilFullMinute();
      }
      const wrong = pool.nodes[0]!.counters({ scope }).filter((name) => totals(name).some((one) => one !== servers));
      expect([pool.nodes[0]!.counters({ scope }).length, wrong, warnings]).toEqual([routes * minutes, [], []]);
      const places = 16_384 * metricOf(pool.nodes[0]!, "hearsay_limit_usage_ratio", "counters");
      expect(places).toBe(routes * minutes);
    },
  );

  test("the drop of expired counters copies no table", async () => {
    const { pool, counter, skipMinutes, untilFullMinute, bytesDuring } = await counterPool(4, scope);
    const create = async () => {
      // Each drop removes some counters of each server, and ends fall between the moments of all drops.
      for (const i of range(2000)) await counter(i % 4, `order/${i}`).add(1, { ttl: 30_000 + 131 * i });
      await pool.advance("20s");
    };
    const creation = await bytesDuring(create);
    await skipMinutes(5);
    const entries = () => metricOf(pool.nodes[0]!, "hearsay_counters_entries");
    const atRest = await bytesDuring(() => pool.advance("30s"));
    expect(entries()).toBe(2000);
    const withDrops = await bytesDuring(async () => {
      await untilFullMinute();
      await pool.advance("140s");
    });
    expect(entries()).toBeLessThan(1500);
    expect(withDrops - 5 * atRest).toBeLessThan(creation / 5);
  });

  test("deletions neither delay other counts nor cause a copy of the table", async () => {
    const { pool, counter, totals, bytesDuring, malformed } = await counterPool(4, scope);
    const creation = await bytesDuring(async () => {
      for (const i of range(3000)) await counter(i % 4, `customer/${i}`).add();
      await pool.advance("15s");
    });
    const takeOrders = async (first: number, isDeleting: boolean) => {
      for (let order = first; order < first + 50; order++) {
        await counter(order % 4, "orders").add();
        await counter(order % 4, `parts/${order}`).add();
        await pool.advance(200);
        if (isDeleting) await counter((order - 2) % 4, `parts/${order - 2}`).delete();
      }
      await pool.advance("10s");
    };
    const without = await bytesDuring(() => takeOrders(0, false));
    const withDeletions = await bytesDuring(() => takeOrders(50, true));
    expect([totals("orders"), malformed()]).toEqual([[100, 100, 100, 100], []]);
    expect(withDeletions - without).toBeLessThan(creation / 2);
  });

  test("deletions take no shared keys", async () => {
    const { pool, counter } = await counterPool(2, scope, { state: { maxSharedKeys: 20 } });
    for (const order of range(40)) {
      await counter(order % 2, `order/${order}`).add();
      await counter(order % 2, `order/${order}`).delete();
      await pool.advance(200);
    }
    for (const key of range(20)) await pool.nodes[0]!.shared.set(`feature/${key}`, true, { scope });
    expect(pool.nodes[0]!.shared.count({ scope })).toBe(20);
  });
});

test("many counters that one server each creates end within a second of their ttl", async () => {
  const { pool, counter } = await counterPool(3);
  for (const batch of range(4)) {
    await pool.advance("11s");
    for (const i of range(1000)) await counter(0, `logins/${batch}/${i}`).add(1, { ttl: 2 * minute });
  }
  await pool.advance(2 * minute - 1);
  expect(pool.nodes[0]!.counters()).toHaveLength(1000);
  await pool.advance(1000);
  expect(pool.nodes[0]!.counters()).toHaveLength(0);
});

test("a burst of counters that last until a deadline ends at that deadline", async () => {
  const { pool, counter } = await counterPool(3);
  await pool.advance(1234);
  for (const user of range(1500)) await counter(1, `quota/${user}`).add(1, { ttl: minute - 1234 });
  await pool.advance(minute - 234);
  expect(pool.nodes[1]!.counters()).toHaveLength(0);
});

test("a member whose clock was an hour ahead gets its counters back while others keep deleting", async () => {
  const { pool, counter, totals } = await counterPool(2);
  await counter(0, "quota").add(7, { ttl: 30 * minute });
  await counter(0, "orders").add();
  await pool.advance("5s");
  pool.setClock(1, "1h");
  await pool.advance("5s");
  expect(totals("quota")).toEqual([7, 0]);
  pool.setClock(1, 0);
  for (const order of range(5)) {
    await counter(0, `order/${order}`).add();
    await counter(0, `order/${order}`).delete();
    await pool.advance("2s");
  }
  expect(totals("quota")).toEqual([7, 7]);
});

test.each([false, true])(
  "a clock that is far ahead costs the other members no counts (deletions: %s)",
  async (isDeleting) => {
    const { pool, counter, totals } = await counterPool(5);
    pool.setClock(4, "15m");
    const wrong: string[] = [];
    for (const second of range(180)) {
      const server = second % 4;
      await counter(server, `requests/${second}`).add(1, { ttl: 3 * minute });
      await counter(server, "lasting").add();
      if (isDeleting && second % 5 === 0) {
        await counter(server, `job/${second}`).add();
        await counter(server, `job/${second}`).delete();
      }
      await pool.advance("1s");
      const earlier = `requests/${second - 15}`;
      if (second >= 15 && totals(earlier).slice(0, 4).includes(0)) wrong.push(earlier);
    }
    expect(wrong).toEqual([]);
  },
);

test("the gauge of entries grows with each process that adds to a counter, and falls when the counter is dropped", async () => {
  const { pool, counter, skipMinutes } = await counterPool(2);
  const entries = () => metricOf(pool.nodes[0]!, "hearsay_counters_entries");
  for (const processes of [1, 2, 3]) {
    await pool.until(pool.nodes[1]!.ready());
    for (const name of ["a", "b", "a"]) await counter(1, name).add(1, name === "a" ? { ttl: minute } : {});
    await pool.advance("5s");
    expect(entries()).toBe(2 * processes);
    await pool.restart(1);
  }
  await skipMinutes(9);
  await pool.advance("5s");
  expect(entries()).toBe(3);
});
