// @ts-check
/**
 * Channels beside the publish/subscribe of Redis: one publisher, and a process for each subscriber. The runs of the systems
 * alternate. Needs `redis-server` and `npm run build`.
 *
 *   node bench/channels.mjs [--subscribers 2] [--insecure] [--runs 5] [--ms 800] [--only TEXT]
 *
 * A publish to Redis awaits the server's answer. Only the channels encrypt.
 * A rate counts the time until the last subscriber has the last message.
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { median, medianRun } from "./compare.mjs";
import { redisClient, startRedis } from "./redis.mjs";

const { values } = parseArgs({
  options: {
    subscribers: { type: "string", default: "2" },
    insecure: { type: "boolean", default: false },
    runs: { type: "string", default: "5" },
    ms: { type: "string", default: "800" },
    only: { type: "string", default: "" },
    child: { type: "string" },
  },
});
const { createNode } = await import("hearsay");
const host = "127.0.0.1";
const options = { bind: `${host}:0`, keys: values.insecure ? [] : [Buffer.alloc(32, 1)], insecure: values.insecure };
/** A clock that all processes share: ms. */
const clock = () => Number(process.hrtime.bigint()) / 1e6;

/** @param {{ name: string, seed: string, redisUrl: string }} role */
async function subscriber({ name, seed, redisUrl }) {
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
  const redis = await redisClient(redisUrl);
  await redis.subscribe("bench", onMessage, true);
  const node = await createNode({ ...options, name, seeds: [seed] });
  const messages = node.channel("bench").subscribe();
  await messages.ready;
  process.send?.("ready");
  for await (const { value, missed } of messages) {
    if (missed > 0) throw new Error(`${name} has missed ${missed} messages`);
    onMessage(/** @type {Uint8Array} */ (value));
  }
}

async function publisher() {
  const node = await createNode({ ...options, name: "publisher" });
  const channel = node.channel("bench");
  const redisUrl = await startRedis();
  const redis = await redisClient(redisUrl);
  /** @typedef {(payload: Buffer) => Promise<unknown>} Publish */
  /** @type {Record<"channel" | "redis", Publish>} */
  const systems = {
    channel: (payload) => channel.publish(payload),
    redis: (payload) => redis.publish("bench", payload),
  };
  const children = Array.from({ length: Number(values.subscribers) }, (_, i) => {
    const role = JSON.stringify({ name: `subscriber-${i}`, seed: `${host}:${node.port}`, redisUrl });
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
  /** @typedef {(publish: Publish) => Promise<number>} Measure */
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
  console.log("| | channel | redis | ratio |\n| --- | ---: | ---: | ---: |");
  for (const [title, measure] of measures) {
    /** @type {[number, number][]} */
    const runs = [];
    for (let i = 0; i <= Number(values.runs); i++)
      runs.push([await measure(systems.channel), await measure(systems.redis)]);
    // The first run warms up.
    const { own, other, ratio } = medianRun(runs.slice(1));
    console.log(`| ${title} | ${own} | ${other} | ${ratio} |`);
  }
  for (const child of children) child.removeAllListeners("exit").disconnect();
  process.exit();
}

await (values.child ? subscriber(JSON.parse(values.child)) : publisher());
