// @ts-check
/**
 * Open-loop overload: one process offers another a multiple of its capacity, as requests, `node:http` requests, channel messages or
 * Socket.IO broadcasts. Each item blocks the receiver for 5 ms, and a request has a time limit of 1 s. Needs `npm run build`.
 *
 *   node bench/overload.mjs [--seconds 20] [--times 1,2,10] [--ways requests,http,channel,socket.io] [--isolate]
 *
 * Further ways: `ring` for `ring.request`, and `async` for a handler that blocks after an `await`. Warnings go to stderr.
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { Agent, createServer, get } from "node:http";
import { monitorEventLoopDelay } from "node:perf_hooks";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { Server } from "socket.io";
import { io as connect } from "socket.io-client";
import { median } from "./compare.mjs";

const { values } = parseArgs({
  options: {
    seconds: { type: "string", default: "20" },
    times: { type: "string", default: "1,2,10" },
    ways: { type: "string", default: "requests,http,channel,socket.io" },
    isolate: { type: "boolean", default: false },
    role: { type: "string" },
    seed: { type: "string" },
  },
});
const WORK_MS = 5;
const LIMIT_MS = 1000;
/** The requests that show the recovery: their number, and their begin after the end of the load in ms. */
const PROBES = 20;
const RECOVERY_MS = 2000;
const host = "127.0.0.1";
const loadMs = Number(values.seconds) * 1000;
const value = "x".repeat(100);
/** A clock that all processes share: ms. */
const clock = () => Number(process.hrtime.bigint()) / 1e6;
const start = (/** @type {string[]} */ ...flags) =>
  fork(fileURLToPath(import.meta.url), [...process.argv.slice(2), ...flags]);

const cell = new Int32Array(new SharedArrayBuffer(4));
let owedMs = 0;

/** Blocks for `WORK_MS` on average, without CPU time, so that the capacity is the same on each machine. */
function block() {
  owedMs += WORK_MS;
  const began = clock();
  if (owedMs > 0) Atomics.wait(cell, 0, 0, owedMs);
  owedMs -= clock() - began;
}

/** A node with an HTTP server, which records its turns, faults and memory.
 *  @param {string} name
 *  @param {import("node:http").RequestListener} [onRequest] */
async function member(name, onRequest) {
  const [{ createNode }, { createAdapter }] = [await import("hearsay"), await import("hearsay/socket.io")];
  /** @type {Set<string>} */
  const warnings = new Set();
  const warn = (/** @type {unknown} */ _, text = "") => void warnings.add(`${name}: ${text}`);
  const logger = { trace() {}, debug() {}, info() {}, warn, error: warn };
  const { seed, isolate } = values;
  const node = await createNode({
    name,
    bind: `${host}:0`,
    seeds: seed ? [seed] : [],
    keys: [Buffer.alloc(32, 1)],
    tags: { name },
    isolate,
    logger,
  });
  const server = createServer(onRequest);
  const io = values.ways === "socket.io" ? new Server(server, { adapter: createAdapter(node) }) : undefined;
  io?.of("/").adapter.on("error", (error) => warn(error, error.code));
  let failed = 0;
  node.on("member-failed", () => failed++);
  const turns = monitorEventLoopDelay({ resolution: 1 });
  const report = () => ({
    failed,
    warnings: [...warnings, ...node.health().reasons.map(({ message }) => `${name}: ${message}`)],
    p99Ms: turns.percentile(99) / 1e6,
    longestMs: turns.max / 1e6,
    megabytes: process.resourceUsage().maxRSS / 1024,
  });
  return { node, server, io, turns, report };
}

/** @param {string} way */
async function receive(way) {
  let endsAt = 0;
  let delivered = 0;
  const deliver = () => {
    block();
    if (clock() <= endsAt) delivered++;
  };
  const { node, server, io, turns, report } = await member("receiver", (_, response) => {
    block();
    response.end();
  });
  node.handle("work", way === "async" ? () => Promise.resolve().then(block) : block);
  io?.on("connection", (socket) => socket.onAnyOutgoing(deliver));
  await once(server.listen(0, host), "listening");
  await node.ready();
  const messages = way === "channel" ? node.channel("work").subscribe() : undefined;
  await messages?.ready;
  process.on("message", (message) => {
    if (message === "report") return void process.send?.({ ...report(), delivered });
    endsAt = Number(message);
    turns.enable();
    setTimeout(() => setImmediate(() => turns.disable()), loadMs);
  });
  process.send?.(server.address());
  for await (const _ of messages ?? []) deliver();
}

/** Makes calls at a fixed rate, whatever their outcome. Returns their number.
 *  @param {() => unknown} call
 *  @param {number} perMs */
async function offer(call, perMs) {
  let sent = 0;
  for (const began = clock(); clock() < began + loadMs; await sleep(5))
    for (const due = (clock() - began) * perMs; sent < due; sent++) call();
  return sent;
}

