/**
 * Time until all survivors know of simultaneous crashes, beside Hearsay 0.4.0, in virtual time. Ends with 1 if a living member is failed,
 * or a crash stays unknown for a minute.
 *
 *   node bench/crash-patterns.mjs [--patterns 1/100,4/100,100/400] [--seeds 3] [--loss 0.01] [--rtt 30] [--alone]
 *
 * The pattern 4/100 kills four of 100 members. `--rtt` is the round trip in ms.
 */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { root } from "../scripts/bootstrap.mjs";
import { fourthRelease, released } from "../scripts/released.mjs";
import { median } from "./compare.mjs";

const text = (value) => ({ type: "string", default: value });
const { values: flags } = parseArgs({
  options: {
    patterns: text("4/8,7/8,20/40,1/100,2/100,4/100,8/100,100/400"),
    seeds: text("3"),
    loss: text("0"),
    rtt: text("1"),
    alone: { type: "boolean" },
  },
});

function run(ExtendedPool, count, size, seed) {
  const pool = new ExtendedPool({ seed, nameOf: (i) => `n${seed}-${i}`, extensions: () => ({ isWhole: true }) });
  const { world } = pool;
  pool.addConverged(size);
  world.run(3000 + 37 * seed);
  const rtt = Number(flags.rtt);
  world.network.set({ loss: Number(flags.loss), latency: { kind: "uniform", minMs: 0.4 * rtt, maxMs: 0.6 * rtt } });
  const victims = pool.nodes.slice(0, count);
  const names = new Set(victims.map(({ machine }) => machine.name));
  const known = new Set();
  let wrong = 0;
  world.onEvent = (node, event) => {
    if (event.type !== "member-failed") return;
    if (names.has(event.member.name)) known.add(`${node.index} ${event.member.name}`);
    else wrong++;
  };
  for (const node of victims) world.crash(node);
  const ms = world.runUntil(() => known.size === count * (size - count), 60_000, 5) ?? Number.POSITIVE_INFINITY;
  world.run(2000);
  return { ms: Math.round(ms), wrong };
}

const checkouts = { now: root, ...(!flags.alone && { "0.4.0": await released(fourthRelease) }) };
console.log("| crashes | version | median, ms | worst, ms | wrong failures |\n| --- | --- | ---: | ---: | ---: |");
for (const pattern of flags.patterns.split(",")) {
  const [count, size] = pattern.split("/").map(Number);
  for (const [version, checkout] of Object.entries(checkouts)) {
    const { ExtendedPool } = await import(pathToFileURL(join(checkout, "dist/sim.js")));
    const runs = Array.from({ length: Number(flags.seeds) }, (_, i) => run(ExtendedPool, count, size, i + 1));
    const times = runs.map(({ ms }) => ms);
    const wrong = runs.reduce((sum, one) => sum + one.wrong, 0);
    console.log(`| ${count} of ${size} | ${version} | ${median(times)} | ${Math.max(...times)} | ${wrong} |`);
    if (checkout === root && (wrong > 0 || !times.every(Number.isFinite))) process.exitCode = 1;
  }
}
