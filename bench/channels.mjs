// @ts-check
/**
 * Channels beside the publish/subscribe of Redis or NATS: one publisher, and a process for each subscriber. The runs of the systems
 * alternate. Needs `npm run build`, and the servers on the PATH.
 *
 *   node bench/channels.mjs [--with redis,nats] [--subscribers 2] [--encrypt] [--runs 5] [--ms 800] [--only TEXT]
 *
 * The client of Redis is the `redis` package. The client of NATS is minimal, and writes each command at once. Both await the server's
 * answer. `--encrypt` applies only to channels. A rate counts the time until the last subscriber has the last message.
 */
import { fork, spawn } from "node:child_process";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { median, medianRun } from "./compare.mjs";

const { values } = parseArgs({
  options: {
    with: { type: "string", default: "redis" },
    subscribers: { type: "string", default: "2" },
    encrypt: { type: "boolean", default: false },
    runs: { type: "string", default: "5" },
    ms: { type: "string", default: "800" },
    only: { type: "string", default: "" },
    child: { type: "string" },
  },
});
const { createNode } = await import("hearsay");
const host = "127.0.0.1";
const options = { bind: `${host}:0`, keys: values.encrypt ? [Buffer.alloc(32, 1)] : [] };
/** A clock that all processes share: ms. */
const clock = () => Number(process.hrtime.bigint()) / 1e6;

/** @type {Record<string, { start(port: number): [string, string[]], client: typeof natsClient }>} */
const servers = {
  redis: {
    start: (port) => ["redis-server", ["--bind", host, "--port", `${port}`, "--save", ""]],
    client: redisClient,
  },
  nats: { start: (port) => ["nats-server", ["-a", host, "-p", `${port}`]], client: natsClient },
};

/** Connects, subscribes if there is a listener, and returns the function that publishes.
 *  @param {number} port
 *  @param {(payload: Uint8Array) => void} [onMessage] */
async function natsClient(port, onMessage) {
  const socket = connect({ host, port, noDelay: true });
  await once(socket, "connect");
  /** @type {((value: void) => void)[]} */
  const waiting = [];
  let rest = Buffer.alloc(0);
  socket.on("data", (/** @type {Buffer<ArrayBuffer>} */ chunk) => {
    const bytes = rest.length > 0 ? Buffer.concat([rest, chunk]) : chunk;
    let at = 0;
    for (let end = bytes.indexOf(10); end >= 0; end = bytes.indexOf(10, at)) {
      const line = bytes.toString("latin1", at, end - 1);
      const size = line.startsWith("MSG") ? Number(line.slice(line.lastIndexOf(" "))) : -1;
      if (size >= 0 && end + size + 3 > bytes.length) break;
      if (line === "PING") socket.write("PONG\r\n");
      if (line === "+OK") waiting.shift()?.();
      if (size >= 0) onMessage?.(bytes.subarray(end + 1, end + 1 + size));
      at = end + 1 + (size >= 0 ? size + 2 : 0);
    }
    rest = bytes.subarray(at);
  });
  /** @returns {Promise<void>} */
  const call = (/** @type {string | Uint8Array} */ command) =>
    new Promise((resolve) => {
      waiting.push(resolve);
      socket.write(command);
    });
  await call('CONNECT {"verbose":true}\r\n');
  if (onMessage) await call("SUB bench 1\r\n");
  const lineEnd = Buffer.from("\r\n");
  return (/** @type {Uint8Array} */ payload) =>
    call(Buffer.concat([Buffer.from(`PUB bench ${payload.length}\r\n`), payload, lineEnd]));
}

/** @param {number} port
 *  @param {(payload: Uint8Array) => void} [onMessage] */
async function redisClient(port, onMessage) {
  const { createClient } = await import("redis");
  const redis = createClient({ socket: { host, port, reconnectStrategy: false } });
  // A failure also rejects `connect` or `publish`.
  await redis.on("error", () => {}).connect();
  if (onMessage) await redis.subscribe("bench", onMessage, true);
  return async (/** @type {Uint8Array} */ payload) => {
    await redis.publish("bench", /** @type {Buffer} */ (payload));
  };
}

/** @param {{ name: string, seed: string, ports: Record<string, number> }} role */
async function subscriber({ name, seed, ports }) {
  let seen = { count: 0, lastAt: 0, delays: /** @type {number[]} */ ([]) };
  let expected = Number.POSITIVE_INFINITY;
  const report = () => {
    process.send?.(seen);
    seen = { count: 0, lastAt: 0, delays: [] };
    expected = Number.POSITIVE_INFINITY;
  };
  const onMessage = (/** @type {Uint8Array} */ payload) => {
    seen.lastAt = clock();
    if (seen.count++ < 100)
      seen.delays.push(seen.lastAt - new DataView(payload.buffer, payload.byteOffset).getFloat64(0));
    if (seen.count >= expected) report();
  };
  process.on("message", (count) => ((expected = Number(count)) <= seen.count ? report() : undefined));
  process.on("disconnect", () => process.exit());
  for (const [kind, port] of Object.entries(ports)) await servers[kind]?.client(port, onMessage);
  const node = await createNode({ ...options, name, seeds: [seed] });
  const messages = node.channel("bench").subscribe();
  await messages.ready;
  process.send?.("ready");
  for await (const { value, missed } of messages) {
    if (missed > 0) throw new Error(`${name} has missed ${missed} messages`);
    onMessage(/** @type {Uint8Array} */ (value));
  }
}

