// @ts-check
/**
 * HTTP requests a second through express-rate-limit on three server processes: with `hearsay/rate-limit`, and with `rate-limit-redis` on
 * a Redis of this run. Needs `redis-server` and `npm run build`.
 *
 *   node bench/rate-limit.mjs [--runs 20] [--ms 300] [--insecure]
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { Agent, get } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { createNode } from "hearsay";
import { expressStore } from "hearsay/rate-limit";
import { load, medianRun } from "./compare.mjs";
import { redisClient, startRedis } from "./redis.mjs";

const { values } = parseArgs({
  options: {
    runs: { type: "string", default: "20" },
    ms: { type: "string", default: "300" },
    insecure: { type: "boolean", default: false },
    serve: { type: "string" },
  },
});
const { insecure } = values;
const keys = insecure ? [] : [Buffer.alloc(32, 1)];
const tags = { role: "web" };
const portOf = (/** @type {import("node:net").Server} */ server) =>
  /** @type {import("node:net").AddressInfo} */ (server.address()).port;
const metric = (/** @type {import("hearsay").HearsayNode} */ node, /** @type {string} */ name) =>
  node.metrics().find((one) => one.name === `hearsay_rate_limit_${name}`)?.samples[0]?.value ?? 0;

async function serve(/** @type {{ name: string, seed: string, redisUrl: string }} */ { name, seed, redisUrl }) {
  const { default: express } = await import("express");
  const { rateLimit } = await import("express-rate-limit");
  const { RedisStore } = await import("rate-limit-redis");
  const redis = await redisClient(redisUrl);
  const node = await createNode({ name, bind: "127.0.0.1:0", seeds: [seed], tags, keys, insecure });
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
  const redisUrl = await startRedis();
  const seed = await createNode({ name: "seed", bind: "127.0.0.1:0", keys, insecure });
  const servers = ["a", "b", "c"].map((name) =>
    fork(fileURLToPath(import.meta.url), [
      ...process.argv.slice(2),
      "--serve",
      JSON.stringify({ name, seed: `127.0.0.1:${seed.port}`, redisUrl }),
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

await (values.serve ? serve(JSON.parse(values.serve)) : speed());
