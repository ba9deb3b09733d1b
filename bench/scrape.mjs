#!/usr/bin/env node
// @ts-check
/**
 * Measures the CPU time of a scrape: an agent in a pool of N members answers `GET /metrics` again and again. The other members run
 * in this process, and do nothing but answer.
 *
 *   node bench/scrape.mjs [--n 200] [--scrapes 2000] [--net 63]
 *
 * The CPU time is `process_cpu_seconds_total` of the agent, less its time in a pause of the same length. Prints Markdown.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { createNode } from "../packages/hearsay/dist/index.js";

const { values: flags } = parseArgs({
  options: {
    n: { type: "string", default: "200" },
    scrapes: { type: "string", default: "2000" },
    net: { type: "string", default: "63" },
  },
});
const [count, scrapes] = [Number(flags.n), Number(flags.scrapes)];
const address = `127.${flags.net}.255.1`;
const url = `http://${address}:7374/metrics`;

const bin = fileURLToPath(new URL("../dist/bin.js", import.meta.url));
const binding = ["-node=agent", `-bind=${address}:7946`, `-rpc-addr=${address}:7373`, `-http-addr=${address}:7374`];
const agent = spawn(process.execPath, [bin, "agent", ...binding, "-log-level=err"], { stdio: "ignore" });
process.on("exit", () => agent.kill("SIGKILL"));
const startLimit = setTimeout(() => {
  console.error(`the agent did not list ${count} members within two minutes: try a lower --n, or another --net`);
  process.exit(1);
}, 120_000);
while (!(await fetch(url).catch(() => undefined))?.ok) await sleep(100);

/** No timers: these members only answer. */
const config = {
  probeIntervalMs: 0,
  gossipIntervalMs: 0,
  pushPullIntervalMs: 0,
  reconnectIntervalMs: 0,
  settleIntervalMs: 0,
};
const nodes = [];
for (let i = 0; i < count - 1; i++) {
  const bind = `127.${flags.net}.${Math.floor(i / 250)}.${(i % 250) + 1}:0`;
  nodes.push(await createNode({ name: `node-${i}`, bind, seeds: [`${address}:7946`], state: false, config }));
}
// On a busy machine some are failed for a moment. The list has them all the same.
while ((await sample('hearsay_members{status="alive"}')) + (await sample('hearsay_members{status="failed"}')) < count)
  await sleep(1000);
clearTimeout(startLimit);
await run(scrapes / 4);

const before = await cpuMs();
const began = performance.now();
const bytes = await run(scrapes);
const tookMs = performance.now() - began;
const between = await cpuMs();
await sleep(tookMs);
const after = await cpuMs();
const each = (between - before - (after - between)) / scrapes;

console.log("| members | bytes of a scrape | CPU ms of a scrape | one scrape a second, share of a core |");
console.log("| ---: | ---: | ---: | ---: |");
console.log(`| ${count} | ${bytes} | ${each.toFixed(2)} | ${(each / 10).toFixed(3)} % |`);
agent.kill("SIGKILL");
await once(agent, "exit");
process.exit();

/** @param {number} times @returns {Promise<number>} length of the last answer */
async function run(times) {
  let length = 0;
  for (let i = 0; i < times; i++) length = (await (await fetch(url)).text()).length;
  return length;
}

async function cpuMs() {
  return 1000 * (await sample("process_cpu_seconds_total"));
}

/** @param {string} name */
async function sample(name) {
  const text = await (await fetch(url)).text();
  return Number(
    text
      .split("\n")
      .find((line) => line.startsWith(`${name} `))
      ?.split(" ")[1],
  );
}