/** Starts a server, and returns its port and a client. */
async function startServer(/** @type {string} */ kind) {
  const probe = createServer().listen(0, host);
  await once(probe, "listening");
  const { port } = /** @type {import("node:net").AddressInfo} */ (probe.address());
  await once(probe.close(), "close");
  const server = servers[kind];
  if (!server) throw new Error(`--with: "${kind}" is none of ${Object.keys(servers).join(", ")}`);
  const child = spawn(...server.start(port), { stdio: "ignore" });
  process.on("exit", () => child.kill("SIGKILL"));
  for (let tries = 0; ; tries++) {
    try {
      return { port, publish: await server.client(port) };
    } catch (error) {
      if (tries === 100) throw error;
      await sleep(50);
    }
  }
}

async function publisher() {
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));
  const node = await createNode({ ...options, name: "publisher" });
  const channel = node.channel("bench");
  /** @type {Record<string, (payload: Uint8Array) => Promise<void>>} */
  const systems = { channel: (payload) => channel.publish(payload) };
  /** @type {Record<string, number>} */
  const ports = {};
  const peers = values.with.split(",").filter(Boolean);
  for (const kind of peers) ({ port: ports[kind], publish: systems[kind] } = await startServer(kind));
  const children = Array.from({ length: Number(values.subscribers) }, (_, i) => {
    const role = JSON.stringify({ name: `subscriber-${i}`, seed: `${host}:${node.port}`, ports });
    const child = fork(fileURLToPath(import.meta.url), [...process.argv.slice(2), "--child", role]);
    return child.on("exit", () => process.exit(1));
  });
  await Promise.all(children.map((child) => once(child, "message")));
  /** @returns {Promise<{ lastAt: number, delays: number[] }[]>} */
  const received = (/** @type {number} */ count) => {
    for (const child of children) child.send(count);
    return Promise.all(children.map(async (child) => (await once(child, "message"))[0]));
  };
  const stamped = (/** @type {number} */ size) => {
    const payload = Buffer.allocUnsafe(size).fill(7);
    payload.writeDoubleBE(clock());
    return payload;
  };
  /** @typedef {(publish: (payload: Uint8Array) => Promise<void>) => Promise<number>} Measure */
  /** @type {(size: number) => Measure} */
  const latency = (size) => async (publish) => {
    const count = Math.ceil(Number(values.ms) / 20);
    for (let i = 0; i < count; i++) await sleep(20).then(() => publish(stamped(size)));
    return Math.round(1000 * median((await received(count)).flatMap(({ delays }) => delays)));
  };
  /** @type {(size: number, callers: number) => Measure} */
  const rate = (size, callers) => async (publish) => {
    const began = clock();
    const end = performance.now() + Number(values.ms);
    let count = 0;
    const caller = async () => {
      for (; performance.now() < end; count++) await publish(stamped(size));
    };
    await Promise.all(Array.from({ length: callers }, caller));
    return Math.round((1000 * count) / (Math.max(...(await received(count)).map(({ lastAt }) => lastAt)) - began));
  };
  const measures = Object.entries({
    "100 B, each one awaited: messages a second": rate(100, 1),
    "100 B, 256 in flight: messages a second": rate(100, 256),
    "10 kB, 256 in flight: messages a second": rate(10_000, 256),
    "100 B at rest: median latency, µs": latency(100),
    "10 kB at rest: median latency, µs": latency(10_000),
  }).filter(([title]) => title.includes(values.only));
  // Lets the compiler finish, which takes tens of thousands of turns of the event loop.
  for (const publish of Object.values(systems)) {
    for (const measure of [rate(10_000, 256), rate(100, 256)]) await measure(publish);
    for (let i = 0; i < 7000; i += Number(values.ms)) await rate(100, 1)(publish);
  }
  console.log(`| |${peers.map((kind) => ` channel | ${kind} | ratio |`).join("")}`);
  console.log(`| --- |${" ---: | ---: | ---: |".repeat(peers.length)}`);
  for (const [title, measure] of measures) {
    /** @type {Record<string, number>[]} */
    const runs = [];
    // The first run warms up.
    for (let i = 0; i <= Number(values.runs); i++) {
      /** @type {Record<string, number>} */
      const run = {};
      for (const [kind, publish] of Object.entries(systems)) run[kind] = await measure(publish);
      if (i > 0) runs.push(run);
    }
    const cells = peers.flatMap((kind) => {
      const { own, other, ratio } = medianRun(runs.map((run) => [Number(run.channel), Number(run[kind])]));
      return [own, other, ratio];
    });
    console.log(`| ${title} | ${cells.join(" | ")} |`);
  }
  for (const child of children) child.removeAllListeners("exit").disconnect();
  process.exit();
}

await (values.child ? subscriber(JSON.parse(values.child)) : publisher());
