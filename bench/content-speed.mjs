#!/usr/bin/env node
// @ts-check
/**
 * Time and CPU time for a file from one agent to one and to four others without limits of rate, compared with `python3 -m http.server`,
 * `curl` and `sha256sum`. Then the bytes that a second version moves, which differs in 1 % of its chunks. Linux.
 *
 *   node bench/content-speed.mjs [--megabytes 200] [--runs 3] [--receivers 1,4] [--copy] [--insecure]
 *
 * `--copy` adds `hearsay fetch -o`, which writes a second copy. Options of Node.js, such
 * as `--cpu-prof`, are passed to the agents.
 */
import { execFile, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs, promisify } from "node:util";
import { root } from "../scripts/bootstrap.mjs";
import { build } from "../scripts/build.mjs";
import { digestOf, until, writeRandom, writtenBy } from "./content/swarm.mjs";

const { values } = parseArgs({
  options: {
    megabytes: { type: "string", default: "200" },
    runs: { type: "string", default: "3" },
    receivers: { type: "string", default: "1,4" },
    copy: { type: "boolean", default: false },
    insecure: { type: "boolean", default: false },
  },
});
const size = 1e6 * Number(values.megabytes);
const counts = values.receivers.split(",").map(Number);
const host = "127.0.0.1";
const bin = join(root, "dist/bin.js");
const exec = promisify(execFile);
/** Unit of the times in /proc/PID/stat: seconds. */
const tick = 0.01;
/** Distance between the changes of the second version: 100 chunks of a file up to 256 MiB. */
const strideBytes = 100 * 256 * 1024;

await build();
const folder = mkdtempSync(join(tmpdir(), "hearsay-bench-speed-"));
const source = join(folder, "image");
/** @type {import("node:child_process").ChildProcess[]} */
const servers = [];
/** @typedef {Awaited<ReturnType<typeof startAgent>>} Agent */

/** Starts a server, and waits until its output matches. @param {string} program @param {string[]} args @param {RegExp} ready */
async function serve(program, args, ready) {
  const child = spawn(program, args, { stdio: ["ignore", "pipe", "ignore"] });
  servers.push(child);
  let output = "";
  child.stdout.on("data", (part) => (output += part));
  await until(() => ready.test(output), 20_000);
  return { process: child, found: /** @type {RegExpExecArray} */ (ready.exec(output)) };
}

/** @param {string} name @param {string[]} flags */
async function startAgent(name, flags) {
  const own = [`-node=${name}`, `-bind=${host}:0`, `-rpc-addr=${host}:0`, `-files-dir=${join(folder, name)}`];
  const ready = /Advertise addr: '(.*)'\s+RPC addr: '(.*)'[\s\S]*Log data will/;
  const started = await serve(process.execPath, [...process.execArgv, bin, "agent", ...own, ...flags], ready);
  const [, address, rpc] = started.found;
  /** @param {string} command @param {string[]} args */
  const run = async (command, ...args) =>
    (await exec(process.execPath, [bin, command, `-rpc-addr=${rpc}`, ...args])).stdout.trim();
  return { name, process: started.process, address, run };
}

/** CPU seconds of the servers, and of the commands that have ended. */
function cpuSeconds() {
  /** @param {number | undefined} pid @param {number} field */
  const times = (pid, field) => {
    const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1]?.split(" ") ?? [];
    return tick * (Number(fields[field]) + Number(fields[field + 1]));
  };
  return servers.reduce((sum, { pid }) => sum + times(pid, 11), times(process.pid, 13));
}

/** Runs a download on all receivers at once. @param {Agent[]} receivers @param {(agent: Agent) => Promise<string>} download */
async function timed(receivers, download) {
  const [began, cpu] = [performance.now(), cpuSeconds()];
  const results = await Promise.all(receivers.map(download));
  const seconds = (performance.now() - began) / 1000;
  return { results, seconds, cpuPerGb: (1e9 * (cpuSeconds() - cpu)) / (size * receivers.length) };
}

/** @param {number[]} numbers */
const median = (numbers) => numbers.toSorted((a, b) => a - b)[numbers.length >> 1] ?? Number.NaN;
/** @param {Agent} agent */
const copyOf = ({ name }) => join(folder, `${name}.copy`);

