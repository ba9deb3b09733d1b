#!/usr/bin/env node
// @ts-check
/**
 * One gateway sends a file to devices on battery, over links that the kernel shapes. A second member probes the gateway through the same
 * uplink. Needs a build, Linux, root, `nft` and `tc`; all traffic stays in network namespaces of its own.
 *
 *   node bench/gateway.mjs [--devices 200] [--megabytes 20] [--link 1] [--uplink 1000] [--stalled 0]
 *
 * `--link`, `--uplink`: Mbit/s of each device, and of the gateway. `--stalled`: further devices that ask first, and never receive a chunk.
 */
import { execFileSync, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { loadavg, tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { root } from "../scripts/bootstrap.mjs";
import { createNetwork } from "./hosts/processes.mjs";

/** @typedef {import("../interop/network.ts").Host} Host */

const { values } = parseArgs({
  options: {
    devices: { type: "string", default: "200" },
    megabytes: { type: "string", default: "20" },
    link: { type: "string", default: "1" },
    uplink: { type: "string", default: "1000" },
    stalled: { type: "string", default: "0" },
  },
});
const limitMs = 900_000;
const count = Number(values.devices);
const stalled = Number(values.stalled);
const size = 1e6 * Number(values.megabytes);
const key = randomBytes(32).toString("base64");
const bin = join(root, "dist/bin.js");
const folder = mkdtempSync(join(tmpdir(), "hearsay-gateway-"));
const network = await createNetwork(3);
const [gatewayHost, memberHost, deviceHost] = /** @type {[Host, Host, Host]} */ (network.hosts);
/** Each device dials its own address of the gateway, which selects the device's link. The stalled devices come first. */
const seeds = Array.from({ length: stalled + count }, (_, i) => `10.78.${Math.floor(i / 250)}.${1 + (i % 250)}`);
const running = new AbortController();

/** @param {Host} host @param {readonly string[]} command @param {readonly string[]} [lines] its input */
function run({ namespace }, command, lines = []) {
  execFileSync("ip", ["netns", "exec", namespace, ...command], { input: `${lines.join("\n")}\n` });
}

/** Starts Node.js. @param {Host} host @param {readonly string[]} args */
function start({ namespace }, args) {
  const child = spawn("ip", ["netns", "exec", namespace, process.execPath, ...args], { timeout: limitMs });
  running.signal.addEventListener("abort", () => child.kill("SIGKILL"));
  const started = { child, output: "" };
  child.stdout.on("data", (text) => (started.output += text));
  child.stderr.pipe(process.stderr);
  return started;
}

/** @param {Host} host @param {readonly string[]} flags */
async function startAgent(host, flags) {
  const common = [`-node=${host.address}`, `-advertise=${host.address}`, `-encrypt=${key}`];
  const agent = start(host, [bin, "agent", ...common, ...flags]);
  while (!/RPC addr/i.test(agent.output)) {
    if (agent.child.exitCode !== null) throw new Error(`the agent has ended:\n${agent.output}`);
    await sleep(100);
  }
  return agent;
}

function shapeLinks() {
  const addresses = seeds.map((seed) => `address add ${seed} dev eth0`);
  run(gatewayHost, ["ip", "-batch", "-"], addresses);
  run(deviceHost, ["ip", "route", "add", "10.78.0.0/16", "via", gatewayHost.address]);
  const uplink = `tbf rate ${values.uplink}mbit burst ${2000 * Number(values.uplink)} latency 100ms`;
  run(gatewayHost, ["tc", "-batch", "-"], [`qdisc add dev eth0 root ${uplink}`]);
  const links = seeds.flatMap((seed, i) => [
    `class add dev cable3 parent 1: classid 1:${i + 1} htb rate ${values.link}mbit quantum 1514`,
    `filter add dev cable3 parent 1: protocol ip prio 1 u32 match ip src ${seed} flowid 1:${i + 1}`,
  ]);
  run(network.hub, ["tc", "-batch", "-"], ["qdisc add dev cable3 root handle 1: htb", ...links]);
}

try {
  shapeLinks();
  const gateway = await startAgent(gatewayHost, [
    "-devices",
    "-rollout-operator=any",
    `-files-dir=${join(folder, "gateway")}`,
  ]);
  const member = await startAgent(memberHost, [`-join=${gatewayHost.address}`]);
  writeFileSync(join(folder, "image"), randomBytes(size));
  run(gatewayHost, [process.execPath, bin, "publish", join(folder, "image")]);
  const read = (/** @type {string} */ file) => readFileSync(`/proc/${gateway.child.pid}/${file}`, "utf8");
  const peakMegabytes = () => Math.round(Number(/VmHWM:\s*(\d+)/.exec(read("status"))?.[1]) / 1000);
  const cpuSeconds = () => {
    const [user, system] = read("stat").split(" ").slice(13);
    return (Number(user) + Number(system)) / 100;
  };
  const before = { megabytes: peakMegabytes(), cpuSeconds: cpuSeconds() };
  const orders = JSON.stringify({ seeds, stalled, key, folder });
  const devices = start(deviceHost, [join(root, "bench/gateway/devices.mjs"), orders]);
  const [code] = await once(devices.child, "close");
  if (code !== 0) throw new Error("the devices have not finished");
  /** @type {number[]} */
  const seconds = JSON.parse(devices.output);
  const last = Math.max(...seconds);
  if (!member.output.includes(`EventMemberJoin: ${gatewayHost.address}`)) throw new Error("the member has not joined");
  console.table({
    "median device, s": seconds[count >> 1],
    "last device, s": last,
    "payload, MB/s": Number(((count * size) / last / 1e6).toFixed(2)),
    "payload, % of the devices' links": Math.round((100 * 8 * size) / last / (1e6 * Number(values.link))),
    "gateway's CPU, % of a core": Math.round((100 * (cpuSeconds() - before.cpuSeconds)) / last),
    "gateway's peak memory before, MB": before.megabytes,
    "gateway's peak memory, MB": peakMegabytes(),
    suspicions: (member.output + gateway.output).match(/is suspected/g)?.length ?? 0,
    "load of the machine": loadavg()[0],
  });
} finally {
  running.abort();
  await network[Symbol.asyncDispose]();
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
}
