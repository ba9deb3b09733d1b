// @ts-check
/**
 * The delay and the traffic of steady writes to shared keys, at several rates: whole nodes of a test pool, in virtual time.
 *
 *   node bench/write-rates.mjs
 */
import { randomBytes } from "node:crypto";
import { createTestPool } from "hearsay/testing";
import { trafficOf } from "./pool-traffic.mjs";

const seconds = 8;
const loads = [
  { members: 10, perSecond: 5, bytes: 100, gossipIntervalMs: 200 },
  { members: 10, perSecond: 100, bytes: 100, gossipIntervalMs: 200 },
  { members: 10, perSecond: 100, bytes: 100, gossipIntervalMs: 500 },
  { members: 100, perSecond: 100, bytes: 100, gossipIntervalMs: 200 },
  { members: 10, perSecond: 1000, bytes: 100, gossipIntervalMs: 200 },
  { members: 10, perSecond: 100, bytes: 3000, gossipIntervalMs: 200 },
];

/** @param {(typeof loads)[number]} load */
async function measure({ members, perSecond, bytes, gossipIntervalMs }) {
  const pool = await createTestPool({ nodes: Array(members).fill({ state: { gossipIntervalMs } }) });
  await pool.advance("20s");
  /** @type {Map<string, number>} */
  const writtenAt = new Map();
  /** @type {number[]} */
  const delays = [];
  for (const node of pool.nodes)
    node.on("shared-change", ({ key, isLocal }) => {
      if (!isLocal) delays.push(pool.now() - (writtenAt.get(key) ?? Number.NaN));
    });
  const before = trafficOf(pool);
  for (let i = 0; i < perSecond * seconds; i++) {
    writtenAt.set(`item/${i}`, pool.now());
    await pool.nodes[i % members]?.shared.set(`item/${i}`, randomBytes(bytes));
    await pool.advance(1000 / perSecond);
  }
  await pool.until(() => delays.length === writtenAt.size * (members - 1));
  const after = trafficOf(pool);
  await pool.close();
  const p99 = delays.sort((a, b) => a - b)[Math.floor(0.99 * delays.length)] ?? Number.NaN;
  const rates = [(after.bytes - before.bytes) / 1000, after.streams - before.streams];
  return [Math.round(p99), ...rates.map((sum) => Math.round(sum / members / seconds))];
}

console.log(
  "| Members | Writes a second in the pool | Value, bytes | Interval, ms | Delay p99, ms | One member sends, kB/s | One member opens, TCP streams a second |",
);
console.log("| ---: | ---: | ---: | ---: | ---: | ---: | ---: |");
for (const load of loads) console.log(`| ${[...Object.values(load), ...(await measure(load))].join(" | ")} |`);
