/** Servers keep per-minute counters, and reset 100 others every minute. Their memory and their traffic level off. */
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";
import { fullOnly } from "../tiers.ts";
import { counterPool, metricOf, minute } from "./counter-pool.ts";

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc") as () => void;

const ttlMinutes = 5;
/** An expired counter stays in the table for up to seven minutes. */
const lifetimeMinutes = ttlMinutes + 7;
const range = (count: number) => Array.from({ length: count }, (_, i) => i);

test.each([
  { servers: 3, counters: 500, creators: 3 },
  ...fullOnly({ servers: 12, counters: 10_000, creators: 2 }, { servers: 12, counters: 10_000, creators: 12 }),
])(
  "$servers servers with $counters counters, each created by $creators of them at once",
  { timeout: 3_600_000 },
  async ({ servers, counters, creators }) => {
    const { pool, counter, totals, untilFullMinute, bytesDuring, warnings } = await counterPool(servers);
    let booked = 0n;
    async function playMinute(at: number) {
      for (const route of range(counters / ttlMinutes))
        for (const i of range(creators))
          await counter((route + i) % servers, `requests/${route}/${at}`).add(1, { ttl: ttlMinutes * minute });
      for (const customer of range(100)) {
        for (const server of range(servers)) await counter(server, `usage/${customer}`).add();
        const usage = counter(at % servers, `usage/${customer}`);
        booked += usage.value();
        await usage.delete();
      }
      await untilFullMinute();
      expect(totals(`requests/0/${at}`)).toEqual(Array(servers).fill(creators));
    }

    const costs = [];
    for (const lifetime of range(3)) {
      const bytes = await bytesDuring(async () => {
        for (const at of range(lifetimeMinutes)) await playMinute(lifetime * lifetimeMinutes + at);
      });
      collectGarbage();
      const entries = metricOf(pool.nodes[0]!, "hearsay_counters_entries");
      costs.push({ bytes, entries, heap: process.memoryUsage().heapUsed });
    }
    for (const cost of ["bytes", "entries", "heap"] as const)
      expect(costs[2]![cost], `${cost} of ${JSON.stringify(costs)}`).toBeLessThan(1.1 * costs[1]![cost]);
    const unbooked = range(100).reduce((sum, customer) => sum + counter(0, `usage/${customer}`).value(), 0n);
    expect([booked + unbooked, warnings]).toEqual([BigInt(3 * lifetimeMinutes * 100 * servers), []]);
  },
);
