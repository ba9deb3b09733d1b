// @ts-check
/**
 * Time from publishing a message until all subscribers have it: channels and user events of Hearsay, Redis pub/sub and NATS, with
 * as many subscribers on the same machine, in turns.
 *
 *   node bench/channels.mjs [--n 10,100] [--messages 200] [--redis /path/redis-server] [--nats /path/nats-server]
 *
 * Subscribers share four processes. A server that is not installed is left out. Redis and NATS are servers without replicas: a
 * subscriber that is disconnected loses messages.
 */
import { fork, spawn } from "node:child_process";
import { once } from "node:events";
import { connect } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { build } from "../scripts/build.mjs";

const self = fileURLToPath(import.meta.url);
const { values } = parseArgs({
  options: {
    n: { type: "string", default: "10,100" },
    messages: { type: "string", default: "200" },
    redis: { type: "string", default: "redis-server" },
    nats: { type: "string", default: "nats-server" },
    subscribers: { type: "string" },
    kind: { type: "string", default: "" },
    port: { type: "string", default: "0" },
  },
});
const processes = 4;

/** Time on a clock that all processes share: ms. */
const clock = () => performance.timeOrigin + performance.now();

/**
 * Connects a subscriber of a text protocol and calls `onMessage` with the time in each message.
 * @param {string} kind
 * @param {number} port
 * @param {(sentAt: number) => void} onMessage
 */
async function listen(kind, port, onMessage) {
  const socket = connect(port, "127.0.0.1").setNoDelay(true);
  await once(socket, "connect");
  socket.write(kind === "redis" ? "SUBSCRIBE bench\r\n" : 'CONNECT {"verbose":false}\r\nSUB bench 1\r\nPING\r\n');
  let text = "";
  await new Promise((resolve) => {
    socket.on("data", (chunk) => {
      text += chunk.toString("latin1");
      resolve(undefined);
      const found = [...text.matchAll(/t=([\d.]+);/g)];
      for (const [, at] of found) onMessage(Number(at));
      const last = found.at(-1);
      if (last) text = text.slice(last.index + last[0].length);
    });
  });
}

async function subscribers(/** @type {string} */ kind, /** @type {number} */ count, /** @type {number} */ port) {
  /** @type {number[]} */
  const delays = [];
  const onMessage = (/** @type {number} */ sentAt) => void delays.push(clock() - sentAt);
  for (let i = 0; i < count; i++) {
    if (kind === "redis" || kind === "nats") await listen(kind, port, onMessage);
    else {
      const { createNode } = await import("../packages/hearsay/dist/index.js");
      const node = await createNode({
        name: `${process.pid}-${i}`,
        bind: "127.0.0.1:0",
        seeds: [`127.0.0.1:${port}`],
      });
      if (kind === "userEvent")
        node.on("user-event", ({ payload }) => onMessage(Number(Buffer.from(payload ?? []).toString())));
      else {
        const subscription = node.channel("bench").subscribe();
        void (async () => {
          for await (const { value } of subscription) onMessage(Number(value));
        })();
        await subscription.ready;
      }
    }
  }
  process.on("message", () => process.send?.(delays.splice(0)));
  process.send?.("ready");
}

/** @param {string} kind
 *  @returns {Promise<{ port: number, publish: (at: number) => unknown, close: () => unknown } | undefined>} */
async function publisher(kind) {
  if (kind === "redis" || kind === "nats") {
    const port = 20_000 + Math.floor(Math.random() * 20_000);
    const redis = ["--port", String(port), "--bind", "127.0.0.1", "--save", "", "--appendonly", "no"];
    const args = kind === "redis" ? redis : ["-a", "127.0.0.1", "-p", String(port)];
    const server = spawn(values[kind], args, { stdio: "ignore" });
    const isMissing = await Promise.race([once(server, "error").then(() => true), sleep(1000).then(() => false)]);
    if (isMissing) return undefined;
    const socket = connect(port, "127.0.0.1").setNoDelay(true);
    await once(socket, "connect");
    socket.resume();
    if (kind === "nats") socket.write('CONNECT {"verbose":false}\r\n');
    const publish = (/** @type {number} */ at) => {
      const text = `t=${at};`;
      socket.write(kind === "redis" ? `PUBLISH bench ${text}\r\n` : `PUB bench ${text.length}\r\n${text}\r\n`);
    };
    const close = () => {
      socket.destroy();
      server.kill();
    };
    return { port, publish, close };
  }
  const { createNode } = await import("../packages/hearsay/dist/index.js");
  const node = await createNode({ name: "publisher", bind: "127.0.0.1:0" });
  const publish = (/** @type {number} */ at) =>
    kind === "userEvent" ? node.userEvent("bench", String(at)) : node.channel("bench").publish(String(at));
  return { port: node.port, publish, close: () => node.close() };
}

async function measure(/** @type {string} */ kind, /** @type {number} */ n) {
  const source = await publisher(kind);
  if (!source) return undefined;
  const children = [];
  for (let i = 0; i < processes; i++) {
    const count = Math.floor((n * (i + 1)) / processes) - Math.floor((n * i) / processes);
    const child = fork(self, ["--subscribers", String(count), "--kind", kind, "--port", String(source.port)]);
    children.push(child);
    await once(child, "message");
  }
  await sleep(3000);
  const last = [];
  let lost = 0;
  for (let i = 0; i < Number(values.messages); i++) {
    void source.publish(clock());
    await sleep(50);
    const answers = children.map((child) => once(child, "message"));
    for (const child of children) child.send("collect");
    const delays = (await Promise.all(answers)).flatMap(([list]) => /** @type {number[]} */ (list));
    lost += n - delays.length;
    last.push(Math.max(...delays));
  }
  for (const child of children) child.kill("SIGKILL");
  await source.close();
  last.sort((a, b) => a - b);
  return { median: last[last.length >> 1] ?? 0, worst: last[Math.floor(last.length * 0.99)] ?? 0, lost };
}

if (values.subscribers !== undefined) await subscribers(values.kind, Number(values.subscribers), Number(values.port));
else {
  await build();
  console.log("| subscribers | | median ms | 99 % ms | not after 50 ms |\n| --- | --- | --- | --- | --- |");
  for (const n of values.n.split(",").map(Number)) {
    for (const kind of ["channel", "userEvent", "redis", "nats"]) {
      const result = await measure(kind, n);
      if (!result) continue;
      console.log(`| ${n} | ${kind} | ${result.median.toFixed(2)} | ${result.worst.toFixed(2)} | ${result.lost} |`);
    }
  }
  process.exit(0);
}
