// @ts-check
/**
 * HTTP requests a second through express-rate-limit on three server processes: with `hearsay/rate-limit`, and with `rate-limit-redis` on
 * a Redis of this run. With `--memory`: the heap of three members under 100,000 new clients a minute, for ten minutes of virtual time.
 * With `--leave`: the leave of a member with 500,000 keys, beside two other processes. Needs `npm run build`.
 *
 *   node bench/rate-limit.mjs [--runs 20] [--ms 300] [--encrypt] [--redis /path/redis-server]
 *   node --expose-gc bench/rate-limit.mjs --memory
 *   node bench/rate-limit.mjs --leave
 */
import { fork, spawn } from "node:child_process";
import { once } from "node:events";
import { Agent, get } from "node:http";
import { createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { createNode } from "hearsay";
import { expressStore } from "hearsay/rate-limit";
import { load, medianRun } from "./compare.mjs";

const { values } = parseArgs({
  options: {
    runs: { type: "string", default: "20" },
    ms: { type: "string", default: "300" },
    encrypt: { type: "boolean", default: false },
    redis: { type: "string", default: "redis-server" },
    memory: { type: "boolean", default: false },
    leave: { type: "boolean", default: false },
    heir: { type: "string" },
    serve: { type: "string" },
  },
});
const keys = values.encrypt ? [Buffer.alloc(32, 1)] : [];
const tags = { role: "web" };
const portOf = (/** @type {import("node:net").Server} */ server) =>
  /** @type {import("node:net").AddressInfo} */ (server.address()).port;
const metric = (/** @type {import("hearsay").HearsayNode} */ node, /** @type {string} */ name) =>
  node.metrics().find((one) => one.name === `hearsay_rate_limit_${name}`)?.samples[0]?.value ?? 0;

async function serve(/** @type {{ name: string, seed: string, redisPort: number }} */ { name, seed, redisPort }) {
  const { default: express } = await import("express");
  const { rateLimit } = await import("express-rate-limit");
  const { RedisStore } = await import("rate-limit-redis");
  const { createClient } = await import("redis");
  const redis = await createClient({ socket: { host: "127.0.0.1", port: redisPort } }).connect();
  redis.on("error", () => process.exit(1));
  const node = await createNode({ name, bind: "127.0.0.1:0", seeds: [seed], tags, keys });
  const stores = {
    redis: new RedisStore({ sendCommand: (...args) => redis.sendCommand(args) }),
    hearsay: expressStore(node, { tags }),
  };
  const ports = Object.values(stores).map(async (store) => {
    const limit = rateLimit({ windowMs: 60_000, limit: 100, store, keyGenerator: (request) => request.url });
    const server = express()
      .use(limit, (_, response) => response.end("ok"))
      .listen(0, "127.0.0.1");
    server.keepAliveTimeout = 60_000;
    await once(server, "listening");
    return portOf(server);
  });
  const ready = await Promise.all(ports);
  process.on("message", () => process.send?.(metric(node, "fallbacks_total"))).on("disconnect", () => process.exit());
  while (node.alive(tags).length < 2) await sleep(20);
  process.send?.(ready);
}

async function speed() {
  const probe = createServer().listen(0, "127.0.0.1");
  await once(probe, "listening");
  const redisPort = portOf(probe);
  await once(probe.close(), "close");
  const redis = spawn(values.redis, ["--port", `${redisPort}`, "--bind", "127.0.0.1", "--save", ""]);
  process.on("exit", () => redis.kill());
  await new Promise((resolve, reject) => {
    redis.on("exit", () => reject(new Error("Redis has ended")));
    redis.stdout.on("data", (text) => /Ready to accept/.test(text) && resolve(undefined));
  });
  const seed = await createNode({ name: "seed", bind: "127.0.0.1:0", keys });
  const servers = ["a", "b", "c"].map((name) =>
    fork(fileURLToPath(import.meta.url), [
      ...process.argv.slice(2),
      "--serve",
      JSON.stringify({ name, seed: `127.0.0.1:${seed.port}`, redisPort }),
    ]),
  );
  const answers = () => Promise.all(servers.map(async (server) => (await once(server, "message"))[0]));
  const ports = await answers();
  const agent = new Agent({ keepAlive: true });
  /** @type {(store: number, client: unknown, i: number) => Promise<number | undefined>} */
  const ask = (store, client, i) =>
    new Promise((resolve, reject) => {
      get({ host: "127.0.0.1", port: ports[i % 3][store], path: `/${client}`, agent }, (response) =>
        response.resume().on("end", () => resolve(response.statusCode)),
      ).on("error", reject);
    });
  let count = 0;
  const rateOf = async (/** @type {number} */ store) =>
    (await load(() => ask(store, ++count % 10_000, count), 64, Number(values.ms))).rate;
  const runs = [];
  // Short runs in alternating order give both stores the same machine. The first 30 s warm up the compiler.
  for (let i = -Math.ceil(15_000 / Number(values.ms)); i < Number(values.runs); i++) {
    const run =
      i % 2
        ? { redis: await rateOf(0), hearsay: await rateOf(1) }
        : { hearsay: await rateOf(1), redis: await rateOf(0) };
    if (i >= 0) runs.push(run);
  }
  const statuses = await Promise.all(Array.from({ length: 600 }, (_, i) => ask(1, "one", i)));
  for (const server of servers) server.send("fallbacks");
  const { own, other, ratio } = medianRun(runs.map((run) => [run.hearsay, run.redis]));
  const passed = statuses.filter((status) => status === 200).length;
  const fallbacks = (await answers()).reduce((sum, one) => sum + one);
  console.log("| | `rate-limit-redis` | Hearsay | ratio |\n| --- | ---: | ---: | ---: |");
  console.log(`| HTTP requests a second | ${other} | ${own} | ${ratio} |`);
  console.log(`| requests that pass a limit of 100, of 600 at once | | ${passed} | |`);
  console.log(`| hits counted locally because the owner did not answer | | ${fallbacks} | |`);
  process.exit();
}

async function memory() {
  if (!globalThis.gc) throw new Error("--memory needs node --expose-gc");
  const { createTestPool } = await import("hearsay/testing");
  const pool = await createTestPool({ nodes: 3 });
  const stores = pool.nodes.map((node) => expressStore(node));
  const sum = (/** @type {string} */ name) => pool.nodes.reduce((total, node) => total + metric(node, name), 0);
  console.log("| minute | hits so far | keys held | heap, MB |\n| ---: | ---: | ---: | ---: |");
  for (let minute = 1; minute <= 10; minute++) {
    for (let step = 0; step < 100; step++) {
      for (let i = 0; i < 1000; i++) void stores[i % 3]?.increment(`10.${minute}.${step}.${i}`);
      await pool.advance(600);
    }
    globalThis.gc();
    const heapMb = Math.round(process.memoryUsage().heapUsed / 2 ** 20);
    if ([1, 2, 5, 10].includes(minute))
      console.log(`| ${minute} | ${sum("hits_total")} | ${sum("keys")} | ${heapMb} |`);
  }
}

/** A member that creates its store at a message, so that the leaving member has all keys until then. */
async function heir(/** @type {string} */ seed) {
  const node = await createNode({ name: `heir-${process.pid}`, bind: "127.0.0.1:0", seeds: [seed] });
  process.on("disconnect", () => process.exit());
  process.on("message", () => process.send?.(expressStore(node).prefix));
}

async function leave() {
  const node = await createNode({ name: "leaver", bind: "127.0.0.1:0" });
  const store = expressStore(node);
  store.init({ windowMs: 3_600_000 });
  for (let i = 0; i < 500_000; i++) await store.increment(`10.${i >> 16}.${(i >> 8) & 255}.${i & 255}`);
  const heirs = [1, 2].map(() => fork(fileURLToPath(import.meta.url), ["--heir", `127.0.0.1:${node.port}`]));
  await sleep(4000);
  await Promise.all(heirs.map((child) => child.send("store") && once(child, "message")));
  const began = performance.now();
  await node.leave();
  const [ms, leftBehind] = [Math.round(performance.now() - began), metric(node, "keys_left_behind_total")];
  console.log("| leave, ms | keys moved | keys left behind |\n| ---: | ---: | ---: |");
  console.log(`| ${ms} | ${500_000 - leftBehind} | ${leftBehind} |`);
  process.exit();
}

if (values.serve) await serve(JSON.parse(values.serve));
else if (values.heir) await heir(values.heir);
else if (values.leave) await leave();
else await (values.memory ? memory() : speed());
