#!/usr/bin/env node
// @ts-check
/**
 * Measures what one real member costs in a pool of thousands, beside a Serf agent. This process plays all other members on loopback
 * sockets; bench/README.md lists what they leave out. Needs Linux and `serf`. Prints Markdown.
 *
 *   node bench/crowd.mjs [--sizes 1000,10000] [--guests floor,serf,agent,node,ring,isolate,isolate-ring] [--seconds 10] [--warm]
 *
 * The further guest `signed` signs its own claims; the played members do not.
 * `--seconds` is the duration of the churn. `--warm` measures the churn again, after V8 has optimised its code.
 */
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { root, runMain, SetupError } from "../scripts/bootstrap.mjs";
import { median } from "./compare.mjs";
import { Crowd } from "./crowd/crowd.mjs";
import { cpuMs, residentMB, startAgent, startFloor, startProgram } from "./crowd/guests.mjs";

/** @import { Guest } from "./crowd/guests.mjs" */
/** By the title of the row. @typedef {Record<string, number | undefined>} Figures */

/** Joins and leaves together. */
const CHANGES_PER_SECOND = 20;
/** The changes of five minutes of churn, at a higher rate. */
const WARM_UP = { changes: 6000, perSecond: 250, pauseMs: 5000 };
const LISTING_LIMIT_MS = 60_000;

const { values: flags } = parseArgs({
  options: {
    sizes: { type: "string", default: "1000,10000" },
    guests: { type: "string", default: "floor,serf,agent,node,ring,isolate,isolate-ring" },
    seconds: { type: "string", default: "10" },
    warm: { type: "boolean" },
  },
});
const seconds = Number(flags.seconds);
const library = pathToFileURL(join(root, "dist/index.js")).href;

/** @type {{ id: string, title: string, start(folder: string): Promise<Guest> }[]} */
const kinds = [
  { id: "floor", title: "bare Node.js", start: startFloor },
  { id: "serf", title: "Serf", start: (folder) => startAgent("serf", [], folder) },
  {
    id: "agent",
    title: "agent",
    start: (folder) => startAgent(process.execPath, [join(root, "dist/bin.js")], folder),
  },
  { id: "node", title: "node", start: (folder) => startProgram(library, folder) },
  { id: "ring", title: "node, ring", start: (folder) => startProgram(library, folder, { hasRing: true }) },
  { id: "isolate", title: "`isolate`", start: (folder) => startProgram(library, folder, { isolate: true }) },
  {
    id: "isolate-ring",
    title: "`isolate`, ring",
    start: (folder) => startProgram(library, folder, { isolate: true, hasRing: true }),
  },
  { id: "signed", title: "node, signed claims", start: (folder) => startProgram(library, folder, { isSigned: true }) },
];

await runMain(async () => {
  const sizes = flags.sizes.split(",").map(Number);
  if (!sizes.every((size) => size >= 4)) throw new SetupError(`--sizes ${flags.sizes}: want numbers from 4 on`);
  if (!(seconds > 0)) throw new SetupError(`--seconds ${flags.seconds}: want a positive number`);
  const chosen = flags.guests.split(",").map(kindOf);
  const hs = await capabilityTag();
  for (const size of sizes) {
    /** @type {Map<string, Figures>} */
    const columns = new Map();
    for (const { title, start } of chosen) {
      const figures = await run(size, hs, start);
      columns.set(title, figures);
      const serf = columns.get("Serf");
      if (serf && title === "agent") columns.set("agent ÷ Serf", ratios(figures, serf));
    }
    printTable(size, columns);
  }
  return 0;
});

/** @param {string} id */
function kindOf(id) {
  const kind = kinds.find((one) => one.id === id);
  if (!kind) throw new SetupError(`there is no guest "${id}"; the guests are ${kinds.map((one) => one.id).join(", ")}`);
  return kind;
}

/** The tag `hs` of a node with default options. */
async function capabilityTag() {
  /** @type {typeof import("hearsay")} */
  const { createNode } = await import(library);
  const node = await createNode({ name: "sample", bind: "127.0.0.1:0", seeds: [], insecure: true });
  const { hs } = node.local().reservedTags;
  await node.close();
  return hs;
}

/** Measures one guest in a new crowd.
 *  @param {number} size
 *  @param {string | undefined} hs
 *  @param {(folder: string) => Promise<Guest>} start */
async function run(size, hs, start) {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-crowd-"));
  const crowd = new Crowd(hs);
  /** @type {Guest | undefined} */
  let guest;
  try {
    await crowd.open(size);
    guest = await start(folder);
    return await measure(guest, crowd, size);
  } finally {
    if (guest?.child.kill("SIGKILL")) await once(guest.child, "exit");
    crowd.close();
    rmSync(folder, { recursive: true });
  }
}

