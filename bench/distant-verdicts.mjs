// @ts-check
/**
 * Failure detection over distance, beside Serf: wrong failures, a crash, a lost machine and a partition. Each of nine hosts runs
 * one member of each program. Needs `npm run build`, root, `ip`, `nft`, `serf`, and Debian's `vde-switch` and `vde-wirefilter`.
 *
 *   node bench/distant-verdicts.mjs [--rounds 3] [--quiet 180]
 *
 * `--quiet` is the time before the first crash, in seconds. The pools mostly wait, so all networks take each step together.
 */
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { runMain, SetupError } from "../scripts/bootstrap.mjs";
import { findPeers } from "../scripts/peers.mjs";
import { median } from "./compare.mjs";
import { hearsay, inTurn, openNetwork, Process, untilComplete } from "./hosts/processes.mjs";

/** @typedef {import("./hosts/processes.mjs").Host} Host */
/** @typedef {import("../interop/network.ts").LinkSettings} LinkSettings */
/** @typedef {Awaited<ReturnType<typeof openSetup>>} Setup */

const { values: flags } = parseArgs({
  options: { rounds: { type: "string", default: "3" }, quiet: { type: "string", default: "180" } },
});
/** Indexes of hosts. All faults hit the remote ones. */
const west = [0, 1, 2];
const east = [3, 4, 5];
const remote = [6, 7, 8];
const central = [...west, ...east];
/** @type {{ title: string, links: [number[], number[], LinkSettings][], hasOutages?: boolean }[]} */
const layouts = [
  {
    title: "three regions",
    links: [
      [west, east, { roundTripMs: 30 }],
      [west, remote, { roundTripMs: 80 }],
      [east, remote, { roundTripMs: 150 }],
    ],
  },
  {
    title: "mobile link",
    links: [[central, remote, { roundTripMs: 100, jitterMs: 80, reorders: true, loss: 0.03 }]],
    hasOutages: true,
  },
  { title: "satellite", links: [[central, remote, { roundTripMs: 600, jitterMs: 40, loss: 0.005 }]] },
];
const faults = /** @type {const} */ (["crash", "lost machine", "healing"]);
/** Longer than a cycle of probes, and than the opening of watch streams. */
const settleMs = 12_000;
const partitionMs = 45_000;
const limitMs = 300_000;
const nameOf = (/** @type {number} */ index) => `m${index}`;
const between = (/** @type {number} */ low, /** @type {number} */ high) => low + Math.random() * (high - low);

/** The members of one program on one network. */
class Pool {
  /** @type {Record<(typeof faults)[number], number[]>} */
  seconds = { crash: [], "lost machine": [], healing: [] };
  /** Reports of failure about members that ran, and that no partition separated from the reporter. */
  wrongFailures = 0;

  constructor(/** @type {Process[]} */ members) {
    this.members = members;
  }

  async kill(/** @type {number} */ victim) {
    const { child } = /** @type {Process} */ (this.members[victim]);
    if (child.kill("SIGKILL")) await once(child, "exit");
  }

  /** Records the time until all other members have declared this one failed. */
  async untilFailed(/** @type {number} */ victim, /** @type {"crash" | "lost machine"} */ fault) {
    this.countFailures(() => true);
    await this.#time(fault, ({ alive }, index) => index === victim || !alive.get(nameOf(victim)));
  }

  async restart(/** @type {number} */ victim) {
    this.countFailures((name, reporter) => name !== nameOf(victim) && reporter !== victim);
    const { line, names } = /** @type {Process} */ (this.members[victim]);
    this.members[victim] = new Process(line, names);
    await untilComplete(this.members);
  }

  /** Records the time until each member lists all others again. */
  untilHealed() {
    return this.#time("healing", ({ alive }, own) => this.members.every((_, i) => i === own || alive.get(nameOf(i))));
  }

  /** Takes the reports since the last call.
   *  @param {(name: string, reporter: number) => boolean} isWrong */
  countFailures(isWrong) {
    for (const [index, { failures }] of this.members.entries())
      this.wrongFailures += failures.splice(0).filter((name) => isWrong(name, index)).length;
  }

  /** @param {(typeof faults)[number]} fault
   *  @param {(member: Process, index: number) => boolean} knows */
  async #time(fault, knows) {
    const began = performance.now();
    while (!this.members.every(knows)) {
      if (performance.now() - began > limitMs) throw new SetupError(`${fault}: no agreement within ${limitMs} ms`);
      await sleep(20);
    }
    this.seconds[fault].push((performance.now() - began) / 1000);
  }
}

/** A network with a pool of each program.
 *  @param {(typeof layouts)[number]} layout
 *  @param {string} serf */
