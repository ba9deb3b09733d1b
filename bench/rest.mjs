// @ts-check
/**
 * Measures the cost of an idle member, beside a Serf agent and bare Node.js. Pools of five processes run side by side on loopback.
 * Needs Linux and `serf`.
 *
 *   node bench/rest.mjs [--seconds 60] [--warm-up 300]
 *
 * Two measurements of `--seconds` each are `--warm-up` seconds apart, because V8 needs minutes to compile the code that runs at rest.
 */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { root, runMain, SetupError } from "../scripts/bootstrap.mjs";
import { build } from "../scripts/build.mjs";
import { findPeers } from "../scripts/peers.mjs";
import { hearsay, inTurn, Process, untilComplete } from "./hosts/processes.mjs";

/** @typedef {{ name: string, address: string, seeds: string[], peers: string[] }} Member */
/** @typedef {{ title: string, start(member: Member): Process, countsPackets?: boolean }} Kind */
/** @typedef {Kind & { processes: Process[] }} Pool */

const POOL_SIZE = 5;

const { values: flags } = parseArgs({
  options: {
    seconds: { type: "string", default: "60" },
    "warm-up": { type: "string", default: "300" },
  },
});
const seconds = Number(flags.seconds);
const warmUpSeconds = Number(flags["warm-up"]);

/** @param {string} serf
 *  @returns {Kind[]} */
function kindsOf(serf) {
  const agent = [process.execPath, join(root, "dist/bin.js"), "agent", "-insecure"];
  const floor = [process.execPath, join(root, "bench/floor/rest.mjs")];
  return [
    { title: "bare Node.js", start: ({ address, peers }) => new Process([...floor, address, ...peers]) },
    { title: "Serf", start: (member) => startAgent([serf, "agent"], member) },
    { title: "agent", start: (member) => startAgent(agent, member) },
    { title: "agent, grace", start: (member) => startAgent([...agent, "-host-grace=500ms"], member) },
    { title: "node", start: (member) => startNode(0, member), countsPackets: true },
    { title: "node, grace", start: (member) => startNode(500, member), countsPackets: true },
  ];
}

/** @param {string[]} command
 *  @param {Member} member */
function startAgent(command, { name, address, seeds }) {
  const joins = seeds.map((seed) => `-join=${seed}`);
  return new Process([...command, `-node=${name}`, `-bind=${address}`, `-rpc-addr=${address}:7373`, ...joins], [name]);
}

/** @param {number} hostGraceMs
 *  @param {Member} member */
function startNode(hostGraceMs, { name, address, seeds }) {
  return hearsay([{ name, bind: `${address}:7946`, seeds, hostGraceMs }]);
}

/** Each member has its own loopback address, and so counts as a host.
 *  @param {Kind} kind
 *  @param {number} net */
async function startPool(kind, net) {
  const addresses = Array.from({ length: POOL_SIZE }, (_, i) => `127.238.${net}.${i + 1}`);
  const members = addresses.map((address, i) => ({
    name: `node-${i}`,
    address,
    seeds: i === 0 ? [] : addresses.slice(0, 1),
    peers: addresses.toSpliced(i, 1),
  }));
  const processes = await inTurn(members.map((member) => () => kind.start(member)));
  await untilComplete(processes);
  return { ...kind, processes };
}

/** Returns the CPU time in µs and the packets sent, per member and second. @param {Pool} pool */
async function measure({ title, processes, countsPackets }) {
  const rate = (/** @type {number[]} */ totals) => totals.reduce((a, b) => a + b) / POOL_SIZE / seconds;
  const cpuUs = () => rate(processes.map((one) => one.cpuUs));
  const packets = async () => rate(await Promise.all(processes.map((one) => (countsPackets ? one.run("packets") : 0))));
  const before = { packets: await packets(), cpuUs: cpuUs() };
  await sleep(seconds * 1000);
  if (processes.some(({ failures }) => failures.length > 0))
    throw new SetupError(`a member of the pool "${title}" has failed; measure on an idle machine`);
  return { cpuUs: cpuUs() - before.cpuUs, packets: (await packets()) - before.packets };
}

/** The mean of a pool's members. @param {Pool} pool */
function residentMb({ processes }) {
  return processes.reduce((sum, one) => sum + one.residentMb, 0) / POOL_SIZE;
}

await runMain(async () => {
  if (!(seconds > 0)) throw new SetupError(`--seconds ${flags.seconds}: want a positive number`);
  if (!(warmUpSeconds >= 0)) throw new SetupError(`--warm-up ${flags["warm-up"]}: want a number of seconds`);
  const { serf } = await findPeers();
  if (!serf) throw new SetupError("this needs HashiCorp's serf: set HEARSAY_SERF to its path");
  await build();
  const pools = await Promise.all(kindsOf(serf).map(startPool));
  const cold = await Promise.all(pools.map(measure));
  await sleep(warmUpSeconds * 1000);
  const warm = await Promise.all(pools.map(measure));

  const serfUs = Number(warm[pools.findIndex(({ title }) => title === "Serf")]?.cpuUs);
  const print = (/** @type {string[]} */ ...cells) => console.log(`| ${cells.join(" | ")} |`);
  print("per member", ...pools.map(({ title }) => title));
  print("---", ...pools.map(() => "---:"));
  print("cold: CPU µs a second", ...cold.map(({ cpuUs }) => cpuUs.toFixed(0)));
  print("warm: CPU µs a second", ...warm.map(({ cpuUs }) => cpuUs.toFixed(0)));
  print("warm: CPU time ÷ Serf's", ...warm.map(({ cpuUs }) => (cpuUs / serfUs).toFixed(2)));
  print("warm: packets sent a second", ...warm.map(({ packets }) => (packets > 0 ? packets.toFixed(1) : "")));
  print("warm: resident memory, MB", ...pools.map((pool) => residentMb(pool).toFixed(1)));
  // Ends the members, too.
  process.exit(0);
});
