#!/usr/bin/env node
// @ts-check
/**
 * Single user events and bursts in pools of five real agents: Hearsay's, Serf's, and both together. Each sender awaits its events
 * over the agent's RPC, 100 at a time; what every agent received is counted from its log.
 *
 *   node bench/events.mjs [--events 5000] [--bytes 10] [--senders 1] [--pools hearsay,serf,mixed] [--wait 5]
 *
 * `--wait`: seconds after the last send until missing events are given up. Prints Markdown.
 */
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { RpcClient } from "../packages/agent/dist/rpc/client/client.js";
import { findPeers } from "../scripts/peers.mjs";
import { median } from "./compare.mjs";

const { values: flags } = parseArgs({
  options: {
    events: { type: "string", default: "5000" },
    bytes: { type: "string", default: "10" },
    senders: { type: "string", default: "1" },
    pools: { type: "string", default: "hearsay,serf,mixed" },
    wait: { type: "string", default: "5" },
  },
});
const count = Number(flags.events);
const payload = new Uint8Array(Number(flags.bytes)).fill(0x78);
const waitMs = Number(flags.wait) * 1000;
/** Calls of one sender that are under way at once. */
const atOnce = 100;
const { serf } = await findPeers();
const hearsay = fileURLToPath(new URL("../packages/hearsay/bin/hearsay.mjs", import.meta.url));

/** @type {Record<string, readonly ("hearsay" | "serf")[]>} */
const pools = {
  hearsay: ["hearsay", "hearsay", "hearsay", "hearsay", "hearsay"],
  serf: ["serf", "serf", "serf", "serf", "serf"],
  // The senders are Hearsay's.
  mixed: ["hearsay", "hearsay", "hearsay", "serf", "serf"],
};

console.log("| pool | one event, ms | senders | burst sent, s | all arrived, s | arrived | received twice |");
console.log("| --- | ---: | ---: | ---: | ---: | ---: | ---: |");
for (const name of flags.pools.split(",")) {
  const kinds = pools[name];
  if (!kinds) throw new Error(`--pools: "${name}" is none of ${Object.keys(pools).join(", ")}`);
  if (kinds.includes("serf") && !serf) {
    console.error(`no serf here: the pool "${name}" is left out`);
    continue;
  }
  for (const senders of flags.senders.split(",")) await measure(name, kinds, Number(senders));
}

/** @param {string} title @param {readonly ("hearsay" | "serf")[]} kinds @param {number} senders */
async function measure(title, kinds, senders) {
  const agents = await Promise.all(kinds.map((kind, i) => startAgent(kind, i)));
  try {
    const [first, ...others] = agents.map(({ client }) => client);
    if (!first) return;
    for (const other of others) await other.join([`127.0.77.1:7946`]);
    for (const { client } of agents) while ((await client.members()).length < agents.length) await sleep(100);
    // Gossip about the joins is over.
    await sleep(3000);
    const delays = [];
    for (let i = 0; i < 11; i++) {
      const sentAt = performance.now();
      await first.event(`single-${i}`, payload);
      await sleep(500);
      const times = agents.map(({ arrived }) => arrived.get(`single-${i}`) ?? Number.POSITIVE_INFINITY);
      delays.push(Math.max(...times) - sentAt);
    }
    await sleep(1000);
    for (const { arrived } of agents) arrived.clear();
    const begin = performance.now();
    await Promise.all(
      agents.slice(0, senders).map(async ({ client }, s) => {
        for (let i = 0; i < count; i += atOnce) {
          const names = Array.from({ length: Math.min(atOnce, count - i) }, (_, k) => `e${s}-${i + k}`);
          await Promise.all(names.map((name) => client.event(name, payload)));
        }
      }),
    );
    const sentMs = performance.now() - begin;
    const total = count * senders;
    const isMissing = () => agents.some(({ arrived }) => arrived.size < total);
    while (isMissing() && performance.now() - begin < sentMs + waitMs) await sleep(10);
    const doneMs = performance.now() - begin;
    const arrived = agents.reduce((sum, agent) => sum + agent.arrived.size, 0);
    await sleep(1000);
    const twice = agents.reduce((sum, agent) => sum + agent.repeated, 0);
    const share =
      arrived === total * agents.length ? "all" : `${((100 * arrived) / total / agents.length).toFixed(1)} %`;
    const seconds = (/** @type {number} */ ms) => (ms / 1000).toFixed(1);
    const done = isMissing() ? "–" : seconds(doneMs);
    console.log(
      `| ${title} | ${median(delays).toFixed(1)} | ${senders} | ${seconds(sentMs)} | ${done} | ${share} | ${twice} |`,
    );
  } finally {
    for (const agent of agents) await agent.stop();
  }
}

/** @param {"hearsay" | "serf"} kind @param {number} index */
async function startAgent(kind, index) {
  const host = `127.0.77.${index + 1}`;
  const [command, ...first] = kind === "serf" ? [serf ?? "serf"] : [process.execPath, hearsay];
  const args = ["agent", `-node=n${index}`, `-bind=${host}:7946`, `-rpc-addr=${host}:7373`, "-log-level=info"];
  const child = spawn(command, [...first, ...args, ...(kind === "serf" ? [] : ["-insecure"])], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  /** Time of arrival of each event. @type {Map<string, number>} */
  const arrived = new Map();
  const agent = {
    arrived,
    repeated: 0,
    client: await connect(host),
    stop: async () => {
      await agent.client.close();
      const exited = new Promise((resolve) => child.once("exit", resolve));
      child.kill("SIGKILL");
      await exited;
    },
  };
  createInterface({ input: child.stdout }).on("line", (line) => {
    const name = /Received event: user-event: (\S+)/.exec(line)?.[1];
    if (name === undefined) return;
    if (arrived.has(name)) agent.repeated++;
    arrived.set(name, performance.now());
  });
  return agent;
}

/** @param {string} host */
async function connect(host) {
  for (let tries = 100; ; tries--) {
    try {
      return await RpcClient.connect({ host, port: 7373, timeoutMs: 60_000 });
    } catch (error) {
      if (tries === 0) throw error;
      await sleep(200);
    }
  }
}

/** @param {number} ms */
function sleep(ms) {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
