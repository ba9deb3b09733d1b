// @ts-check
/**
 * Room traffic on eight Socket.IO servers: `hearsay/socket.io` with `routing: "rooms"`, beside Redis' plain and sharded adapters. Each of
 * 64 rooms has one client on each of two servers, and the runs of the three adapters alternate. Needs `redis-server` and `npm run build`.
 *
 *   node bench/socket-io-rooms.mjs [--runs 15] [--warm-up-ms 15000] [--ms 2000]
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { Server } from "socket.io";
import { io as connect } from "socket.io-client";
import { listening, median, medianRun } from "./compare.mjs";
import { redisClient, startRedis } from "./redis.mjs";

const { values } = parseArgs({
  options: {
    runs: { type: "string", default: "15" },
    "warm-up-ms": { type: "string", default: "15000" },
    ms: { type: "string", default: "2000" },
    serve: { type: "string" },
    peer: { type: "string", default: "" },
  },
});
const SERVERS = 8;
const ROOMS = 64;
/** The paced messages of one run, and the pause after each: ms. */
const PACED = 400;
const PAUSE_MS = 4;
const value = { user: 4711, text: "x".repeat(80) };

async function runServer() {
  const { serve, peer } = values;
  const { server, port } = await listening();
  const io = new Server(server);
  let gossip;
  if (serve === "hearsay") {
    const [{ createAdapter }, { createNode }] = [await import("hearsay/socket.io"), await import("hearsay")];
    const node = await createNode({
      name: `s${port}`,
      bind: "127.0.0.1:0",
      seeds: peer ? [peer] : [],
      keys: [Buffer.alloc(32, 1)],
    });
    io.adapter(createAdapter(node, { routing: "rooms" }));
    gossip = `127.0.0.1:${node.port}`;
  } else {
    const { createAdapter, createShardedAdapter } = await import("@socket.io/redis-adapter");
    const create = serve === "plain" ? createAdapter : createShardedAdapter;
    io.adapter(create(await redisClient(peer), await redisClient(peer)));
  }
  io.on("connection", (socket) => {
    socket.on("join", async (room, done) => done(await socket.join(room)));
    socket.on("say", (room, said) => socket.to(room).emit("said", said));
  });
  process.on("message", () => process.send?.(process.cpuUsage()));
  process.on("disconnect", () => process.exit());
  process.send?.({ port, gossip });
}

/** Starts the servers and clients of one adapter. Returns the function that measures a run.
 *  @param {string} kind
 *  @param {string | undefined} peer the URL of Redis
 *  @param {() => Promise<number>} redisCpuUs */
async function start(kind, peer, redisCpuUs) {
  /** @type {{ child: import("node:child_process").ChildProcess, port: number }[]} */
  const servers = [];
  while (servers.length < SERVERS) {
    const child = fork(fileURLToPath(import.meta.url), ["--serve", kind, ...(peer ? ["--peer", peer] : [])]);
    const [{ port, gossip }] = await once(child, "message");
    peer ??= gossip;
    servers.push({ child, port });
  }
  await sleep(2000);
  /** @param {number} server
   *  @param {string} room */
  const join = async (server, room) => {
    const url = `http://127.0.0.1:${servers[server % SERVERS]?.port}`;
    const client = connect(url, { transports: ["websocket"], forceNew: true });
    await client.emitWithAck("join", room);
    return client;
  };
  const rooms = await Promise.all(
    Array.from({ length: ROOMS }, async (_, i) => {
      const name = `room${i}`;
      const distance = 1 + (Math.floor(i / SERVERS) % (SERVERS - 1));
      const [speaker, listener] = [await join(i, name), await join(i + distance, name)];
      return () =>
        new Promise((heard) => {
          listener.once("said", heard);
          speaker.emit("say", name, value);
        });
    }),
  );
  await sleep(500);

  const cpuUs = async () => {
    const usages = servers.map(({ child }) => once(child, "message"));
    for (const { child } of servers) child.send("usage");
    return (await Promise.all(usages)).reduce((sum, [{ user, system }]) => sum + user + system, await redisCpuUs());
  };
  /** Returns the messages a second, with one under way in each room. @param {number} ms */
  const flood = async (ms) => {
    const began = performance.now();
    let count = 0;
    await Promise.all(
      rooms.map(async (say) => {
        for (; performance.now() < began + ms; count++) await say();
      }),
    );
    return (1000 * count) / (performance.now() - began);
  };
  // The compiler needs tens of thousands of calls to optimise the servers.
  await flood(Number(values["warm-up-ms"]));
  return async () => {
    const rate = await flood(Number(values.ms));
    const before = await cpuUs();
    const delays = [];
    for (let i = 0; i < PACED; i++) {
      const began = performance.now();
      await rooms[i % ROOMS]?.();
      delays.push(1000 * (performance.now() - began));
      await sleep(PAUSE_MS);
    }
    return { cost: ((await cpuUs()) - before) / PACED, latency: median(delays), rate };
  };
}

async function compare() {
  const redisUrl = await startRedis();
  const redis = await redisClient(redisUrl);
  const redisCpuUs = async () => {
    const seconds = [...(await redis.info("cpu")).matchAll(/used_cpu_(?:sys|user):([\d.]+)/g)];
    return seconds.reduce((sum, match) => sum + Number(match[1]) * 1e6, 0);
  };
  const hearsay = await start("hearsay", undefined, redisCpuUs);
  const plain = await start("plain", redisUrl, redisCpuUs);
  const sharded = await start("sharded", redisUrl, redisCpuUs);
  /** @type {Record<"hearsay" | "plain" | "sharded", Awaited<ReturnType<typeof hearsay>>>[]} */
  const runs = [];
  for (let i = 0; i < Number(values.runs); i++)
    runs.push({ hearsay: await hearsay(), plain: await plain(), sharded: await sharded() });

  console.log("| | Redis adapter | Hearsay | ratio | sharded Redis adapter | Hearsay | ratio |");
  console.log(`| --- |${" ---: |".repeat(6)}`);
  for (const [field, title] of /** @type {const} */ ([
    ["cost", "CPU time of all servers and Redis for one message, µs"],
    ["latency", "median time from client to client, µs"],
    ["rate", "messages a second, 64 under way"],
  ])) {
    const cells = /** @type {const} */ (["plain", "sharded"]).flatMap((kind) => {
      const { own, other, ratio } = medianRun(runs.map((run) => [run.hearsay[field], run[kind][field]]));
      return [other, own, ratio];
    });
    console.log(`| ${title} | ${cells.join(" | ")} |`);
  }
  process.exit(0);
}

await (values.serve ? runServer() : compare());
