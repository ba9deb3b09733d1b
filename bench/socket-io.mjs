// @ts-check
/**
 * `hearsay/socket.io` beside `@socket.io/redis-adapter`. Each has three server processes with WebSocket clients, and their runs alternate.
 * A client makes its server broadcast about 100 bytes to all clients. Needs `redis-server` and `npm run build`.
 *
 *   node bench/socket-io.mjs [--runs 5] [--ms 400] [--clients 2] [--isolate] [--insecure]
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { Server } from "socket.io";
import { io as connect } from "socket.io-client";
import { listening, load, medianRun } from "./compare.mjs";
import { redisClient, startRedis } from "./redis.mjs";

const { values } = parseArgs({
  options: {
    runs: { type: "string", default: "5" },
    ms: { type: "string", default: "400" },
    clients: { type: "string", default: "2" },
    isolate: { type: "boolean", default: false },
    insecure: { type: "boolean", default: false },
    serve: { type: "string" },
    peer: { type: "string", default: "" },
  },
});
const { isolate, insecure, serve, peer } = values;
const value = { user: 4711, action: "read", tags: ["a", "b"], text: "x".repeat(40) };
const BURST = 50;

async function runServer() {
  const { server, port } = await listening();
  const io = new Server(server);
  let gossip;
  if (serve === "redis") {
    const { createAdapter } = await import("@socket.io/redis-adapter");
    io.adapter(createAdapter(await redisClient(peer), await redisClient(peer)));
  } else {
    const [{ createAdapter }, { createNode }] = [await import("hearsay/socket.io"), await import("hearsay")];
    const keys = insecure ? [] : [Buffer.alloc(32, 1)];
    const node = await createNode({
      name: `s${port}`,
      bind: "127.0.0.1:0",
      seeds: peer ? [peer] : [],
      isolate,
      keys,
      insecure,
    });
    io.adapter(createAdapter(node));
    gossip = `127.0.0.1:${node.port}`;
  }
  await io.of("/").adapter.init();
  io.on("connection", (socket) => {
    socket.on("say", (id, count) => {
      for (let i = 0; i < count; i++) io.emit("said", id, value);
    });
    socket.on("fetch", async (done) => done((await io.fetchSockets()).length));
  });
  process.send?.({ port, gossip });
  process.on("disconnect", () => process.exit());
}

/** @param {string} kind
 *  @param {string} [address] the URL of Redis */
async function startServers(kind, address) {
  const children = [];
  /** @type {import("socket.io-client").Socket[]} */
  const clients = [];
  /** @type {Map<number, { left: number, resolve(value?: unknown): void }>} */
  const open = new Map();
  for (let i = 0; i < 3; i++) {
    const flags = [...process.argv.slice(2), "--serve", kind, ...(address ? ["--peer", address] : [])];
    const child = fork(fileURLToPath(import.meta.url), flags);
    const [{ port, gossip }] = await once(child, "message");
    address ??= gossip;
    children.push(child);
    for (let j = 0; j < Number(values.clients); j++) {
      const client = connect(`http://127.0.0.1:${port}`, { transports: ["websocket"], forceNew: true });
      await new Promise((resolve) => client.once("connect", () => resolve(0)));
      client.on("said", (id) => {
        const call = open.get(id);
        if (!call) throw new Error(`${kind}: a broadcast has arrived twice`);
        if (--call.left === 0 && open.delete(id)) call.resolve();
      });
      clients.push(client);
    }
  }
  let lastId = 0;
  const next = () => /** @type {import("socket.io-client").Socket} */ (clients[++lastId % clients.length]);
  /** Resolves when all clients have all broadcasts. @param {number} count */
  const say = (count) =>
    new Promise((resolve) => {
      next().emit("say", lastId, count);
      open.set(lastId, { left: count * clients.length, resolve });
    });
  const fetch = () => next().emitWithAck("fetch");
  for (const _ of clients) while ((await fetch()) < clients.length);
  // The compiler needs tens of thousands of calls to optimise the servers.
  const warmUp = async () => [
    await load(fetch, 3, 2000),
    await load(() => say(BURST), 6, 1000),
    await load(() => say(1), 3, 15_000),
  ];
  const ms = Number(values.ms);
  const measure = async () => ({
    us: (await load(() => say(1), 1, ms)).us,
    rate: (await load(() => say(1), 64, ms)).rate,
    burstRate: (await load(() => say(BURST), 6, ms)).rate * BURST,
    fetchUs: (await load(fetch, 1, ms / 2)).us,
  });
  return { children, clients, warmUp, measure };
}

async function compare() {
  const redisUrl = await startRedis();
  const [redis, hearsay] = await Promise.all([startServers("redis", redisUrl), startServers("hearsay")]);
  const runs = [];
  for (const servers of [redis, hearsay]) await servers.warmUp();
  // The first run warms up, too.
  for (let i = -1; i < Number(values.runs); i++)
    runs.push({ redis: await redis.measure(), hearsay: await hearsay.measure() });
  runs.shift();
  console.log("| | Redis adapter | Hearsay | ratio |\n| --- | ---: | ---: | ---: |");
  for (const [field, title] of /** @type {const} */ ([
    ["us", "median time from one client to all, µs"],
    ["rate", "broadcasts a second, 64 under way"],
    ["burstRate", `broadcasts a second, in bursts of ${BURST}`],
    ["fetchUs", "median time of `fetchSockets` for a client, µs"],
  ])) {
    const { own, other, ratio } = medianRun(runs.map((run) => [run.hearsay[field], run.redis[field]]));
    console.log(`| ${title} | ${other} | ${own} | ${ratio} |`);
  }
  for (const client of [...redis.clients, ...hearsay.clients]) client.close();
  for (const child of [...redis.children, ...hearsay.children]) child.disconnect();
  process.exit();
}

await (serve ? runServer() : compare());
