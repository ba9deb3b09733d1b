// @ts-check
/**
 * What one sick server costs the users of three healthy ones. One web application runs with Hearsay and with Redis, side by side, and
 * goes through the faults of `one-sick-server/faults.mjs`. Needs Linux, root, `ip`, `nft`, `redis-server` and `npm run build`.
 *
 *   node bench/one-sick-server.mjs [--runs 3] [none stall freeze relapse kill unplug cut replace redis]
 */
import { parseArgs } from "node:util";
import { run, runMain, SetupError } from "../scripts/bootstrap.mjs";
import { median } from "./compare.mjs";
import { createNetwork } from "./hosts/processes.mjs";
import { faults } from "./one-sick-server/faults.mjs";
import { figuresOf } from "./one-sick-server/figures.mjs";
import { runTrial } from "./one-sick-server/run-trial.mjs";
import { HOSTS, withHearsay, withRedis } from "./one-sick-server/site.mjs";

/** @typedef {import("./one-sick-server/figures.mjs").Figures} Figures */
/** @typedef {keyof typeof faults} Fault */
/** @typedef {Record<string, (runs: Figures[]) => string>} Columns */

const traffic = { perSecond: 100, warmUpMs: 5000, seconds: 20, graceMs: 3000 };

const format = (/** @type {number} */ figure) => Math.round(figure).toLocaleString("en-US");
/** @type {(key: keyof Figures) => Columns[string]} */
const typical = (key) => (runs) => format(median(runs.map((figures) => figures[key])));
/** @type {(key: keyof Figures) => Columns[string]} */
const worst = (key) => (runs) => format(Math.max(...runs.map((figures) => figures[key])));

/** @type {Columns[]} */
const tables = [
  {
    "Failed requests": worst("failed"),
    "p99, ms": typical("p99Ms"),
    "Slowest request, ms": worst("slowestMs"),
    "Failed sick writes": worst("failedSickWrites"),
    "Slowest sick write, ms": worst("slowestSickWriteMs"),
    "Database queries": typical("queries"),
  },
  {
    "Idle logins dropped, of 1,000": worst("lostEntries"),
    "Logouts undone": worst("logoutsUndone"),
    "Logouts rejected": worst("logoutsRejected"),
    "Lost events": worst("lostEvents"),
    "Lost without a reconnection": worst("lostWhileConnected"),
    "Repeated events": worst("repeatedEvents"),
    "Failed recoveries": worst("unrecovered"),
    "Skipped ticks": typical("skippedTicks"),
    "Repeated ticks": typical("repeatedTicks"),
  },
];

/** Returns the figures of each run: with Hearsay, and with Redis.
 *  @param {Fault} fault
 *  @param {number} runs */
async function measure(fault, runs) {
  const backends = fault === "redis" ? [withRedis] : [withHearsay, withRedis];
  /** @type {Figures[][]} */
  const sides = backends.map(() => []);
  for (let i = 0; i < runs; i++) {
    const network = await createNetwork(HOSTS * backends.length);
    const { histories } = await runTrial(network, { ...traffic, backends, fault });
    await network[Symbol.asyncDispose]();
    for (const [side, figures] of histories.map(figuresOf).entries()) {
      sides[side]?.push(figures);
      console.error(fault, backends[side] === withRedis ? "Redis" : "Hearsay", JSON.stringify(figures));
    }
  }
  return { title: faults[fault].title, hearsay: sides.at(-2), redis: sides.at(-1) };
}

/** @param {Columns} columns
 *  @param {Awaited<ReturnType<typeof measure>>[]} rows */
function printTable(columns, rows) {
  const print = (/** @type {string[]} */ ...cells) => console.log(`| ${cells.join(" | ")} |`);
  print("Fault", ...Object.keys(columns));
  print("---", ...Object.keys(columns).map(() => "---:"));
  for (const { title, hearsay, redis } of rows) {
    const cells = Object.entries(columns).map(([head, cellOf]) => {
      // With Redis, no web server owns keys.
      const sides = head.includes("sick write") ? [hearsay] : [hearsay, redis];
      return sides.map((runs) => (runs ? cellOf(runs) : "–")).join("/");
    });
    print(title, ...cells);
  }
  console.log();
}

await runMain(async () => {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: { runs: { type: "string", default: "3" } },
  });
  const all = /** @type {Fault[]} */ (Object.keys(faults));
  const unknown = positionals.find((name) => !Object.hasOwn(faults, name));
  if (unknown) throw new SetupError(`there is no fault "${unknown}"; the faults are ${all.join(", ")}`);
  if (!/^[1-9]\d*$/.test(values.runs)) throw new SetupError(`--runs is "${values.runs}"; want a whole number from 1`);
  if (process.getuid?.() !== 0) throw new SetupError("this benchmark creates network namespaces; run it as root");
  if ((await run("redis-server", ["--version"])).code !== 0) throw new SetupError("this benchmark needs redis-server");
  const rows = [];
  for (const fault of all.filter((name) => positionals.length === 0 || positionals.includes(name)))
    rows.push(await measure(fault, Number(values.runs)));
  for (const columns of tables) printTable(columns, rows);
  return 0;
});
