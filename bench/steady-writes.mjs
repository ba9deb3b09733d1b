#!/usr/bin/env node
// @ts-check
/**
 * Steady writes to own keys, beside chitchat with rounds of 200 ms and of 1 s: delay, bytes and CPU time. The three pools run at the same
 * time, each in one process and in a network namespace of its own. Needs Linux, root and Rust. Prints Markdown.
 *
 *   node bench/steady-writes.mjs [--members 10] [--keys 10000] [--rate 100] [--bytes 100] [--warm 20] [--seconds 25] [--runs 3]
 *
 * `--rate` counts the writes a second of the whole pool. `--warm` is the time of writes before the measurement, in seconds.
 */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { parseArgs, promisify } from "node:util";
import { root, run, runMain, SetupError } from "../scripts/bootstrap.mjs";
import { cached } from "../scripts/cache.mjs";
import { median } from "./compare.mjs";

/** @typedef {{ bytes: number, cpuMs: number, delaysMs: number[] }} Result */

const { values: flags } = parseArgs({
  options: {
    members: { type: "string", default: "10" },
    keys: { type: "string", default: "10000" },
    rate: { type: "string", default: "100" },
    bytes: { type: "string", default: "100" },
    warm: { type: "string", default: "20" },
    seconds: { type: "string", default: "25" },
    runs: { type: "string", default: "3" },
  },
});
const work = [flags.members, flags.keys, flags.rate, flags.bytes, flags.warm, flags.seconds];
const memberSeconds = Number(flags.members) * Number(flags.seconds);
const arrivals = Number(flags.rate) * Number(flags.seconds) * (Number(flags.members) - 1);

/** @type {Record<string, (result: Result) => number>} */
const rows = {
  "median delay, ms": ({ delaysMs }) => median(delaysMs),
  "p99 delay, ms": ({ delaysMs }) => delaysMs.toSorted((a, b) => a - b)[Math.floor(0.99 * delaysMs.length)] ?? NaN,
  "bytes a second of one member": ({ bytes }) => bytes / memberSeconds,
  "CPU µs a second of one member": ({ cpuMs }) => (1000 * cpuMs) / memberSeconds,
};

await runMain(async () => {
  const chitchat = await chitchatProgram();
  /** @type {[Result, Result, Result][]} */
  const runs = [];
  while (runs.length < Number(flags.runs)) {
    const ours = measure([process.execPath, join(root, "bench/steady-writes/pool.mjs"), ...work]);
    runs.push(await Promise.all([ours, measure([chitchat, ...work, "200"]), measure([chitchat, ...work, "1000"])]));
  }
  console.log("| | Hearsay | chitchat, 200 ms | ratio | chitchat, 1 s | ratio |");
  console.log("| --- | ---: | ---: | ---: | ---: | ---: |");
  for (const [title, figureOf] of Object.entries(rows)) {
    const column = (/** @type {0 | 1 | 2} */ pool) => Math.round(median(runs.map((one) => figureOf(one[pool]))));
    const own = column(0);
    const others = [column(1), column(2)].flatMap((other) => [other, (own / other).toFixed(2)]);
    console.log(`| ${[title, own, ...others].join(" | ")} |`);
  }
  return 0;
});

/** Runs a pool in a new network namespace, whose loopback interface then counts only the pool's bytes.
 *  @param {string[]} command */
async function measure(command) {
  const isolated = ["--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh", ...command];
  const { stdout } = await promisify(execFile)("unshare", isolated, { maxBuffer: 2 ** 28 });
  /** @type {Result} */
  const result = JSON.parse(stdout);
  if (result.delaysMs.length === arrivals) return result;
  throw new SetupError(`${command.join(" ")}: only ${result.delaysMs.length} of ${arrivals} copies have arrived`);
}

/** Builds `peers/chitchat` in the user's cache, and returns the path of the program. Cargo rebuilds whatever has changed. */
async function chitchatProgram() {
  const target = await cached("chitchat-target", async () => {});
  const cwd = join(root, "bench/peers/chitchat");
  const { code, output } = await run("cargo", ["build", "--release", "--locked", "--target-dir", target], { cwd });
  if (code !== 0)
    throw new SetupError(`the comparison with chitchat needs Rust, and \`cargo build\` failed:\n${output}`);
  return join(target, "release/chitchat-pool");
}
