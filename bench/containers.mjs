// @ts-check
/**
 * The peak memory of three processes with the settings for small containers, which it reads from `docs/production/checklist.md`. Each
 * process fills the shared map and saves it repeatedly, while it overwrites a full cache and publishes to busy channels. Ends with 1 if
 * a process exceeds its container. Needs `npm run build`.
 *
 *   node bench/containers.mjs [--container 256] [--bytes 100,1000,30000] [--seconds 20] [--default-limits]
 *
 * `--bytes` is the size of the values and messages. `--default-limits` keeps the flags of Node.js, with 64 MiB for each of Hearsay's limits.
 */
import { fork } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { createNode, NodeError } from "hearsay";
import { createCache } from "hearsay/cache";

const MIB = 1024 * 1024;
const MEMBERS = 3;
const CHANNELS = 128;
const CACHE_WRITERS = 128;
/** The default of `state.maxSharedKeys`. */
const SHARED_KEYS = 16_384;

const { values } = parseArgs({
  options: {
    container: { type: "string" },
    bytes: { type: "string", default: "100,1000,30000" },
    seconds: { type: "string", default: "20" },
    "default-limits": { type: "boolean", default: false },
    serve: { type: "string" },
  },
});

/** @typedef {{ cache: number, channels: number, shared: number, program: number }} Limits in bytes */
/** @typedef {{ mebibytes: number, flags: string[], limits: Limits }} Container */
/** @typedef {{ name: string, seeds: string[], folder: string, limits: Limits, bytes: number }} Member */
/** @typedef {{ peak: number, heap: number, received: number, saves: number }} Report sizes in bytes */

/** The columns of the checklist's table. @returns {Container[]} */
function printedContainers() {
  const page = readFileSync(new URL("../docs/production/checklist.md", import.meta.url), "utf8");
  const rows = page.slice(page.indexOf("## Small containers")).split("\n");
  const numbers = (/** @type {string} */ title) => {
    const row = rows.find((line) => line.startsWith(`| ${title}`));
    if (row === undefined) throw new Error(`the checklist's table has no row ${title}`);
    return row.split("|").slice(2, -1).map(Number.parseFloat);
  };
  return numbers("Setting").map((mebibytes, column) => {
    const setting = (/** @type {string} */ name) => Number(numbers(`\`${name}\``)[column]);
    return {
      mebibytes,
      flags: ["--max-old-space-size", "--max-semi-space-size"].map((flag) => `${flag}=${setting(flag)}`),
      limits: {
        cache: setting("maxBytes") * MIB,
        channels: setting("channels.maxTotalBytes") * MIB,
        shared: setting("state.maxSharedBytes") * MIB,
        program: Number(numbers("Heap that remains")[column]) * MIB,
      },
    };
  });
}

/** @type {number[][]} */
const programData = [];

/** A text that cannot be compressed much. @param {number} bytes */
const randomText = (bytes) => randomBytes(bytes).toString("base64").slice(0, bytes);

/** Writes shared keys until the map refuses one. @param {import("hearsay").HearsayNode} node @param {Member} member */
async function fillSharedMap(node, { limits, bytes }) {
  // Smaller values would reach the limit on keys, and leave bytes unused.
  const size = Math.max(bytes, Math.ceil(limits.shared / SHARED_KEYS));
  try {
    for (let key = 0; ; key++) await node.shared.set(`key/${key}`, randomText(size));
  } catch (error) {
    if (!(error instanceof NodeError && error.code === "TOO_MANY_KEYS")) throw error;
  }
}