/** Says whether requests at a tenth of the capacity succeed, and their median time. @param {() => Promise<unknown>} request */
async function probe(request) {
  const one = async (/** @type {unknown} */ _, /** @type {number} */ i) => {
    await sleep(i * 10 * WORK_MS);
    const began = clock();
    await request();
    return clock() - began;
  };
  const results = await Promise.allSettled(Array.from({ length: PROBES }, one));
  const times = results.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []));
  return `${times.length} of ${PROBES}${times.length > 0 ? `, ${Math.round(median(times))} ms` : ""}`;
}

/** Measures one row, and sends its cells to the parent process. @param {string} way */
async function send(way) {
  const { node, io, turns, report } = await member("sender");
  const receiver = start("--role", "receiver", "--seed", `${host}:${node.port}`);
  receiver.on("exit", () => process.exit(1));
  process.on("exit", () => receiver.kill("SIGKILL"));
  const [{ port }] = await once(receiver, "message");
  const agent = new Agent({ keepAlive: true });
  const http = () =>
    new Promise((resolve, reject) => {
      const options = { host, port, agent, signal: AbortSignal.timeout(LIMIT_MS) };
      get(options, (response) => response.resume().on("end", resolve)).on("error", reject);
    });
  const request = () => node.request("receiver", "work", value, { timeoutMs: LIMIT_MS });
  const call = {
    requests: request,
    async: request,
    ring: () => node.ring({ name: "receiver" }).request("key", "work", value, { timeoutMs: LIMIT_MS }),
    http,
    channel: () => node.channel("work").publish(value),
    "socket.io": async () => io?.emit("work", value),
  }[way];
  if (!call) throw new Error(`there is no way "${way}"`);
  if (io) {
    const client = connect(`http://${host}:${port}`, { transports: ["websocket"] });
    await new Promise((resolve) => client.once("connect", () => resolve(undefined)));
  }
  await sleep(1000);

  const endsAt = clock() + loadMs;
  let [answered, refused] = [0, 0];
  const counted = (began = clock()) =>
    call().then(
      () => (answered += Number(clock() <= Math.min(endsAt, began + LIMIT_MS))),
      ({ code }) => (refused += Number(code === "OVERLOADED")),
    );
  receiver.send(endsAt);
  turns.enable();
  const sent = await offer(counted, Number(values.times) / WORK_MS);
  turns.disable();
  await sleep(RECOVERY_MS);
  const recovery = await probe(way === "http" ? http : request);

  receiver.send("report");
  const [other] = await Promise.race([once(receiver, "message"), sleep(30_000, [])]);
  const own = report();
  const warnings = [...own.warnings, ...(other?.warnings ?? [])];
  for (const warning of warnings) console.error(warning);
  // A receiver that is still blocked reports no figures.
  const whole = (/** @type {number} */ figure) => (Number.isNaN(figure) ? "blocked" : Math.round(figure));
  const served = io || way === "channel" ? other?.delivered : answered;
  const row = {
    way: way === "http" ? "`node:http`" : way,
    load: `${values.times} ×`,
    "served, % of capacity": whole((100 * served * WORK_MS) / loadMs),
    "refused, % of load": whole((100 * refused) / sent),
    "turns, p99, ms": whole(Math.max(own.p99Ms, other?.p99Ms)),
    "longest, ms": whole(Math.max(own.longestMs, other?.longestMs)),
    "failed members": own.failed + (other?.failed ?? 0),
    "warnings (about ports)": `${warnings.length} (${warnings.filter((text) => /\bports?\b/.test(text)).length})`,
    "peak MB": whole(Math.max(own.megabytes, other?.megabytes)),
    "answered 2 s later": recovery,
  };
  process.send?.(row, () => process.exit());
}

/** Returns the cells of one row by their column titles.
 *  @param {string} way
 *  @param {string} times
 *  @returns {Promise<Record<string, string | number>>} */
async function measure(way, times) {
  const sender = start("--role", "sender", "--ways", way, "--times", times);
  sender.on("exit", (code) => code === 0 || process.exit(1));
  const [[row]] = await Promise.all([once(sender, "message"), once(sender, "exit")]);
  return row;
}

async function printWays() {
  const rows = [];
  for (const way of values.ways.split(","))
    for (const times of values.times.split(",")) rows.push(await measure(way, times));
  const heads = Object.keys(rows[0] ?? {});
  console.log(`| ${heads.join(" | ")} |\n| --- |${" ---: |".repeat(heads.length - 1)}`);
  for (const row of rows) console.log(`| ${Object.values(row).join(" | ")} |`);
}

if (values.role) {
  process.on("disconnect", () => process.exit());
  await (values.role === "sender" ? send : receive)(values.ways);
} else await printWays();
