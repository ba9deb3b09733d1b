#!/usr/bin/env node
// @ts-check
/**
 * Measures the cost of an idle node. N nodes of one pool run in this process, or with `--apart` each in its own process:
 * without replicated state (`off`), with unused replicated state (`on`), with heartbeats for phi accrual (`phi`), and with
 * signed claims that are enforced (`signed`).
 *
 *   node bench/rest.mjs [--n 50] [--state off,on,phi] [--seconds 10] [--settle 8] [--rounds 1] [--apart]
 *     [--root DIR] [--net 62]
 *
 * CPU is the user and system time of all processes. `timer` is the number of times that the timer of any process fired, `woken`
 * the number of times that a node had work then, `packets` the number of packets sent by each node. `--root` runs the nodes of
 * another built checkout, to compare two versions. Prints Markdown.
 */
import { fork, spawnSync } from "node:child_process";
import { resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath, pathToFileURL } from "node:url";
import { parseArgs } from "node:util";

/** @typedef {import("../packages/hearsay/dist/index.js").HearsayNode} HearsayNode */
/** @typedef {{ cpuMs: number, timer: number, woken: number, packets: number, bytes: number }} Cost a node and second */
/** @typedef {Cost & { alive: number }} Totals */

const { values: flags } = parseArgs({
  options: {
    n: { type: "string", default: "50" },
    state: { type: "string", default: "off,on,phi" },
    seconds: { type: "string", default: "10" },
    settle: { type: "string", default: "8" },
    rounds: { type: "string", default: "1" },
    root: { type: "string", default: fileURLToPath(new URL("..", import.meta.url)) },
    net: { type: "string", default: "62" },
    apart: { type: "boolean", default: false },
    /** Commands with which the benchmark starts itself: for one measurement, and for one node of it. */
    turn: { type: "boolean", default: false },
    room: { type: "boolean", default: false },
  },
});
const root = resolve(flags.root);
const totalKeys = /** @type {const} */ (["cpuMs", "timer", "woken", "packets", "bytes", "alive"]);

if (flags.room) serveRoom();
else if (flags.turn) console.log(JSON.stringify(await turn(Number(flags.n), flags.state)));
else bench();

/** Each measurement runs in its own process, because code compiled for one would make the next one faster. */
function bench() {
  console.log("| nodes | state | CPU ms | timer calls of the process | wake-ups | packets | bytes |");
  console.log("| ---: | --- | ---: | ---: | ---: | ---: | ---: |");
  for (let round = 0; round < Number(flags.rounds); round++) {
    for (const n of flags.n.split(",")) for (const state of flags.state.split(",")) row(n, state);
  }
}

/** @param {string} n @param {string} state */
function row(n, state) {
  const { seconds, settle, net } = flags;
  const args = [
    "--turn",
    ...(flags.apart ? ["--apart"] : []),
    "--n",
    n,
    "--state",
    state,
    "--seconds",
    seconds,
    "--settle",
    settle,
    "--root",
    root,
    "--net",
    net,
  ];
  const { status, stdout, stderr } = spawnSync(process.execPath, [fileURLToPath(import.meta.url), ...args], {
    encoding: "utf8",
  });
  if (status !== 0) throw new Error(`the turn of ${n} nodes failed: ${stderr}`);
  /** @type {Cost} */
  const cost = JSON.parse(stdout);
  const figures = [cost.cpuMs.toFixed(3), (cost.timer * Number(n)).toFixed(1), cost.woken.toFixed(2)];
  console.log(`| ${[n, state, ...figures, cost.packets.toFixed(2), cost.bytes.toFixed(0)].join(" | ")} |`);
}

/** @param {number} count @param {string} state @returns {Promise<Cost>} */
async function turn(count, state) {
  const room = flags.apart ? await rooms(count, state) : await open(count, state);
  await sleep(Number(flags.settle) * 1000);
  const before = await room.totals();
  if (before.alive !== count * count) throw new Error("not all see all: give it more time to settle");
  await sleep(Number(flags.seconds) * 1000);
  const after = await room.totals();
  await room.close();
  const per = (/** @type {keyof Totals} */ key) => (after[key] - before[key]) / (Number(flags.seconds) * count);
  return {
    cpuMs: per("cpuMs"),
    timer: per("timer"),
    woken: per("woken"),
    packets: per("packets"),
    bytes: per("bytes"),
  };
}

