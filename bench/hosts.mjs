// @ts-check
/**
 * Measures the detection of lost machines among real processes. `--grace` sets `hostGraceMs`: 500 by default, and 0 turns it off.
 *
 *   node bench/hosts.mjs unplug [--large] [--repeat 20]    until all know of an unplugged host, beside Serf. Needs root, `ip`, `nft` and `serf`
 *   node bench/hosts.mjs routing [--repeat 3]    failed requests after one of three hosts is unplugged. Needs root, `ip` and `nft`
 *   node bench/hosts.mjs pauses                  wrong failures of stopped, blocked and starved processes
 */
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { runMain, SetupError } from "../scripts/bootstrap.mjs";
import { build } from "../scripts/build.mjs";
import { findPeers } from "../scripts/peers.mjs";
import { median } from "./compare.mjs";
import { hearsay, inTurn, openNetwork, Process, until, untilComplete } from "./hosts/processes.mjs";

/** @typedef {import("./hosts/processes.mjs").Host} Host */
/** @typedef {Awaited<ReturnType<typeof openNetwork>>} Network */
/** @typedef {{ host: Host, members: { name: string, bind: string }[] }} Place a host and its members */

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    grace: { type: "string", default: "500" },
    large: { type: "boolean" },
    repeat: { type: "string" },
  },
});
const hostGraceMs = Number(flags.grace);
/** Time after the return of a member in which its watchers open their streams: ms. */
const settleMs = 3000;
const range = (/** @type {number} */ length) => Array.from({ length }, (_, i) => i);
const row = (/** @type {unknown[]} */ ...cells) => console.log(`| ${cells.join(" | ")} |`);
function head(/** @type {string[]} */ ...titles) {
  row(...titles);
  row(...titles.map((_, i) => (i === 0 ? "---" : "---:")));
}

/**
 * A pool of Hearsay or Serf on these hosts. Returns a function that unplugs a host, and resolves to the time until all other members
 * know: ms. The host's members have returned by then.
 * @param {Network} network
 * @param {Place[]} places
 * @param {string} [serf]
 */
async function unpluggable(network, places, serf) {
  const seeds = places.slice(0, 2).map(({ members }) => members[0]?.bind ?? "");
  const starts = places.flatMap(({ host, members }, i) => {
    const agent = (/** @type {Place["members"][0]} */ { name, bind }) => {
      const rpc = bind.replace(":7", ":8");
      const joins = seeds.filter((seed) => seed !== bind).map((seed) => `-retry-join=${seed}`);
      const args = ["agent", `-node=${name}`, `-bind=${bind}`, `-rpc-addr=${rpc}`, "-retry-interval=1s", ...joins];
      return new Process([...host.enter, serf ?? "", ...args], [name]);
    };
    if (serf) return members.map((member) => () => agent(member));
    const all = members.map((member, j) => ({ ...member, hostGraceMs, seeds: i + j > 0 ? seeds.slice(0, 1) : [] }));
    // Workers are processes. Members with addresses of their own share one, because this machine has few cores.
    const groups = members.every(({ bind }) => bind.startsWith(`${host.address}:`)) ? all.map((one) => [one]) : [all];
    return groups.map((group) => () => hearsay(group, host));
  });
  const pool = await inTurn(starts);
  await untilComplete(pool);
  return async (/** @type {number} */ index) => {
    const { host, members } = /** @type {Place} */ (places[index]);
    const lost = members.map(({ name }) => name);
    const others = pool.filter(({ names }) => !lost.includes(names[0] ?? ""));
    await sleep(settleMs + 1000 * Math.random());
    const began = performance.now();
    network.setCable(host, "down");
    await until("all know", () => others.every(({ alive }) => lost.every((name) => alive.get(name) === 0)));
    const tookMs = Math.max(...others.map(({ failedAt }) => failedAt)) - began;
    // A Serf agent would need up to 30 s to return by itself.
    const ended = serf ? pool.filter((one) => !others.includes(one)) : [];
    for (const { child } of ended) child.kill("SIGKILL");
    network.setCable(host, "up");
    if (serf) await sleep(1000);
    for (const one of ended) pool[pool.indexOf(one)] = new Process(one.line, one.names);
    await untilComplete(pool);
    return tookMs;
  };
}