/** Runs one member. The first fills the shared map, and the others fetch it when they join. @param {Member} member */
async function serve(member) {
  const { name, seeds, folder, limits, bytes } = member;
  // Stands for the program's own data. A row has 128 numbers of 8 bytes.
  for (let row = 0; row < limits.program / 1024; row++) programData.push(Array(128).fill(0.5));
  const node = await createNode({
    name,
    seeds,
    bind: "127.0.0.1:0",
    keys: [Buffer.alloc(32, 1)],
    stateFile: join(folder, name),
    state: { maxSharedBytes: limits.shared },
    channels: { maxTotalBytes: limits.channels },
  });
  const cache = createCache(node, { name: "bench", maxBytes: limits.cache });
  const channels = Array.from({ length: CHANNELS }, (_, i) => node.channel(`channel-${i}`));
  let received = 0;
  for (const channel of channels) {
    void (async () => {
      for await (const _message of channel.subscribe()) received++;
    })();
  }
  await node.ready();
  if (seeds.length === 0) await fillSharedMap(node, member);
  if (node.members().length <= seeds.length) throw new Error(`${name} has not joined the other members`);
  process.on("disconnect", () => process.exit());
  process.send?.(`${node.address}:${node.port}`);
  await new Promise((resolve) => process.once("message", resolve));

  let written = 0;
  let saves = 0;
  const end = performance.now() + 1000 * Number(values.seconds);
  const evictions = () =>
    Number(node.metrics().find((one) => one.name === "hearsay_cache_evictions_total")?.samples[0]?.value);
  // The load lasts until the cache has evicted values of a tenth of its limit, and the channels have received more than their limit.
  const isFull = () => evictions() * bytes > limits.cache / 10 && received * bytes > 1.2 * limits.channels;
  let isOver = false;
  const repeat = async (/** @type {() => Promise<unknown>} */ step) => {
    while (!isOver) await Promise.all([step(), nextTurn()]);
  };
  const loops = [
    ...Array.from({ length: CACHE_WRITERS }, () => repeat(() => cache.set(`${name}/${written++}`, randomText(bytes)))),
    ...channels.map((channel) => repeat(() => channel.publish(randomText(bytes)))),
    repeat(async () => {
      await node.shared.set("key/0", String(saves++));
      await node.saveState();
      await sleep(1000);
    }),
  ];
  while (performance.now() < end || !isFull()) await sleep(200);
  process.send?.("full");
  await new Promise((resolve) => process.once("message", resolve));
  isOver = true;
  await Promise.all(loops);
  globalThis.gc?.();
  const peak = 1024 * process.resourceUsage().maxRSS;
  process.send?.({ peak, heap: process.memoryUsage().heapUsed, received, saves });
}

/** The next message of a process. Rejects if the process ends first.
 *  @template Message
 *  @param {import("node:child_process").ChildProcess} child
 *  @returns {Promise<Message>} */
function nextMessage(child) {
  return new Promise((resolve, reject) => {
    child.once("message", (message) => resolve(/** @type {Message} */ (message)));
    child.once("exit", (code, signal) => reject(new Error(`a member ended with ${signal ?? code}`)));
  });
}

/** @param {Container} container @param {number} bytes @returns {Promise<Report[]>} */
async function measure({ flags, limits }, bytes) {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-containers-"));
  /** @type {import("node:child_process").ChildProcess[]} */
  const children = [];
  /** @type {string[]} */
  const seeds = [];
  /** @returns {Promise<Report[]>} */
  const step = () => {
    for (const child of children) child.send("next");
    return Promise.all(children.map((child) => nextMessage(child)));
  };
  try {
    for (let i = 0; i < MEMBERS; i++) {
      const member = JSON.stringify({ name: `member-${i}`, seeds, folder, limits, bytes });
      const args = [`--seconds=${values.seconds}`, `--serve=${member}`];
      // Each member would warn that its shared map is full.
      const child = fork(fileURLToPath(import.meta.url), args, {
        execArgv: [...flags, "--expose-gc", "--no-warnings"],
      });
      children.push(child);
      seeds.push(await nextMessage(child));
    }
    await step();
    return await step();
  } finally {
    for (const child of children) child.kill("SIGKILL");
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
  }
}

async function main() {
  const defaults = { cache: 64 * MIB, channels: 64 * MIB, shared: 64 * MIB };
  for (const printed of printedContainers()) {
    if (values.container !== undefined && printed.mebibytes !== Number(values.container)) continue;
    const container = values["default-limits"] ? { ...printed, limits: { ...printed.limits, ...defaults } } : printed;
    for (const bytes of values.bytes.split(",").map(Number)) {
      const reports = await measure(container, bytes);
      const most = (/** @type {keyof Report} */ key) => Math.ceil(Math.max(...reports.map((one) => one[key])) / MIB);
      const least = (/** @type {keyof Report} */ key) => Math.min(...reports.map((one) => one[key]));
      console.log(
        `container of ${container.mebibytes} MiB, values of ${bytes} bytes: peak ${most("peak")} MiB, live heap ${most("heap")} MiB; ` +
          `each member received at least ${least("received")} messages and saved ${least("saves")} times`,
      );
      if (most("peak") >= container.mebibytes) process.exitCode = 1;
    }
  }
}

await (values.serve === undefined ? main() : serve(JSON.parse(values.serve)));
