// @ts-check
/**
 * Time from SIGKILL of a member's process until all other members have declared it failed, compared with memberlist in the same
 * run.
 *
 *   node bench/crash.mjs [--n 10,100] [--repeat 5]
 *
 * The victim is a process of its own. The other members share a few processes. In a pool of eight, four victims are killed together.
 * The last pool has 20 members, half of them real Serf agents, of which only those are timed.
 * The pools form one after the other; then all of them lose their victims side by side. Needs Go and `serf`.
 */
import { spawn } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { root, runMain, SetupError } from "../scripts/bootstrap.mjs";
import { build } from "../scripts/build.mjs";
import { findPeers } from "../scripts/peers.mjs";
import { median, memberlistProgram } from "./compare.mjs";

/** @typedef {(repeat: number) => Promise<number[]>} Pool kills victims, and returns the time for each: ms */

const processes = 3;
/** Longest wait until the victim is known to all: ms. */
const limitMs = 60_000;
/** Longest wait until all have seen the others, and later the victim, join: ms. memberlist repairs a lost join by its next push/pull, after a minute. */
const joinLimitMs = 120_000;
/** Time between the last report of the victim's join and its end: ms. */
const settleMs = 3000;
/** Second byte of the next pool's loopback addresses. */
let nextNet = 64 + Math.floor(Math.random() * 150);
/** @type {Set<import("node:child_process").ChildProcess>} */
const running = new Set();

/** One process with some members. */
class Members {
  /** Times at which its members declared a member failed: ms.
   *  @type {Map<string, number[]>} */
  failures = new Map();
  /** Number of its members that have seen a member join.
   *  @type {Map<string, number>} */
  joins = new Map();
  /** Time of the latest of these reports: ms. */
  latestJoin = 0;

  /** @param {readonly string[]} line command and arguments
   *  @param {RegExp} failed finds the name of a failed member in a line of output
   *  @param {RegExp} joined the same for a new member */
  constructor([command = "", ...args], failed = /^failed (\S+)$/, joined = /^joined (\S+)$/) {
    this.child = spawn(command, args, { stdio: ["ignore", "pipe", "inherit"] });
    running.add(this.child);
    this.child.once("exit", () => running.delete(this.child));
    const lines = createInterface({ input: this.child.stdout });
    this.ready = new Promise((resolve) =>
      lines.on("line", (line) => /ready|agent running/i.test(line) && resolve(undefined)),
    );
    lines.on("line", (line) => {
      const newcomer = joined.exec(line)?.[1];
      if (newcomer !== undefined) {
        this.joins.set(newcomer, (this.joins.get(newcomer) ?? 0) + 1);
        this.latestJoin = performance.now();
      }
      const name = failed.exec(line)?.[1];
      if (name === undefined) return;
      const times = this.failures.get(name) ?? [];
      times.push(performance.now());
      this.failures.set(name, times);
    });
  }
}

/**
 * Waits until no member has reported a join for some seconds. 400 members repeat each other's joins for about 15 s.
 * @param {readonly { members: Members }[]} watching
 * @param {number} n
 */
async function untilSteady(watching, n) {
  const start = performance.now();
  while (performance.now() - Math.max(...watching.map(({ members }) => members.latestJoin)) < Math.max(2000, 50 * n)) {
    if (performance.now() - start > joinLimitMs)
      throw new SetupError(`members keep failing and returning: this machine is too slow for ${n}`);
    await sleep(100);
  }
}

/**
 * Waits until all of `watching` have seen `name` join. Without this, a member could not report its failure.
 * @param {readonly { members: Members, count: number }[]} watching
 * @param {string} name
 */
async function untilKnown(watching, name) {
  const start = performance.now();
  while (watching.some(({ members, count }) => (members.joins.get(name) ?? 0) < count)) {
    if (performance.now() - start > joinLimitMs) {
      throw new Error(`${name} has joined, but not all know it after ${joinLimitMs} ms`);
    }
    await sleep(50);
  }
}

/**
 * Kills one group of victims after the other. Returns for each the time until all of `watching` had declared its members failed: ms.
 * @param {readonly { members: Members, count: number }[]} watching
 * @param {(index: number) => Promise<{ name: string, members: Members }>} startVictim
 * @param {number} repeat
 * @param {number} together number of victims in a group
 */
async function killInTurn(watching, startVictim, repeat, together = 1) {
  const times = [];
  for (let i = 0; i < repeat; i++) {
    const victims = await Promise.all(Array.from({ length: together }, (_, j) => startVictim(i * together + j)));
    const names = victims.map(({ name }) => name);
    for (const name of names) await untilKnown(watching, name);
    await sleep(settleMs);
    const start = performance.now();
    for (const { members } of victims) members.child.kill("SIGKILL");
    const reports = () =>
      names.flatMap((name) => watching.map(({ members, count }) => ({ count, at: members.failures.get(name) ?? [] })));
    while (reports().some(({ count, at }) => at.length < count)) {
      if (performance.now() - start > limitMs) throw new Error(`${names} is not known to all after ${limitMs} ms`);
      await sleep(10);
    }
    times.push(Math.max(...reports().flatMap(({ at }) => at)) - start);
  }
  return times;
}

