/** Ordinary use: the servers of a shop run the guides' samples under a steady load. There are deploys and unequal clocks, but no faults. */
import { Dice } from "./dice.ts";
import type { History, NodeSpec, ShopLoad, Step } from "./history.ts";
import { type SampleName, samples } from "./samples.ts";

/** The seeds above this one have such histories. */
export const SHOP_SEEDS = 14_000_000;

/** Every seed that this number divides has counters that expire. No option shortens their stay in the table, so the history is long. */
const LONG_SEEDS = 5;
/** Every seed that this number divides has so many per-minute counters that one copy for each server would fill the table. */
const BUSY_SEEDS = 50;
const expiring: readonly SampleName[] = ["minutes", "parts"];

/** Two periods outlast each lifetime: 90 s with the settings `forgetful`, and ten minutes for a per-minute counter. */
const PERIOD_MS = { short: 60_000, long: 300_000 };
export const PERIODS = 4;
/** The servers that the deploy of each period replaces. */
export const REPLACED = 6;
/** The first servers are the seeds, and stay. A node rightly warns of a seed that is gone. */
const SEEDS = 4;
const MAX_CLOCK_OFFSET_MS = 1000;

export function drawShopHistory(seed: number): History {
  const dice = new Dice(seed);
  const others = (Object.keys(samples) as SampleName[]).filter((name) => !expiring.includes(name));
  const servers = dice.pick([12, 12, 12, 12, 20]);
  if (seed % BUSY_SEEDS === 0)
    return shopHistory(seed, 12, PERIOD_MS.long, { samples: ["minutes"], ordersPerSecond: 0, routes: 450 });
  if (seed % LONG_SEEDS === 0) {
    const chosen = [...dice.some(expiring, 70), ...dice.some(others, 10)];
    return shopHistory(seed, 12, PERIOD_MS.long, { samples: chosen, ordersPerSecond: 1, routes: 5 });
  }
  const shop = { samples: dice.some(others, 20), ordersPerSecond: dice.pick([1, 1, 2]), routes: 0 };
  return shopHistory(seed, servers, PERIOD_MS.short, shop);
}

/** Each period ends with a deploy, which replaces the oldest servers under new names. */
function shopHistory(seed: number, size: number, periodMs: number, shop: ShopLoad): History {
  // Dice of its own make the pool independent of the choice of samples.
  const dice = new Dice(seed + 0.5);
  const nodes = Array.from(
    { length: size + PERIODS * REPLACED },
    (_, i): NodeSpec => ({
      name: `web-${dice.below(1000)}-${i}`,
      clockOffsetMs: dice.below(2 * MAX_CLOCK_OFFSET_MS + 1) - MAX_CLOCK_OFFSET_MS,
      ...(i >= size && { isGuest: true }),
    }),
  );
  const wait = (ms: number): Step => ({ do: "wait", ms });
  const replace = (i: number): Step[] => [
    { do: "start", on: nodes[size + i]!.name },
    wait(2000),
    { do: "drain", on: nodes[SEEDS + i]!.name },
    wait(500),
    { do: "stop", on: nodes[SEEDS + i]!.name, by: "leave", timeoutMs: 8500, isFinal: true },
    wait(1500),
  ];
  const period = (number: number): Step[] => [
    wait(periodMs - 4000 * REPLACED - 10_000),
    ...Array.from({ length: REPLACED }, (_, i) => replace(number * REPLACED + i)).flat(),
    wait(10_000),
    { do: "end-period" },
  ];
  return { seed, shop, nodes, devices: [], steps: Array.from({ length: PERIODS }, (_, i) => period(i)).flat() };
}
