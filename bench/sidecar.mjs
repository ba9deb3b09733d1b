// @ts-check
/**
 * Compares a program that is a member itself, by the library, with one that asks an agent on its machine over HTTP: memory of the
 * processes, and cost of a lookup of the living members with a tag. The pool has 100 members, half of them with the tag. Linux.
 *
 *     node bench/sidecar.mjs
 */
import { execFile, spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { root } from "../scripts/bootstrap.mjs";
import { build } from "../scripts/build.mjs";

const members = 100;
const runs = 3;
const lookups = 5000;
/** After that the memory of each of these processes no longer changes. */
const restMs = 45_000;
/** Unit of the times in /proc/PID/stat: ms. */
const tickMs = 10;

await build();
const library = pathToFileURL(join(root, "dist/index.js")).href;
const { createNode } = await import(library);

const nodes = [await createNode({ name: "m0", bind: "127.0.0.1:0", tags: { role: "web" } })];
const seed = `127.0.0.1:${nodes[0].port}`;
while (nodes.length < members) {
  const tags = { role: nodes.length % 2 === 0 ? "web" : "db" };
  nodes.push(await createNode({ name: `m${nodes.length}`, bind: "127.0.0.1:0", seeds: [seed], tags }));
}

/** @param {string} code */
const program = (code) => ["--input-type=module", "-e", code];
/** Has the same sockets as a member. */
const empty = `
  const dgram = await import("node:dgram"), net = await import("node:net");
  dgram.createSocket("udp4").bind(0, "127.0.0.1"); net.createServer().listen(0, "127.0.0.1");`;
const member = `
  const { createNode } = await import(${JSON.stringify(library)});
  const node = await createNode({ name: "program-" + process.pid, bind: "127.0.0.1:0", seeds: [${JSON.stringify(seed)}] });`;
let agents = 0;
/** @param {readonly string[]} flags */
const agent = (...flags) => {
  const own = [`-node=agent-${agents++}`, "-bind=127.0.0.1:0", "-rpc-addr=127.0.0.1:0", `-join=${seed}`];
  return [join(root, "dist/bin.js"), "agent", ...own, ...flags];
};

/** Prints the time of each lookup, and the CPU time of the process for all: µs. `lookup` is a function that returns the members. */
const timed = `
  await new Promise((resolve) => setTimeout(resolve, 2000));
  const times = [];
  const before = process.cpuUsage();
  for (let i = 0; i < ${lookups}; i++) {
    const start = performance.now();
    const found = await lookup();
    times.push(1000 * (performance.now() - start));
    if (found.length !== ${members / 2}) throw new Error("members are missing");
  }
  const { user, system } = process.cpuUsage(before);
  console.log(JSON.stringify({ times, cpu: user + system }));
  process.exit();`;
const inProcess = `${member} const lookup = () => node.alive({ role: "web" });`;
/** @param {number} port @param {boolean} keepAlive */
const overHttp = (port, keepAlive) => `
  const { Agent, get } = await import("node:http");
  const agent = new Agent({ keepAlive: ${keepAlive} });
  const headers = { authorization: "Bearer sesame" };
  const lookup = () => new Promise((resolve, reject) => {
    get({ port: ${port}, host: "127.0.0.1", path: "/v1/alive?tag=role=web", agent, headers }, (response) => {
      let text = "";
      response.setEncoding("utf8").on("data", (part) => (text += part)).on("end", () => resolve(JSON.parse(text).members));
    }).on("error", reject);
  });`;

try {
  const sizes = await Promise.all(
    [() => program(empty), () => program(member), () => agent(), () => agent("-http-addr=127.0.0.1:0")].map(restingMb),
  );
  console.log("| process | resident memory at rest, MB |\n| --- | ---: |");
  for (const [i, name] of ["empty program", "program that is a member", "agent", "agent with HTTP"].entries())
    console.log(`| ${name} | ${sizes[i]} |`);

  console.log(
    "\n| lookup | CPU µs in the program | CPU µs in the agent | duration, µs |\n| --- | ---: | ---: | ---: |",
  );
  console.log(`| \`node.alive()\` | ${await lookupCost(inProcess)} |`);
  const port = await freePort();
  const { pid = 0 } = spawn(process.execPath, agent(`-http-addr=127.0.0.1:${port}`, "-http-token=sesame"), {
    stdio: "ignore",
  });
  await sleep(2000);
  console.log(`| \`GET /v1/alive\` | ${await lookupCost(overHttp(port, true), pid)} |`);
  console.log(`| \`GET /v1/alive\`, each on a new connection | ${await lookupCost(overHttp(port, false), pid)} |`);
  process.kill(pid, "SIGKILL");
} finally {
  await Promise.all(nodes.map((node) => node.close()));
}

/** Median of the resident memory of processes at rest, which run at the same time.
 *  @param {() => readonly string[]} args */
async function restingMb(args) {
  const children = Array.from({ length: runs }, () => spawn(process.execPath, args(), { stdio: "ignore" }));
  await sleep(restMs);
  const sizes = children.map(({ pid }) =>
    Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]),
  );
  for (const child of children) child.kill("SIGKILL");
  return ((sizes.sort((a, b) => a - b)[runs >> 1] ?? 0) * 1.024e-3).toFixed(1);
}

/** @param {string} setup code that defines `lookup` @param {number} [pid] the agent that answers */
async function lookupCost(setup, pid) {
  const before = pid === undefined ? 0 : cpuMs(pid);
  const { stdout } = await promisify(execFile)(process.execPath, program(setup + timed));
  const agentMs = pid === undefined ? 0 : cpuMs(pid) - before;
  /** @type {{ times: number[], cpu: number }} */
  const { times, cpu } = JSON.parse(stdout);
  const median = times.sort((a, b) => a - b)[lookups >> 1] ?? 0;
  return `${(cpu / lookups).toFixed(1)} | ${((1000 * agentMs) / lookups).toFixed(1)} | ${median.toFixed(1)}`;
}

/** CPU time of a process so far, by proc_pid_stat(5).
 *  @param {number} pid */
function cpuMs(pid) {
  const [, user, system] = /\) \S(?: \S+){10} (\d+) (\d+)/.exec(readFileSync(`/proc/${pid}/stat`, "utf8")) ?? [];
  return tickMs * (Number(user) + Number(system));
}

/** @returns {Promise<number>} */
function freePort() {
  return new Promise((resolve) => {
    const server = createServer().listen(0, "127.0.0.1", () => {
      const at = server.address();
      server.close(() => resolve(at !== null && typeof at === "object" ? at.port : 0));
    });
  });
}
