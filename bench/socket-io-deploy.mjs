// @ts-check
/**
 * A rolling deploy of three Socket.IO servers with connection state recovery: `hearsay/socket.io` with `routing: "rooms"`, in turn with Redis'
 * streams adapter. Each WebSocket client is in its own room and in one for all. It gets a broadcast of 1 kB every second, and a private
 * event of 100 bytes from another server every ten seconds. Fails if a client of Hearsay does not recover with exactly its messages.
 * Needs `redis-server` and `npm run build`.
 *
 *   node bench/socket-io-deploy.mjs [--clients 300] [--seconds 10] [--runs 3]
 *
 * `--seconds` is the time of traffic before the deploy. Each cell is the median of the runs.
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { Server } from "socket.io";
import { io as connect } from "socket.io-client";
import { listening, median } from "./compare.mjs";
import { redisClient, startRedis } from "./redis.mjs";

const { values } = parseArgs({
  options: {
    clients: { type: "string", default: "300" },
    seconds: { type: "string", default: "10" },
    runs: { type: "string", default: "3" },
    serve: { type: "string" },
    peer: { type: "string", default: "" },
  },
});
const SERVERS = 3;
const TICK_MS = 100;
const TICKS_PER_BROADCAST = 10;
const TICKS_PER_PRIVATE_EVENT = 100;

/** @typedef {[room: string, number: number, bytes: number]} Message */
/** @typedef {Awaited<ReturnType<typeof startServer>>} Process */

/** @param {() => boolean} condition
 *  @param {number} ms */
async function until(condition, ms) {
  for (const end = performance.now() + ms; !condition() && performance.now() < end; ) await sleep(20);
}

async function runServer() {
  const { serve, peer } = values;
  const { server, port } = await listening();
  const options = { name: `s${port}`, bind: "127.0.0.1:0", seeds: peer ? [peer] : [], keys: [Buffer.alloc(32, 1)] };
  const node = serve === "hearsay" ? await (await import("hearsay")).createNode(options) : undefined;
  const redis = node ? undefined : await redisClient(peer);
  const adapter = node
    ? (await import("hearsay/socket.io")).createAdapter(node, { routing: "rooms" })
    : (await import("@socket.io/redis-streams-adapter")).createAdapter(redis);
  const io = new Server(server, { adapter, connectionStateRecovery: {} });
  io.of("/").adapter.on("error", (error) => console.error(error.message));
  io.on("connection", async (socket) => {
    if (socket.recovered) return;
    await socket.join(["all", socket.handshake.auth.room]);
    socket.emit("welcome");
  });
  const commands = {
    bytes: () =>
      node?.metrics().find(({ name }) => name === "hearsay_connection_sent_bytes_total")?.samples[0]?.value ?? 0,
    /** Returns the time until the sessions are safe, without the end of the WebSockets. */
    async close() {
      const began = performance.now();
      const engineClosed = new Promise((resolve) => {
        const close = io.engine.close.bind(io.engine);
        io.engine.close = () => {
          void Promise.resolve(redis?.ping())
            .then(() => resolve(performance.now() - began))
            .then(close);
          return io.engine;
        };
      });
      await io.close();
      return engineClosed;
    },
    leave: () => node?.leave().then(() => 0) ?? 0,
  };
  process.on("message", async (/** @type {keyof typeof commands | Message[]} */ command) => {
    if (typeof command === "string") process.send?.(await commands[command]());
    else for (const [room, number, bytes] of command) io.to(room).emit("said", port, number, "x".repeat(bytes));
  });
  process.on("disconnect", () => process.exit());
  if (node) await io.of("/").adapter.init();
  process.send?.({ port, peer: node ? `127.0.0.1:${node.port}` : peer });
}

/** @param {string} kind
 *  @param {string | undefined} seed */
async function startServer(kind, seed) {
  const child = fork(fileURLToPath(import.meta.url), ["--serve", kind, ...(seed ? ["--peer", seed] : [])]);
  child.on("exit", (code) => code && process.exit(code));
  const [{ port, peer }] = await once(child, "message");
  /** @param {string} command */
  const ask = async (command) => {
    child.send(command);
    return Number((await once(child, "message"))[0]);
  };
  return { child, url: `http://127.0.0.1:${port}`, peer, ask };
}

/** @param {string} room
 *  @param {() => Process} balance selects the server of each connection */
function startClient(room, balance) {
  const server = balance();
  const socket = connect(server.url, { transports: ["websocket"], forceNew: true, auth: { room } });
  /** `due` has the numbers of the messages that the client has yet to get. */
  const client = { room, socket, server, due: new Set(), sessions: 0, recoveries: 0, wrong: 0, isWelcome: false };
  const lastBySender = new Map();
  socket.io.on("reconnect_attempt", () => {
    client.server = balance();
    Object.assign(socket.io, { uri: client.server.url });
  });
  socket.on("connect", () => client[socket.recovered ? "recoveries" : "sessions"]++);
  socket.on("welcome", () => (client.isWelcome = true));
  socket.on("said", (sender, number) => {
    if (!client.due.delete(number) || number < lastBySender.get(sender)) client.wrong++;
    lastBySender.set(sender, number);
  });
  return client;
}

