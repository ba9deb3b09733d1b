// @ts-check
/**
 * `hearsay/cache` in three processes, beside `@keyv/redis` on a Redis of this run: both through Keyv, with values of 1 kB and nine reads
 * to one write. Then the entries that survive a rolling deploy, and the memory of a full cache. Needs `redis-server` and `npm run build`.
 *
 *   node bench/cache.mjs [--entries 50000] [--runs 15] [--ms 400] [--insecure] [--only speed|deploy|memory]
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import KeyvRedis from "@keyv/redis";
import { createNode } from "hearsay";
import { createCache, keyvStore } from "hearsay/cache";
import { Keyv } from "keyv";
import { load, median, medianRun } from "./compare.mjs";
import { startRedis } from "./redis.mjs";

const { values } = parseArgs({
  options: {
    entries: { type: "string", default: "50000" },
    runs: { type: "string", default: "15" },
    ms: { type: "string", default: "400" },
    only: { type: "string" },
    insecure: { type: "boolean", default: false },
    serve: { type: "string" },
  },
});
const { insecure } = values;
const keys = insecure ? [] : [Buffer.alloc(32, 1)];
const entries = Number(values.entries);

/** @typedef {{ name: string, seeds: string[], maxBytes: number, redisUrl: string }} Settings */
/** @typedef {{ store: "hearsay" | "redis", callers: number, count: number, bytes: number }} Work */

/** Calls `call` for `count` keys, 64 at a time. @param {number} count @param {(key: string) => Promise<unknown>} call */
async function forKeys(count, call) {
  let next = 0;
  const caller = async () => {
    while (next < count) await call(`user:${next++}`);
  };
  await Promise.all(Array.from({ length: 64 }, caller));
}

async function serve(/** @type {Settings} */ { name, seeds, maxBytes, redisUrl }) {
  const node = await createNode({ name, bind: "127.0.0.1:0", seeds, keys, insecure });
  const stores = {
    hearsay: new Keyv({ store: keyvStore(createCache(node, { name: "bench", maxBytes })), throwOnErrors: true }),
    redis: new Keyv({ store: new KeyvRedis(redisUrl), throwOnErrors: true }),
  };
  /** @type {Record<string, (work: Work) => unknown>} */
  const commands = {
    fill: ({ store, count, bytes }) => forKeys(count, (key) => stores[store].set(key, "x".repeat(bytes))),
    async count({ store, count }) {
      let hits = 0;
      await forKeys(count, async (key) => (await stores[store].get(key)) && hits++);
      return hits;
    },
    async load({ store, callers, count, bytes }) {
      const value = "x".repeat(bytes);
      let misses = 0;
      const call = async () => {
        const key = `user:${Math.floor(Math.random() * count)}`;
        if (Math.random() < 0.1) await stores[store].set(key, value, 3_600_000);
        else if (!(await stores[store].get(key))) misses++;
      };
      return { ...(await load(call, callers, Number(values.ms))), misses };
    },
    leave: () => node.leave(),
    async memory() {
      // Buffers are freed after the collection that finds them.
      for (let i = 0; i < 2; i++) await sleep(100, globalThis.gc?.());
      const { heapUsed, external, rss } = process.memoryUsage();
      return { live: heapUsed + external, rss };
    },
  };
  process.on("disconnect", () => process.exit());
  process.on("message", async (/** @type {[string, Work]} */ [command, work]) =>
    process.send?.((await commands[command]?.(work)) ?? null),
  );
  await node.ready();
  process.send?.(`127.0.0.1:${node.port}`);
}

async function start(/** @type {Settings} */ settings) {
  const args = [...process.argv.slice(2), "--serve", JSON.stringify(settings)];
  const child = fork(fileURLToPath(import.meta.url), args, { execArgv: [...process.execArgv, "--expose-gc"] });
  child.on("exit", (code) => code === 0 || process.exit(1));
  const [address] = await once(child, "message");
  return {
    address,
    async ask(/** @type {string} */ command, /** @type {Partial<Work>} */ work = {}) {
      child.send([command, { store: "hearsay", count: entries, bytes: 1000, ...work }]);
      return (await once(child, "message"))[0];
    },
    async stop() {
      child.disconnect();
      await once(child, "exit");
    },
  };
}

