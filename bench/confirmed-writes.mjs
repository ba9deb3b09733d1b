// @ts-check
/**
 * Writes with `wait` and reads of shared keys among five processes, beside requests to one and to all of them, and beside one Redis. Each value has
 * about 100 bytes. The runs alternate. Needs `npm run build`, and `redis-server` on the PATH.
 *
 *   node bench/confirmed-writes.mjs [--runs 5] [--ms 700] [--members 5] [--isolate] [--insecure]
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { load, medianRun } from "./compare.mjs";
import { redisClient, startRedis } from "./redis.mjs";

const { values } = parseArgs({
  options: {
    runs: { type: "string", default: "5" },
    ms: { type: "string", default: "700" },
    members: { type: "string", default: "5" },
    isolate: { type: "boolean", default: false },
    insecure: { type: "boolean", default: false },
    seed: { type: "string" },
  },
});
const { createNode } = await import("hearsay");
const { isolate, insecure, seed } = values;
const options = { bind: "127.0.0.1:0", isolate, keys: insecure ? [] : [Buffer.alloc(32, 1)], insecure };
const value = { user: 4711, action: "read", tags: ["a", "b"], text: "x".repeat(40) };
const keyCount = 1000;
const keyOf = (/** @type {number} */ i) => `session/${i % keyCount}`;

if (seed) {
  const node = await createNode({ ...options, name: `member-${process.pid}`, seeds: [seed] });
  node.handle("echo", (body) => body);
  process.send?.("started");
  process.on("disconnect", () => process.exit());
} else {
  const redis = await redisClient(await startRedis());
  const node = await createNode({ ...options, name: "writer" });
  const flags = [...process.argv.slice(2), "--seed", `127.0.0.1:${node.port}`];
  const others = Array.from({ length: Number(values.members) - 1 }, () => fork(fileURLToPath(import.meta.url), flags));
  await Promise.all(others.map((child) => once(child, "message")));
  while (node.alive().length < others.length) await sleep(50);
  const callee = `member-${others[0]?.pid}`;

  /** @satisfies {Record<string, (i: number) => Promise<unknown>>} */
  const calls = {
    request: () => node.request(callee, "echo", value),
    requests: () => Promise.all(others.map(({ pid }) => node.request(`member-${pid}`, "echo", value))),
    write: (i) => node.shared.set(keyOf(i), value, { wait: true }),
    redisWrite: (i) => redis.set(keyOf(i), JSON.stringify(value)),
    read: async (i) => node.shared.get(keyOf(i)),
    redisRead: async (i) => JSON.parse(String(await redis.get(keyOf(i)))),
  };
  for (let i = 0; i < keyCount; i++) await Promise.all([calls.write(i), calls.redisWrite(i)]);
  const ms = Number(values.ms);
  /** @type {Record<string, { us: number, rate: number }>[]} */
  const runs = [];
  // The first run warms up.
  for (let i = 0; i <= Number(values.runs); i++) {
    /** @type {(typeof runs)[number]} */
    const run = {};
    for (const [name, call] of Object.entries(calls)) {
      run[name] = { us: (await load(call, 1, ms)).us, rate: (await load(call, 64, ms)).rate };
      // The gossip of these writes would slow the next measurement.
      await sleep(ms);
    }
    runs.push(run);
  }
  runs.shift();

  /** @param {string} title @param {"us" | "rate"} field @param {keyof typeof calls} ours @param {keyof typeof calls} theirs */
  const row = (title, field, ours, theirs) => {
    const { own, other, ratio } = medianRun(
      runs.map((run) => [Number(run[ours]?.[field]), Number(run[theirs]?.[field])]),
    );
    console.log(`| ${title} | ${other} | ${own} | ${ratio} |`);
  };
  console.log("| | Redis | Hearsay | ratio |\n| --- | ---: | ---: | ---: |");
  row("write: median latency, µs", "us", "write", "redisWrite");
  row("writes a second, 64 callers", "rate", "write", "redisWrite");
  row("read: median latency, µs", "us", "read", "redisRead");
  row("reads a second, 64 callers", "rate", "read", "redisRead");
  console.log("\n| | requests | write with `wait` | ratio |\n| --- | ---: | ---: | ---: |");
  row("beside one request: median latency, µs", "us", "write", "request");
  row("beside a request to each member: median latency, µs", "us", "write", "requests");
  for (const child of others) child.disconnect();
  await node.close();
  process.exit();
}