async function unplug() {
  const { serf } = await findPeers();
  if (!serf) throw new SetupError("this needs HashiCorp's serf: set HEARSAY_SERF to its path");
  const network = await openNetwork(2 * 13);
  const free = [...network.hosts];
  let lastAddress = free.length;
  /** A host with workers, or with members that have an address each. */
  const place = (workers = 1, addresses = 1) => {
    const host = /** @type {Host} */ (free.shift());
    const all = [host.address, ...range(addresses - 1).map(() => `10.77.0.${++lastAddress}`)];
    if (addresses > 1) network.readdress(host, ...all);
    const binds = all.flatMap((address) => range(workers).map((i) => `${address}:${7946 + i}`));
    return { host, members: binds.map((bind) => ({ name: bind.replace(/\D/g, "-"), bind })) };
  };
  const shapes = [
    { title: "10 members", victims: 10, places: () => range(10).map(() => place()) },
    { title: "100 members", victims: 4, places: () => range(7).map((i) => place(1, i < 4 ? 1 : 32)) },
    { title: "3 hosts with 4 workers each", victims: 3, places: () => range(3).map(() => place(4)) },
  ].filter(({ title }) => (title === "100 members") === (flags.large === true));
  const pools = [];
  for (const { places, ...shape } of shapes) {
    const [ours, theirs] = await Promise.all([unpluggable(network, places()), unpluggable(network, places(), serf)]);
    pools.push({ ...shape, ours, theirs });
  }
  await sleep(10_000);
  const results = pools.map(async ({ title, victims, ours, theirs }) => {
    const repeat = Number(flags.repeat ?? 20);
    /** @type {[number[], number[]]} */
    const [own, other] = [[], []];
    const hearsayTrials = async () => {
      while (own.length < repeat) own.push(await ours(own.length % victims));
    };
    const serfTrials = async () => {
      while (own.length < repeat - 1 && other.length < repeat) other.push(await theirs(other.length % victims));
    };
    await Promise.all([hearsayTrials(), serfTrials()]);
    const times = [median(other), median(own), Math.max(...other), Math.max(...own)].map(Math.round);
    const ratio = (median(own) / median(other)).toFixed(3);
    return [title, ...times.toSpliced(2, 0, Number(ratio)), other.length, own.length];
  });
  head("pool", "Serf", "Hearsay", "ratio", "Serf, worst", "Hearsay, worst", "Serf, trials", "Hearsay, trials");
  for (const cells of await Promise.all(results)) row(...cells);
}

async function routing() {
  const network = await openNetwork(8);
  const results = [hostGraceMs, 0].map(async (graceMs, side) => {
    const hosts = network.hosts.slice(4 * side, 4 * side + 4);
    const options = (/** @type {Host} */ { address }, /** @type {number} */ i) => ({
      name: `node-${i}`,
      bind: `${address}:7946`,
      hostGraceMs: graceMs,
      seeds: i === 0 ? [] : [`${hosts[0]?.address}:7946`],
    });
    const pool = await inTurn(hosts.map((host, i) => () => hearsay([options(host, i)], host)));
    for (const server of pool.slice(1)) await server.run("serve");
    const failed = [];
    for (const i of range(Number(flags.repeat ?? 3))) {
      await untilComplete(pool);
      await sleep(settleMs + 1000 * Math.random());
      const victim = /** @type {Host} */ (hosts[1 + (i % 3)]);
      const requests = pool[0]?.run("route 10000");
      await sleep(500);
      network.setCable(victim, "down");
      failed.push(Number(await requests));
      network.setCable(victim, "up");
    }
    return [graceMs, median(failed), Math.max(...failed), 2000];
  });
  head("`hostGraceMs`", "failed requests, median", "worst", "of");
  for (const cells of await Promise.all(results)) row(...cells);
}

/** Members on loopback addresses, which count as different hosts.
 *  @param {number} net
 *  @param {number} size
 *  @param {(i: number) => object} optionsOf */
async function onLoopback(net, size, optionsOf) {
  const members = range(size).map((i) => ({
    name: `node-${String(i).padStart(5, "0")}`,
    bind: `127.${net}.0.${i}:7946`,
    ...optionsOf(i),
    seeds: i === 0 ? [] : [`127.${net}.0.0:7946`],
  }));
  const pool = await inTurn(members.map((member) => () => hearsay([member])));
  await untilComplete(pool);
  return pool;
}

async function pauses() {
  const pools = await Promise.all(
    [0, hostGraceMs].map((ms, side) => onLoopback(230 + side, 6, (i) => ({ hostGraceMs: ms, isolate: i === 5 }))),
  );
  head("fault", "failures, option off", "failures, option on");
  /** @param {string} title
   *  @param {(pool: Process[]) => Promise<unknown>} fault */
  const count = async (title, fault) => {
    await Promise.all(pools.map(untilComplete));
    await sleep(settleMs);
    for (const one of pools.flat()) one.failures = [];
    await Promise.all(pools.map(fault));
    await sleep(1000);
    row(title, ...pools.map((pool) => pool.flatMap(({ failures }) => failures).length));
  };
  await count("SIGSTOP for 3 s, each member once", async (pool) => {
    for (const { child } of pool) {
      child.kill("SIGSTOP");
      await sleep(3000);
      child.kill("SIGCONT");
      await sleep(settleMs);
    }
  });
  await count("main thread blocked for 30 s in two members, one with `isolate`", (pool) =>
    Promise.all([pool[1]?.run("block 30000"), pool[5]?.run("block 30000")]),
  );
  await count("16 busy processes for 20 s", async () => {
    const busy = range(8).map(() => new Process(["sh", "-c", "while :; do :; done"]));
    await sleep(20_000);
    for (const { child } of busy) child.kill("SIGKILL");
  });
}

await runMain(async () => {
  const part = new Map(Object.entries({ unplug, routing, pauses })).get(positionals[0] ?? "");
  if (!part) throw new SetupError("name a part: unplug, routing or pauses");
  await build();
  await part();
  // Ends the members, too.
  process.exit(0);
});