async function startPool(/** @type {number} */ maxBytes, /** @type {string} */ redisUrl) {
  const first = await start({ name: "a", seeds: [], maxBytes, redisUrl });
  const others = await Promise.all(
    ["b", "c"].map((name) => start({ name, seeds: [first.address], maxBytes, redisUrl })),
  );
  await sleep(1000);
  return { first, servers: [first, ...others] };
}

async function speed(/** @type {string} */ redisUrl) {
  const { first, servers } = await startPool(2000 * entries, redisUrl);
  const stores = /** @type {const} */ (["hearsay", "redis"]);
  let misses = 0;
  for (const store of stores) await first.ask("fill", { store });
  for (const callers of [64, 8, 1]) {
    const runs = [];
    // Short runs in alternating order give both stores the same machine. The first ones warm up the compiler.
    for (let i = -Number(values.runs); i < Number(values.runs); i++) {
      const run = { hearsay: { rate: 0, us: 0 }, redis: { rate: 0, us: 0 } };
      for (const store of i % 2 ? stores : stores.toReversed()) {
        const results = await Promise.all(servers.map((server) => server.ask("load", { store, callers })));
        run[store] = {
          rate: results.reduce((sum, one) => sum + one.rate, 0),
          us: median(results.map((one) => one.us)),
        };
        for (const result of results) misses += result.misses;
      }
      if (i >= 0) runs.push(run);
    }
    for (const figure of /** @type {const} */ (["rate", "us"])) {
      const { own, other, ratio } = medianRun(runs.map((run) => [run.hearsay[figure], run.redis[figure]]));
      const title = figure === "rate" ? "calls a second" : "median latency, µs";
      console.log(`| ${title}, ${callers} at a time in each process | ${other} | ${own} | ${ratio} |`);
    }
  }
  console.log(`| misses in these runs | | ${misses} | |`);
  await Promise.all(servers.map((server) => server.stop()));
}

async function deploy(/** @type {string} */ redisUrl) {
  const maxBytes = 2000 * entries;
  const { first, servers } = await startPool(maxBytes, redisUrl);
  await first.ask("fill");
  let longestMs = 0;
  for (const [i, server] of servers.entries()) {
    const began = performance.now();
    await server.ask("leave");
    longestMs = Math.max(longestMs, performance.now() - began);
    await server.stop();
    const seeds = servers.filter((one) => one !== server).map((one) => one.address);
    servers[i] = await start({ name: `new-${i}`, seeds, maxBytes, redisUrl });
  }
  // Reads can miss while entries move to the last new server, so only a second pass counts the entries.
  console.log(`| hits directly after a rolling deploy, of ${entries} | | ${await servers[0]?.ask("count")} | |`);
  console.log(`| entries after that deploy | | ${await servers[0]?.ask("count")} | |`);
  console.log(`| longest leave, ms | | ${Math.round(longestMs)} | |`);
  await Promise.all(servers.map((server) => server.stop()));
}

async function memory(/** @type {string} */ redisUrl) {
  for (const bytes of [1000, 100]) {
    const maxBytes = bytes * entries;
    const server = await start({ name: "a", seeds: [], maxBytes, redisUrl });
    const before = await server.ask("memory");
    await server.ask("fill", { count: 10 * entries, bytes });
    const after = await server.ask("memory");
    const growth = (/** @type {string} */ kind) => ((after[kind] - before[kind]) / maxBytes).toFixed(2);
    console.log(
      `| heap and buffers ÷ \`maxBytes\` of ${maxBytes / 1e6} MB, values of ${bytes} bytes | | ${growth("live")} | |`,
    );
    if (bytes === 1000) console.log(`| growth of the resident set ÷ \`maxBytes\` | | ${growth("rss")} | |`);
    await server.stop();
  }
}

if (values.serve) await serve(JSON.parse(values.serve));
else {
  const redisUrl = await startRedis();
  console.log("| | `@keyv/redis` | Hearsay | ratio |\n| --- | ---: | ---: | ---: |");
  for (const part of [speed, deploy, memory]) if ((values.only ?? part.name) === part.name) await part(redisUrl);
  process.exit();
}
