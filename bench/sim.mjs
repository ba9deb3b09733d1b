#!/usr/bin/env node
/**
 * Measures the CPU time of the simulator for converged pools of `Swim` machines with fidelity `objects`: at rest, and after a
 * simultaneous crash of 1 % of the nodes until all survivors have declared them dead (LAN profile, no loss, one seed).
 *
 *   node bench/sim.mjs [--nodes 1000,3000] [--crash 1%] [--seed 1] [--evidence 0]
 *
 * Each size runs in a process of its own. Times are CPU times of the whole process, with garbage collection and compilation,
 * and wall-clock times. On an idle machine both are nearly equal. Prints Markdown.
 */
import { fork } from "node:child_process";
import { parseArgs } from "node:util";

const usage = "node bench/sim.mjs [--nodes 1000,3000] [--crash 1%] [--seed 1] [--evidence 0]";
/** Space for new objects. With the default of 16 MB, objects that live for a second are copied repeatedly. */
const flags = ["--max-semi-space-size=64", "--max-old-space-size=4000"];
/** Interval of the checks, and so the resolution of the simulated times: ms. */
const lookEveryMs = 500;
const limitMs = 120_000;

const { values } = parseArgs({
  options: {
    nodes: { type: "string", default: "1000,3000" },
    crash: { type: "string", default: "1%" },
    seed: { type: "string", default: "1" },
    evidence: { type: "string", default: "0" },
    one: { type: "boolean", default: false },
    help: { type: "boolean", default: false },
  },
});
if (values.help) {
  console.log(usage);
} else if (values.one) {
  process.send(await measure(Number(values.nodes)));
} else {
  await main();
}

function fail(text) {
  console.error(`${text}\nusage: ${usage}`);
  process.exit(2);
}

function crashCount(nodes) {
  const share = /^([0-9.]+)%$/.exec(values.crash);
  return Math.max(1, Math.round(share ? (nodes * Number(share[1])) / 100 : Number(values.crash)));
}

async function measure(size) {
  const { SwimPool } = await import("../packages/sim/dist/index.js");
  const start = clock();
  const pool = new SwimPool({
    seed: Number(values.seed),
    size,
    fidelity: "objects",
    evidencePerMember: Number(values.evidence),
  });
  pool.addConverged(size);
  const setUp = since(start);
  const setUpBytes = process.memoryUsage().rss;
  const { world } = pool;

  // After the random delays of the start, and after the code has been compiled.
  world.run(3000);
  const restMs = Math.max(5000, Math.min(60_000, 60_000_000 / size));
  const before = totals(pool);
  const restStart = clock();
  world.run(restMs);
  const rest = since(restStart);
  const restPackets = totals(pool).packets - before.packets;

  const dead = crashCount(size);
  let messages = 0;
  for (let i = 0; i < dead; i++) world.crash(pool.nodes[Math.floor(((i + 0.5) * size) / dead)]);
  const survivors = pool.living();
  const atCrash = totals(pool);
  world.onPacket = (_from, _to, packet) => {
    messages += packet.messages.length;
  };
  const crashStart = clock();
  const simulatedMs = world.runUntil(
    () => survivors.every(({ machine }) => machine.aliveCount === size - dead),
    limitMs,
    lookEveryMs,
  );
  const crash = since(crashStart);
  const after = totals(pool);
  const packets = after.packets - atCrash.packets;
  const bytes = after.bytes - atCrash.bytes;

  return {
    size,
    dead,
    setUp,
    setUpBytes,
    restCpuMsPerSecond: (rest.cpuMs * 1000) / restMs,
    restUsPerPacket: (rest.cpuMs * 1000) / restPackets,
    simulatedMs: simulatedMs ?? Number.NaN,
    crash,
    packets,
    bytes,
    messages,
    peakBytes: process.resourceUsage().maxRSS * 1024,
  };
}

function totals(pool) {
  let packets = 0;
  let bytes = 0;
  for (const { traffic } of pool.nodes) {
    packets += traffic.packetsSent;
    bytes += traffic.bytesSent;
  }
  return { packets, bytes };
}

function clock() {
  const { user, system } = process.cpuUsage();
  return { cpuMs: (user + system) / 1000, wallMs: performance.now() };
}

function since(start) {
  const now = clock();
  return { cpuMs: now.cpuMs - start.cpuMs, wallMs: now.wallMs - start.wallMs };
}

async function main() {
  const sizes = values.nodes.split(",").map(Number);
  if (!sizes.every((size) => Number.isInteger(size) && size >= 10)) fail(`--nodes: not "${values.nodes}"`);
  if (!sizes.every((size) => crashCount(size) > 0 && crashCount(size) < size)) fail(`--crash: not "${values.crash}"`);
  const results = [];
  for (const size of sizes) {
    process.stderr.write(`${size} nodes …\n`);
    results.push(await inProcess(size));
  }
  console.log(render(results));
}

function inProcess(size) {
  return new Promise((resolve, reject) => {
    const args = ["--one", "--nodes", String(size), "--crash", values.crash, "--seed", values.seed];
    const child = fork(new URL(import.meta.url), [...args, "--evidence", values.evidence], { execArgv: flags });
    let result;
    child.on("message", (message) => {
      result = message;
      child.disconnect();
    });
    child.on("exit", (code) => {
      if (result && code === 0) resolve(result);
      else reject(new Error(`${size} nodes: the process ended with ${code}`));
    });
  });
}

function render(results) {
  const number = (value, digits = 0) =>
    value.toLocaleString("en-US", { minimumFractionDigits: digits, maximumFractionDigits: digits });
  const mb = (bytes) => number(bytes / 1e6);
  const lines = [
    "| nodes | set-up, CPU s | after set-up, MB | at rest, CPU ms per simulated s | per node, µs | per packet, µs |",
    "| ---: | ---: | ---: | ---: | ---: | ---: |",
    ...results.map((r) =>
      row(
        number(r.size),
        number(r.setUp.cpuMs / 1000, 2),
        mb(r.setUpBytes),
        number(r.restCpuMsPerSecond, 1),
        number((r.restCpuMsPerSecond * 1000) / r.size, 2),
        number(r.restUsPerPacket, 2),
      ),
    ),
    "",
    `${values.crash} crash at once, until every survivor has every death:`,
    "",
    "| nodes | crashed | simulated s | wall s | CPU s | simulated / CPU | packets | messages | CPU µs per packet | CPU µs per node and simulated s | peak MB |",
    "| ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: |",
    ...results.map((r) =>
      row(
        number(r.size),
        number(r.dead),
        number(r.simulatedMs / 1000, 1),
        number(r.crash.wallMs / 1000, 1),
        number(r.crash.cpuMs / 1000, 1),
        `${number(r.simulatedMs / r.crash.cpuMs, 2)}x`,
        number(r.packets),
        number(r.messages),
        number((r.crash.cpuMs * 1000) / r.packets, 2),
        number((r.crash.cpuMs * 1e6) / r.simulatedMs / r.size, 1),
        mb(r.peakBytes),
      ),
    ),
  ];
  return lines.join("\n");
}

function row(...cells) {
  return `| ${cells.join(" | ")} |`;
}
