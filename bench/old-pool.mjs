#!/usr/bin/env node
// @ts-check
/**
 * Measures what the history of counters costs, with three processes on loopback sockets: the time and memory for a new member to become
 * ready with exact counts, and the traffic while all members add, in a young pool and in an old one.
 *
 *   node bench/old-pool.mjs [--processes 21900] [--counters 20] [--seconds 20] [--tenfold] [--million] [--isolate]
 *
 * `--tenfold` adds a row with ten times the history, `--million` a row with 1,000,000 former processes and one counter.
 * The traffic is UDP and TCP of all protocols. Prints Markdown.
 */
import { fork } from "node:child_process";
import { createHash } from "node:crypto";
import { subscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import { closeSync, mkdtempSync, openSync, rmSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { crc32 } from "node:zlib";
import { createNode } from "hearsay";

const { values: flags } = parseArgs({
  options: {
    processes: { type: "string", default: "21900" },
    counters: { type: "string", default: "20" },
    seconds: { type: "string", default: "20" },
    tenfold: { type: "boolean", default: false },
    million: { type: "boolean", default: false },
    isolate: { type: "boolean", default: false },
    member: { type: "string" },
  },
});

if (flags.member) await member(JSON.parse(flags.member));
else {
  const [processes, counters] = [Number(flags.processes), Number(flags.counters)];
  console.log(
    "| Former processes | Counters | Ready, ms | CPU time, ms | More heap, MB | Traffic of a member that adds, bytes/s |",
  );
  console.log("| ---: | ---: | ---: | ---: | ---: | ---: |");
  await measure(0, counters);
  await measure(processes, counters);
  if (flags.tenfold) await measure(10 * processes, counters);
  if (flags.million) await measure(1_000_000, 1);
}

/** @param {number} processes @param {number} counters */
async function measure(processes, counters) {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-old-pool-"));
  /** @type {import("node:child_process").ChildProcess[]} */
  const children = [];
  const start = async (/** @type {object} */ options) => {
    const task = JSON.stringify({ counters, options: { name: `member-${children.length}`, ...options } });
    const child = fork(fileURLToPath(import.meta.url), ["--member", task], { execArgv: ["--expose-gc"] });
    children.push(child);
    const report = await reportOf(child);
    if (report.values.some((/** @type {number} */ value) => value !== processes))
      throw new Error(`a ready member counts ${report.values} of ${processes}`);
    return report;
  };
  try {
    const stateFile = join(folder, "state");
    await writeStateFile(stateFile);
    writeHistory(`${stateFile}.history`, processes, counters);
    const { address } = await start({ stateFile, insecure: true });
    const { ms, cpuMs, heap } = await start({ seeds: [address], isolate: flags.isolate });
    await start({ seeds: [address] });
    for (const child of children) child.send(Number(flags.seconds));
    const rates = await Promise.all(children.map(reportOf));
    const row = [processes, counters, ms, cpuMs, heap / 1e6, rates.reduce((a, b) => a + b) / rates.length];
    console.log(`| ${row.map((figure) => Math.round(figure).toLocaleString("en")).join(" | ")} |`);
  } finally {
    await Promise.all(children.map((child) => child.kill("SIGKILL") && once(child, "exit")));
    rmSync(folder, { recursive: true });
  }
}

/** @param {import("node:child_process").ChildProcess} child */
async function reportOf(child) {
  return (await once(child, "message", { signal: AbortSignal.timeout(600_000) }))[0];
}

/** A node loads a history only beside its state file. @param {string} stateFile */
async function writeStateFile(stateFile) {
  const node = await createNode({ name: "member-0", bind: "127.0.0.1:0", stateFile });
  await node.close();
}

/** Each former process has added 1 to each counter. @param {string} path @param {number} processes @param {number} counters */
function writeHistory(path, processes, counters) {
  const tallies = Array.from({ length: counters }, (_, i) => [`orders/${i}`, 1, 0, i + 1]);
  const file = openSync(path, "w");
  for (let i = 0; i < processes; i++) {
    const id = createHash("sha256").update(`${i}`).digest("hex").slice(0, 16);
    const json = JSON.stringify({ id, writer: `web-${id}`, from: 0, to: counters, tallies });
    writeSync(file, `${crc32(json).toString(16).padStart(8, "0")} ${json}\n`);
  }
  closeSync(file);
}

function usedHeap() {
  globalThis.gc?.();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

/** @param {{ counters: number, options: object }} task */
async function member({ counters, options }) {
  process.on("disconnect", () => process.exit());
  const before = { heap: usedHeap(), at: performance.now(), cpu: process.cpuUsage() };
  const node = await createNode({ ...options, bind: "127.0.0.1:0", insecure: true });
  await node.ready();
  const ms = performance.now() - before.at;
  const { user, system } = process.cpuUsage(before.cpu);
  const values = Array.from({ length: counters }, (_, i) => Number(node.counter(`orders/${i}`).value()));
  // Buffers are freed some time after a collection.
  usedHeap();
  await sleep(100);
  const { address, port } = node.local();
  process.send?.({
    address: `${address}:${port}`,
    ms,
    cpuMs: (user + system) / 1000,
    heap: usedHeap() - before.heap,
    values,
  });

  const [seconds] = await once(process, "message");
  setInterval(() => node.counter("orders/0").add(), 100);
  /** @type {import("node:net").Socket[]} */
  const sockets = [];
  for (const channel of ["net.client.socket", "net.server.socket"])
    subscribe(channel, (message) =>
      sockets.push(/** @type {{ socket: import("node:net").Socket }} */ (message).socket),
    );
  const sent = () => node.stats().bytesSent + sockets.reduce((sum, { bytesWritten }) => sum + bytesWritten, 0);
  const bytes = sent();
  await sleep(seconds * 1000);
  process.send?.((sent() - bytes) / seconds);
}