/** @param {Guest} guest
 *  @param {Crowd} crowd
 *  @param {number} size
 *  @returns {Promise<Figures>} */
async function measure(guest, crowd, size) {
  /** The guest's CPU time until it lists the result of the work. The pause lets deferred work, such as garbage collection, count.
   *  @param {() => Promise<unknown>} work */
  const cost = async (work, pauseMs = 300) => {
    const before = cpuMs(guest);
    await work();
    await sleep(pauseMs);
    await untilListed(guest, crowd);
    return cpuMs(guest) - before;
  };
  /** @param {"alive" | "owner"} call */
  const afterJoin = async (call) => {
    crowd.join();
    await sleep(30);
    await untilListed(guest, crowd);
    return Number(await guest.time?.(call));
  };
  await sleep(500);
  /** @type {number | undefined} */
  let turnMs;
  const joinMs = await cost(async () => {
    turnMs = await guest.join(crowd.seed);
  }, 2000);
  const joined = {
    "join: CPU ms": joinMs,
    "join: longest turn of the program, CPU ms": turnMs,
    "resident memory after the join, MB": residentMB(guest),
  };
  if (guest.onlyJoins) return joined;
  const churnCost = async () =>
    (await cost(() => churn(crowd, seconds * CHANGES_PER_SECOND, CHANGES_PER_SECOND))) / seconds;
  const cold = {
    ...joined,
    "one push/pull: CPU ms": await medianOf(5, () => cost(() => crowd.pushPull())),
    "churn: CPU ms a second": await churnCost(),
    "`alive(tags)` after a change, ms": guest.time && (await medianOf(11, () => afterJoin("alive"))),
    "`owner()` after a change, ms": guest.time && (await medianOf(11, () => afterJoin("owner"))),
    "a quarter fails: CPU ms": await cost(() => crowd.fail(size / 4)),
  };
  if (!flags.warm) return cold;
  await warmUp(crowd, size);
  await untilListed(guest, crowd);
  return {
    ...cold,
    "warm churn: CPU ms a second": await churnCost(),
    "resident memory at the end, MB": residentMB(guest),
  };
}

/** Replaces the failed members, and sends many changes.
 *  @param {Crowd} crowd
 *  @param {number} size */
async function warmUp(crowd, size) {
  while (crowd.aliveCount <= size) {
    crowd.join();
    await sleep(1);
  }
  await churn(crowd, WARM_UP.changes, WARM_UP.perSecond);
  // The guest may have dropped packets at this rate.
  await crowd.pushPull();
  await sleep(WARM_UP.pauseMs);
}

/** @param {Crowd} crowd
 *  @param {number} changes
 *  @param {number} perSecond */
async function churn(crowd, changes, perSecond) {
  const began = performance.now();
  for (let i = 1; i <= changes; i++) {
    if (i % 2 === 1) crowd.join();
    else crowd.leave();
    await sleep(Math.max(0, began + (i * 1000) / perSecond - performance.now()));
  }
}

/** @param {Guest} guest
 *  @param {Crowd} crowd */
async function untilListed(guest, crowd) {
  const deadline = performance.now() + LISTING_LIMIT_MS;
  for (;;) {
    const count = await guest.aliveCount();
    if (count === crowd.aliveCount) return;
    if (performance.now() > deadline)
      throw new Error(`the guest lists ${count} living members, not ${crowd.aliveCount}`);
    await sleep(250);
  }
}

/** @param {number} count
 *  @param {() => Promise<number>} sample */
async function medianOf(count, sample) {
  const samples = [];
  while (samples.length < count) samples.push(await sample());
  return median(samples);
}

/** @param {Figures} own
 *  @param {Figures} other */
function ratios(own, other) {
  return Object.fromEntries(Object.entries(own).map(([row, value]) => [row, value && value / Number(other[row])]));
}

/** @param {number} size
 *  @param {Map<string, Figures>} columns */
function printTable(size, columns) {
  const all = [...columns.values()];
  const titles = [...new Set(all.flatMap(Object.keys))];
  const cell = (/** @type {number | undefined} */ value) => value?.toFixed(value < 10 ? 1 : 0) ?? "";
  const rows = [
    [`${size.toLocaleString("en-US")} members`, ...columns.keys()],
    ["---", ...all.map(() => "---:")],
    ...titles.map((row) => [row, ...all.map((figures) => cell(figures[row]))]),
  ];
  console.log(`${rows.map((cells) => `| ${cells.join(" | ")} |`).join("\n")}\n`);
}