/** @param {string} kind
 *  @param {string} [redisUrl]
 *  @param {() => Promise<number>} redisBytes */
async function measure(kind, redisUrl, redisBytes = async () => 0) {
  /** @type {Process[]} */
  const servers = [];
  const addServer = async () => servers.push(await startServer(kind, servers[0]?.peer ?? redisUrl));
  const serverAt = (/** @type {number} */ i) => /** @type {Process} */ (servers[i % servers.length]);
  while (servers.length < SERVERS) await addServer();
  let [turn, tick, number] = [0, 0, 0];
  /** @type {ReturnType<typeof startClient>[]} */
  const clients = [];
  for (let left = Number(values.clients) - 1; left >= 0; left--) {
    clients.push(startClient(`user${left}`, () => serverAt(turn++)));
    if (left % 100 === 0) await until(() => clients.every(({ isWelcome }) => isWelcome), 30_000);
  }

  const traffic = setInterval(() => {
    const batches = new Map(servers.map((server) => [server, /** @type {Message[]} */ ([])]));
    if (++tick % TICKS_PER_BROADCAST === 0) {
      batches.get(serverAt(tick))?.push(["all", ++number, 1000]);
      for (const { due } of clients) due.add(number);
    }
    for (const { room, server, due } of clients.filter((_, i) => (i + tick) % TICKS_PER_PRIVATE_EVENT === 0)) {
      batches.get(serverAt(servers.indexOf(server) + 1))?.push([room, ++number, 100]);
      due.add(number);
    }
    for (const [{ child }, messages] of batches) child.send(messages);
  }, TICK_MS);
  await sleep(1000 * Number(values.seconds));

  const stops = [];
  for (const old of [...servers]) {
    const bytesOf = async (/** @type {Process[]} */ some) =>
      (await Promise.all(some.map(({ ask }) => ask("bytes")))).reduce((sum, bytes) => sum + bytes);
    const before = (await bytesOf(servers)) + (await redisBytes());
    servers.shift();
    const moving = clients.filter(({ server }) => server === old);
    const began = performance.now();
    const closeMs = await old.ask("close");
    const oldBytes = await bytesOf([old]);
    const leaving = old.ask("leave").then(() => old.child.disconnect());
    await until(() => moving.every(({ server, socket }) => server !== old && socket.connected), 120_000);
    const backMs = performance.now() - began;
    const bytes = oldBytes + (await bytesOf(servers)) + (await redisBytes()) - before;
    stops.push({ closeMs, megabytes: bytes / 1e6, backMs });
    await leaving;
    await addServer();
    await sleep(2000);
  }
  clearInterval(traffic);
  await until(() => clients.every(({ due }) => due.size === 0), 10_000);
  for (const { socket } of clients) socket.close();
  for (const { child } of servers) child.disconnect();

  const recovered = clients.filter(({ sessions, recoveries }) => sessions === 1 && recoveries > 0);
  return {
    recovered: recovered.length,
    exact: recovered.filter(({ due, wrong }) => due.size + wrong === 0).length,
    megabytes: Number(Math.max(...stops.map((stop) => stop.megabytes)).toFixed(1)),
    closeMs: Math.round(Math.max(...stops.map((stop) => stop.closeMs))),
    backMs: Math.round(Math.max(...stops.map((stop) => stop.backMs))),
  };
}

async function compare() {
  const redisUrl = await startRedis();
  const redis = await redisClient(redisUrl);
  const redisBytes = async () => {
    const counts = [...(await redis.info("stats")).matchAll(/total_net_(?:in|out)put_bytes:(\d+)/g)];
    return counts.reduce((sum, match) => sum + Number(match[1]), 0);
  };
  const own = [];
  const other = [];
  for (let i = 0; i < Number(values.runs); i++) {
    own.push(await measure("hearsay"));
    other.push(await measure("streams", redisUrl, redisBytes));
    await redis.flushAll();
  }

  console.log("| | Redis streams adapter | Hearsay |\n| --- | ---: | ---: |");
  for (const [field, title] of /** @type {const} */ ([
    ["recovered", `clients that always recover, of ${Number(values.clients).toLocaleString("en")}`],
    ["exact", "recovered clients with exactly their messages, in each sender's order"],
    ["megabytes", "traffic of all servers until the clients are back, MB, worst stop"],
    ["closeMs", "hand-over in `io.close()`, ms, worst stop"],
    ["backMs", "time until all clients are back, with their reconnection delay, ms, worst stop"],
  ])) {
    const cells = [other, own].map((runs) => median(runs.map((run) => run[field])).toLocaleString("en"));
    console.log(`| ${title} | ${cells.join(" | ")} |`);
  }
  process.exit(own.every(({ exact }) => exact === Number(values.clients)) ? 0 : 1);
}

await (values.serve ? runServer() : compare());
