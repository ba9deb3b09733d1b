// @ts-check
/**
 * The age of a counter's total and the traffic, while each member adds once a second: whole nodes of a test pool, in virtual time.
 *
 *   node bench/counter-ages.mjs
 */
import { createTestPool } from "hearsay/testing";
import { trafficOf } from "./pool-traffic.mjs";

/** Length of the warm-up, and of the measurement. */
const seconds = 10;

/** @param {number} members */
async function measure(members) {
  const pool = await createTestPool(members);
  await pool.advance("10s");
  const counters = pool.nodes.map((node) => node.counter("requests"));
  let added = 0;

  /** Adds for `seconds`. Returns the mean age of the totals: s. */
  async function addSteadily() {
    let missing = 0;
    for (let second = 0; second < seconds; second++) {
      for (const counter of counters) {
        await counter.add();
        added++;
        await pool.advance(1000 / members);
      }
      for (const counter of counters) missing += added - Number(counter.value());
    }
    const meanMissing = missing / (seconds * members);
    return meanMissing / members;
  }

  await addSteadily();
  const before = trafficOf(pool).bytes;
  const age = await addSteadily();
  const bytesPerSecond = (trafficOf(pool).bytes - before) / members / seconds;
  await pool.close();
  return [members, age.toFixed(1), Math.round(bytesPerSecond / 1000)];
}

console.log("| Members | Mean age of a total, s | One member sends, kB/s without headers |");
console.log("| ---: | ---: | ---: |");
for (const members of [6, 100, 300]) console.log(`| ${(await measure(members)).join(" | ")} |`);
