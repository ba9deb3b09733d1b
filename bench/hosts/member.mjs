// @ts-check
/**
 * Members in one process, for the benchmarks of lost machines and of large pools. Its argument is a JSON list of their options. With
 * `--paced` after it, they wait for the command `start`. Prints `ready`, and `joined NAME`, `failed NAME` or `heard NAME` for each event of
 * each member. Each line of its input is one of `commands`.
 */
import { createServer, request } from "node:http";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

// The bundle, which starts faster than the packages.
/** @type {typeof import("../../packages/hearsay/dist/index.js")} */
const { createNode } = await import(new URL("../../dist/index.js", import.meta.url).href);

/** @type {import("../../packages/hearsay/dist/index.js").HearsayNode[]} */
const nodes = [];
let lines = "";

/** Lines of one turn of the event loop are written together, because each write to a pipe blocks the process. */
function print(/** @type {string} */ line) {
  if (lines === "") {
    setImmediate(() => {
      process.stdout.write(lines);
      lines = "";
    });
  }
  lines += `${line}\n`;
}

const isPaced = process.argv[3] === "--paced";
const unstarted = JSON.parse(process.argv[2] ?? "[]");

async function startOne(/** @type {object} */ options) {
  // In the benchmarks of lost machines, the same members fail again and again.
  const node = await createNode({ ...options, insecure: true, ...(!isPaced && { flapDamping: false }) });
  for (const { name } of node.alive()) print(`joined ${name}`);
  node.on("member-join", ({ name }) => print(`joined ${name}`));
  node.on("member-failed", ({ name }) => print(`failed ${name}`));
  node.on("user-event", ({ name }) => print(`heard ${name}`));
  nodes.push(node);
}

/** Starts the next members at the same time, so that their joins share packets. */
async function start(/** @type {number} */ count) {
  await Promise.all(unstarted.splice(0, count).map(startOne));
}

if (!isPaced) for (const options of unstarted) await startOne(options);
print("ready");

/** @returns {Promise<boolean>} whether the server has answered within a second */
function ask(/** @type {string | undefined} */ host) {
  return new Promise((resolve) => {
    if (host === undefined) return resolve(false);
    request({ host, port: 80, signal: AbortSignal.timeout(1000) }, (response) => {
      response.resume().on("end", () => resolve(true));
    })
      .on("error", () => resolve(false))
      .end();
  });
}

/** @type {Record<string, (number: number) => unknown>} */
const commands = {
  start,
  /** Counts each node and the members that it would choose, so a member counts only after its start. */
  alive: () => nodes.reduce((sum, node) => sum + 1 + node.alive().length, 0),
  say: () => void nodes[0]?.userEvent("message", new Uint8Array(64)),
  packets: () => nodes.reduce((sum, node) => sum + node.stats().packetsSent, 0),
  block: (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms),
  serve: () => void createServer((_, response) => response.end("ok")).listen(80, nodes[0]?.address),
  /** Sends 200 requests a second, each to a random member of `alive()`. Returns the number of failed ones. */
  async route(ms) {
    const answers = [];
    for (const began = performance.now(); answers.length < ms / 5; await sleep(5)) {
      while (answers.length < Math.min(ms, performance.now() - began) / 5) {
        const alive = nodes[0]?.alive() ?? [];
        answers.push(ask(alive[Math.floor(Math.random() * alive.length)]?.address));
      }
    }
    return (await Promise.all(answers)).filter((isAnswered) => !isAnswered).length;
  },
};

for await (const line of createInterface({ input: process.stdin })) {
  const [command = "", number] = line.split(" ");
  print(`done ${await commands[command]?.(Number(number))}`);
}
process.exit();