/**
 * @param {readonly string[]} line starts members
 * @param {number} n number of members, with the victims
 * @param {number} together number of victims that are killed together
 * @returns {Promise<Pool>}
 */
async function startPool(line, n, together = 1) {
  const net = nextNet++;
  const seed = `127.${net}.0.0:7946`;
  /** @param {number} first
   *  @param {number} count */
  const start = async (first, count) => {
    const join = first === 0 ? [] : [`--seed=${seed}`];
    const members = new Members([...line, `--net=${net}`, `--first=${first}`, `--n=${count}`, ...join]);
    await members.ready;
    return { members, count };
  };
  const watching = [await start(0, 1)];
  const survivors = n - together;
  const share = Math.ceil((survivors - 1) / processes);
  for (let first = 1; first < survivors; first += share)
    watching.push(await start(first, Math.min(share, survivors - first)));
  await untilSteady(watching, n);
  const victim = async (/** @type {number} */ i) => {
    const { members } = await start(n + i, 1);
    return { name: `node-${String(n + i).padStart(5, "0")}`, members };
  };
  return (repeat) => killInTurn(watching, victim, repeat, together);
}

/**
 * Half of the pool are Serf agents, which learn of the death from the others.
 * @param {readonly string[]} line starts Hearsay's members
 * @param {string} serf
 * @returns {Promise<Pool>}
 */
async function startMixedPool(line, serf) {
  const net = nextNet++;
  const seed = `127.${net}.0.0:7946`;
  const ours = new Members([...line, `--net=${net}`, "--first=0", "--n=1"]);
  await ours.ready;
  const rest = new Members([...line, `--net=${net}`, "--first=1", "--n=8", `--seed=${seed}`]);
  await rest.ready;
  /** @type {{ members: Members, count: number }[]} */
  const watching = [];
  for (let i = 0; i < 10; i++) {
    const address = `127.${net}.1.${i}`;
    const args = ["agent", `-node=serf-${i}`, `-bind=${address}:7946`, `-rpc-addr=${address}:7373`, `-join=${seed}`];
    watching.push({
      members: new Members([serf, ...args], /EventMemberFailed: (\S+)/, /EventMemberJoin: (\S+)/),
      count: 1,
    });
  }
  await Promise.all(watching.map(({ members }) => members.ready));
  await untilSteady(watching, 20);
  const victim = async (/** @type {number} */ i) => {
    const members = new Members([...line, `--net=${net}`, `--first=${20 + i}`, "--n=1", `--seed=${seed}`]);
    await members.ready;
    return { name: `node-${String(20 + i).padStart(5, "0")}`, members };
  };
  return (repeat) => killInTurn(watching, victim, repeat);
}

async function main() {
  const { values } = parseArgs({
    options: {
      n: { type: "string", default: "10,100" },
      repeat: { type: "string", default: "5" },
    },
  });
  await build();
  const { serf } = await findPeers();
  if (!serf) throw new SetupError("this needs HashiCorp's serf: set HEARSAY_SERF to its path");
  const memberlist = [await memberlistProgram(), "members"];
  const hearsay = [process.execPath, join(root, "bench/crash-members.mjs")];
  const sizes = values.n.split(",").map(Number);
  const pools = [];
  for (const n of sizes) pools.push(await startPool(memberlist, n), await startPool(hearsay, n));
  pools.push(await startPool(memberlist, 8, 4));
  pools.push(await startMixedPool(hearsay, serf));
  // The pools begin at different times, so that their victims do not start and end together.
  const run = (/** @type {Pool} */ pool) => pool(Number(values.repeat));
  const times = await Promise.all(pools.map((pool, i) => sleep(800 * i).then(() => run(pool))));
  // Four starts of Node.js at once would delay the other pools.
  times.splice(-1, 0, await run(await startPool(hearsay, 8, 4)));
  const ms = times.map((list) => ({ median: Math.round(median(list)), worst: Math.round(Math.max(...list)) }));
  console.log("| pool | memberlist | Hearsay | ratio | memberlist, worst | Hearsay, worst |");
  console.log("| --- | ---: | ---: | ---: | ---: | ---: |");
  for (const [i, title] of [...sizes.map((n) => `${n} members`), "4 of 8 members, killed together"].entries()) {
    const [other, own] = ms.slice(2 * i);
    const ratio = (Number(own?.median) / Number(other?.median)).toFixed(2);
    console.log(`| ${title} | ${other?.median} | ${own?.median} | ${ratio} | ${other?.worst} | ${own?.worst} |`);
  }
  console.log(`| 10 Hearsay members, as 10 Serf agents see them | | ${ms.at(-1)?.median} | | | ${ms.at(-1)?.worst} |`);
  return 0;
}

await runMain(async () => {
  try {
    return await main();
  } finally {
    for (const child of running) child.kill("SIGKILL");
  }
});