/** Nodes in this process. @param {number} count @param {string} state @param {string} [seed] @param {number} [first] */
async function open(count, state, seed, first = 0) {
  const { createNode } = await load("packages/hearsay/dist/index.js");
  const counts = countWakes((await load("packages/node/dist/time/scheduler.js")).sharedScheduler());
  /** @type {HearsayNode[]} */
  const nodes = [];
  for (let i = first; i < first + count; i++) {
    const from = nodes[0] ? `${nodes[0].address}:${nodes[0].port}` : seed;
    const bind = `127.${flags.net}.${i >> 8}.${(i & 255) + 1}:0`;
    /** @type {import("../packages/hearsay/dist/index.js").NodeOptions} */
    const options = { name: `node-${i}`, bind, seeds: from ? [from] : [], state: state !== "off" };
    // Older checkouts do not have the option.
    nodes.push(await createNode(state === "signed" ? { ...options, signedClaims: "enforce" } : options));
  }
  if (state === "phi" && first === 0) nodes[0]?.phi("node-0");
  return {
    address: `${nodes[0]?.address}:${nodes[0]?.port}`,
    totals: async () => ({ ...totals(nodes), ...counts() }),
    close: async () => void (await Promise.all(nodes.map((node) => node.close()))),
  };
}

/** A process for each node. @param {number} count @param {string} state */
async function rooms(count, state) {
  /** @type {import("node:child_process").ChildProcess[]} */
  const children = [];
  const ask = (/** @type {import("node:child_process").ChildProcess} */ child, /** @type {unknown} */ what) =>
    new Promise((resolve, reject) => {
      child.once("message", resolve).once("exit", () => reject(new Error("a node's process has ended")));
      child.send(/** @type {import("node:child_process").Serializable} */ (what));
    });
  let seed;
  for (let i = 0; i < count; i++) {
    const child = fork(fileURLToPath(import.meta.url), ["--room", "--root", root, "--net", flags.net]);
    children.push(child);
    const address = await ask(child, { state, seed, first: i });
    seed ??= address;
  }
  return {
    totals: async () => {
      /** @type {Totals[]} */
      const all = await Promise.all(children.map((child) => ask(child, "totals")));
      const sum = (/** @type {keyof Totals} */ key) => all.reduce((total, each) => total + each[key], 0);
      return /** @type {Totals} */ (Object.fromEntries(totalKeys.map((key) => [key, sum(key)])));
    },
    close: async () => {
      for (const child of children) child.disconnect();
    },
  };
}

/** Runs one node for the parent process. */
function serveRoom() {
  process.once(
    "message",
    async (/** @type {{ state: string, seed?: string, first: number }} */ { state, seed, first }) => {
      const room = await open(1, state, seed, first);
      process.on("message", async () => void process.send?.(await room.totals()));
      process.on("disconnect", () => process.exit());
      process.send?.(room.address);
    },
  );
}

/** @param {string} path */
function load(path) {
  return import(pathToFileURL(resolve(root, path)).href);
}

/** Counts from now on how often the timer fires, and how many nodes it wakes.
 *  @param {import("../packages/node/dist/time/scheduler.js").Scheduler} scheduler */
function countWakes(scheduler) {
  let woken = 0;
  const add = scheduler.add.bind(scheduler);
  scheduler.add = (wake) =>
    add((now) => {
      woken++;
      wake(now);
    });
  return () => ({ timer: scheduler.wakeUps, woken });
}

/** CPU time and traffic so far, and the sum of the members that each node lists as alive.
 *  @param {readonly HearsayNode[]} nodes */
function totals(nodes) {
  const { user, system } = process.cpuUsage();
  let packets = 0;
  let bytes = 0;
  let alive = 0;
  for (const stats of nodes.map((node) => node.stats())) {
    packets += stats.packetsSent;
    bytes += stats.bytesSent;
    alive += stats.alive;
  }
  return { cpuMs: (user + system) / 1000, packets, bytes, alive };
}