try {
  await writeRandom(source, Number(values.megabytes));
  await exec("sync", [source]);
  const digest = await digestOf(source);
  const http = await serve("python3", ["-u", "-m", "http.server", "0", "-b", host, "-d", folder], /port (\d+) /);
  const flags = values.insecure ? ["-insecure"] : [`-encrypt=${randomBytes(32).toString("base64")}`];
  const publisher = await startAgent("publisher", flags);
  const names = Array.from({ length: Math.max(...counts) }, (_, i) => `receiver-${i}`);
  const agents = await Promise.all(names.map((name) => startAgent(name, [...flags, `-join=${publisher.address}`])));
  await publisher.run("publish", "-version=1", source);

  const script = `curl -sSf --noproxy '*' -o "$0" http://${host}:${http.found[1]}/image && sha256sum "$0"`;
  /** Each way resolves to the path of its copy, or to its digest. @type {Record<string, (agent: Agent) => Promise<string>>} */
  const ways = {
    HTTP: async (agent) => (await exec("sh", ["-c", script, copyOf(agent)])).stdout.slice(0, digest.length),
    "hearsay fetch": (agent) => agent.run("fetch", "image"),
  };
  if (values.copy)
    ways["hearsay fetch -o"] = (agent) => agent.run("fetch", `-o=${copyOf(agent)}`, "image").then(() => copyOf(agent));

  /** @type {{ receivers: number, way: string, seconds: number, cpuPerGb: number }[]} */
  const runs = [];
  console.log(`| receivers of ${values.megabytes} MB | way | median, s | ratio | CPU s a GB | each run, s |`);
  console.log("| ---: | --- | ---: | ---: | ---: | --- |");
  for (const count of counts) {
    const receivers = agents.slice(0, count);
    for (let run = 0; run < Number(values.runs); run++) {
      for (const [way, download] of Object.entries(ways)) {
        const { results, ...figures } = await timed(receivers, download);
        runs.push({ receivers: count, way, ...figures });
        const last = String(results.at(-1));
        if ((way === "HTTP" ? last : await digestOf(last)) !== digest) throw new Error(`${way}: the copy is wrong`);
        for (const agent of receivers) rmSync(copyOf(agent), { force: true });
        if (way !== "HTTP") await Promise.all(receivers.map((agent) => agent.run("files", "-remove=image")));
      }
    }
    /** @param {string} way @param {"seconds" | "cpuPerGb"} figure */
    const all = (way, figure) => runs.filter((r) => r.receivers === count && r.way === way).map((r) => r[figure]);
    for (const way of Object.keys(ways)) {
      const seconds = median(all(way, "seconds"));
      const figures = [seconds, seconds / median(all("HTTP", "seconds")), median(all(way, "cpuPerGb"))];
      const each = all(way, "seconds").map((one) => one.toFixed(2));
      console.log(`| ${count} | ${way} | ${figures.map((one) => one.toFixed(2)).join(" | ")} | ${each.join(", ")} |`);
    }
  }

  const receiver = /** @type {Agent} */ (agents[0]);
  await receiver.run("fetch", "image");
  const file = openSync(source, "r+");
  for (let at = 0; at < size; at += strideBytes) writeSync(file, randomBytes(16), 0, 16, at);
  closeSync(file);
  await publisher.run("publish", "-version=2", source);
  const before = await writtenBy(publisher);
  const { results, seconds } = await timed([receiver], (agent) => agent.run("fetch", "-version=2", "image"));
  const movedShare = ((await writtenBy(publisher)) - before) / size;
  if ((await digestOf(String(results[0]))) !== (await digestOf(source))) throw new Error("the second version is wrong");
  console.log("\n| second version | share of its bytes that is sent | s |\n| --- | ---: | ---: |");
  console.log(`| 1 % of the chunks differ | ${(100 * movedShare).toFixed(1)} % | ${seconds.toFixed(2)} |`);
} finally {
  const running = servers.filter((child) => child.exitCode === null);
  await Promise.all(running.map((child) => child.kill() && once(child, "exit")));
  rmSync(folder, { recursive: true, force: true });
}