async function openSetup({ title, links, hasOutages }, serf) {
  const { network, hosts, setCable } = await openNetwork(central.length + remote.length);
  const hostsAt = (/** @type {number[]} */ indexes) => hosts.filter((_, index) => indexes.includes(index));
  for (const [one, other, settings] of links) await network.link(hostsAt(one), hostsAt(other), settings);

  /** @param {number} port
   *  @param {(options: { name: string, bind: string, seeds: string[] }, host: Host) => Process} start */
  const startPool = async (port, start) => {
    const starts = hosts.map((host, index) => {
      const seeds = index === 0 ? [] : [`${hosts[0]?.address}:${port}`];
      return () => start({ name: nameOf(index), bind: `${host.address}:${port}`, seeds }, host);
    });
    const members = await inTurn(starts);
    await untilComplete(members);
    return new Pool(members);
  };
  const theirs = await startPool(7000, ({ name, bind, seeds }, host) => {
    const joins = seeds.map((seed) => `-retry-join=${seed}`);
    const args = ["agent", `-node=${name}`, `-bind=${bind}`, "-retry-interval=1s", ...joins];
    return new Process([...host.enter, serf, ...args], [name]);
  });
  const ours = await startPool(7001, (options, host) => hearsay([options], host));
  return { title, hasOutages, network, hostsAt, setCable, theirs, ours, pools: [theirs, ours] };
}

/** The time without crashes. On a mobile link, each remote host has short outages. */
async function stayQuiet(/** @type {Setup} */ { hasOutages, hostsAt, setCable }) {
  const quietMs = Number(flags.quiet) * 1000;
  const endsAt = performance.now() + quietMs;
  const interrupt = async (/** @type {Host} */ host) => {
    for (;;) {
      const gapMs = between(10_000, 70_000);
      if (performance.now() + gapMs > endsAt) return;
      await sleep(gapMs);
      setCable(host, "down");
      await sleep(between(1000, 3000));
      setCable(host, "up");
    }
  };
  await Promise.all([sleep(quietMs), ...hostsAt(hasOutages ? remote : []).map(interrupt)]);
}

/** @param {Setup[]} setups
 *  @param {number} victim
 *  @param {"crash" | "lost machine"} fault */
async function failMember(setups, victim, fault) {
  const pools = setups.flatMap((setup) => setup.pools);
  const setCables = (/** @type {"up" | "down"} */ state) => {
    for (const { hostsAt, setCable } of setups) for (const host of hostsAt([victim])) setCable(host, state);
  };
  const isLost = fault === "lost machine";
  if (isLost) setCables("down");
  else for (const pool of pools) void pool.kill(victim);
  await Promise.all(pools.map((pool) => pool.untilFailed(victim, fault)));
  // The process of a lost machine ends only now, so that its closed connections cannot overtake the pulled cable.
  await Promise.all(pools.map((pool) => pool.kill(victim)));
  if (isLost) setCables("up");
  await Promise.all(pools.map((pool) => pool.restart(victim)));
  await sleep(settleMs);
}

async function splitAndHeal(/** @type {Setup[]} */ setups) {
  const pools = setups.flatMap((setup) => setup.pools);
  for (const pool of pools) pool.countFailures(() => true);
  for (const { network, hostsAt } of setups) network.partition(hostsAt(central), hostsAt(remote));
  await sleep(partitionMs);
  const healings = setups.flatMap((setup) => {
    setup.network.heal();
    return setup.pools.map((pool) => pool.untilHealed());
  });
  await Promise.all(healings);
  await sleep(settleMs);
  for (const pool of pools)
    pool.countFailures((name, reporter) => remote.map(nameOf).includes(name) === remote.includes(reporter));
}

function printTables(/** @type {Setup[]} */ setups) {
  console.log("| fault and network | Serf, s | Hearsay, s | ratio | Serf, worst, s | Hearsay, worst, s |");
  console.log("| --- | ---: | ---: | ---: | ---: | ---: |");
  for (const fault of faults) {
    for (const { title, theirs, ours } of setups) {
      const [other, own] = [theirs.seconds[fault], ours.seconds[fault]];
      const medians = [other, own].map((times) => median(times).toFixed(1));
      const worst = [other, own].map((times) => Math.max(...times).toFixed(1));
      const ratio = (median(own) / median(other)).toFixed(2);
      console.log(`| ${fault}: ${title} | ${[...medians, ratio, ...worst].join(" | ")} |`);
    }
  }
  console.log("\n| network | Serf, wrong failures | Hearsay, wrong failures |\n| --- | ---: | ---: |");
  for (const { title, theirs, ours } of setups)
    console.log(`| ${title} | ${theirs.wrongFailures} | ${ours.wrongFailures} |`);
}

await runMain(async () => {
  const { serf, namespaces } = await findPeers();
  if (!serf || !namespaces) throw new SetupError("this benchmark needs root, `ip`, `nft` and `serf`");
  const setups = [];
  for (const layout of layouts) setups.push(await openSetup(layout, serf));
  await Promise.all(setups.map(stayQuiet));
  await sleep(settleMs);
  for (let round = 0; round < Number(flags.rounds); round++) {
    const victim = central.length + (round % remote.length);
    await failMember(setups, victim, "crash");
    await failMember(setups, victim, "lost machine");
    await splitAndHeal(setups);
  }
  printTables(setups);
  return 0;
});
process.exit();
