// @ts-check
/**
 * News and failure detection with and without UDP, beside Serf. Each pool has six agents in network namespaces, and Serf's command
 * line drives both programs. Needs `npm run build`, root, `ip`, `nft` and `serf`.
 *
 *   node bench/without-udp.mjs [--runs 3]
 */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs, promisify } from "node:util";
import { root, runMain, SetupError } from "../scripts/bootstrap.mjs";
import { findPeers } from "../scripts/peers.mjs";
import { median } from "./compare.mjs";
import { createNetwork, Process, until } from "./hosts/processes.mjs";

const { values: flags } = parseArgs({ options: { runs: { type: "string", default: "3" } } });
const size = 6;
const limitSeconds = 60;
/** Longer than a cycle of probes. */
const settleMs = 8000;

/** Returns the figures of one pool, by the title of their row.
 *  @param {string[]} program
 *  @param {boolean} hasUdp
 *  @param {string} serf */
async function measure(program, hasUdp, serf) {
  const network = await createNetwork(size);
  if (!hasUdp) network.blockUdp();
  /** @type {{ child: Process["child"], log: string }[]} */
  const agents = [];
  for (const [i, { enter, address }] of network.hosts.entries()) {
    const joins = network.hosts.slice(0, i).map((host) => `-join=${host.address}`);
    const { child } = new Process([
      ...enter,
      "env",
      "HEARSAY_INSECURE=true",
      ...program,
      "agent",
      `-node=m${i}`,
      `-bind=${address}`,
      ...joins,
    ]);
    const agent = { child, log: "" };
    child.stdout.on("data", (text) => (agent.log += text));
    agents.push(agent);
    await until("an agent has joined", () => agents.every(({ log }) => log.includes(`EventMemberJoin: m${i}`)));
  }
  const command = (/** @type {number} */ at, /** @type {string[]} */ ...args) =>
    promisify(execFile)("env", [...(network.hosts[at]?.enter ?? []), serf, ...args]);

  /** The time until the first `count` agents have logged a text: s.
   *  @param {number} count
   *  @param {string} text
   *  @param {() => unknown} act */
  const time = async (count, text, act) => {
    await sleep(settleMs);
    const began = performance.now();
    const seconds = () => (performance.now() - began) / 1000;
    // A command can fail because its broadcast reaches no member.
    Promise.resolve(act()).catch(() => {});
    while (seconds() < limitSeconds && !agents.slice(0, count).every(({ log }) => log.includes(text))) await sleep(10);
    return seconds();
  };
  const figures = {
    "changed tag, s": await time(size, "EventMemberUpdate: m0", () => command(0, "tags", "-set", "role=web")),
    "user event, s": await time(size, "user-event: deploy", () => command(0, "event", "-coalesce=false", "deploy")),
    "members that acknowledge a query": (await command(0, "query", "load")).stdout.split("Ack from").length - 1,
    "crashed process, s": await time(5, "EventMemberFailed: m5", () => agents[5]?.child.kill("SIGKILL")),
    "frozen process, s": await time(4, "EventMemberFailed: m4", () => agents[4]?.child.kill("SIGSTOP")),
    "leave, until it is known as a leave, s": await time(3, "EventMemberLeave: m3", () => command(3, "leave")),
  };
  for (const { child } of agents) child.kill("SIGKILL");
  await network[Symbol.asyncDispose]();
  return new Map(Object.entries(figures));
}

await runMain(async () => {
  const { serf, namespaces } = await findPeers();
  if (!serf || !namespaces) throw new SetupError("this benchmark needs root, ip, nft and serf");
  const programs = [[serf], [process.execPath, join(root, "packages/hearsay/bin/hearsay.mjs")]];
  const repeat = async (/** @type {string[]} */ program, /** @type {boolean} */ hasUdp) => {
    const runs = [];
    while (runs.length < Number(flags.runs)) runs.push(await measure(program, hasUdp, serf));
    return runs;
  };
  // The pools mostly wait, so they run side by side.
  const columns = await Promise.all([true, false].flatMap((hasUdp) => programs.map((one) => repeat(one, hasUdp))));
  console.log("| | Serf with UDP | Hearsay with UDP | Serf without UDP | Hearsay without UDP |");
  console.log("| --- | ---: | ---: | ---: | ---: |");
  for (const row of columns[0]?.[0]?.keys() ?? []) {
    const cells = columns
      .map((runs) => median(runs.map((run) => run.get(row) ?? Number.NaN)))
      .map((value) => (value >= limitSeconds ? `over ${limitSeconds}` : value.toFixed(row.endsWith(", s") ? 2 : 0)));
    console.log(`| ${row} | ${cells.join(" | ")} |`);
  }
  return 0;
});
