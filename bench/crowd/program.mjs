// @ts-check
/** The guest as a program with a node. Each message of the parent names one of `commands`, and gets its result. */
import { readFileSync } from "node:fs";

const { library, options, hasRing } = JSON.parse(process.argv[2] ?? "");
/** @type {typeof import("hearsay")} */
const { createNode } = await import(library);
const node = await createNode({ ...options, insecure: true });
if (hasRing) node.ring();

const threadCpuMs = () => Number.parseInt(readFileSync("/proc/thread-self/schedstat", "utf8"), 10) / 1e6;

/** Resolves to the most CPU time of this thread between two ticks of a timer during the work: ms.
 *  @param {() => Promise<unknown>} work */
async function longestTurn(work) {
  let last = threadCpuMs();
  let longest = 0;
  const tick = () => {
    const now = threadCpuMs();
    longest = Math.max(longest, now - last);
    last = now;
  };
  const timer = setInterval(tick, 20);
  await work();
  clearInterval(timer);
  tick();
  return longest;
}

/** The clock also counts other processes, and the CPU time other threads, so the lower one holds. @param {() => unknown} call */
function durationMs(call) {
  const cpu = process.cpuUsage();
  const began = performance.now();
  call();
  const { user, system } = process.cpuUsage(cpu);
  return Math.min(performance.now() - began, (user + system) / 1000);
}

const commands = {
  join: (/** @type {string} */ seed) => longestTurn(() => node.join([seed]).then(() => node.ready())),
  aliveCount: () => node.stats().alive,
  alive: () => durationMs(() => node.alive({ role: "web" })),
  owner: () => durationMs(() => node.owner("key")),
};
/** @typedef {keyof typeof commands} Command */

process.on("message", async (/** @type {[Command, string]} */ [command, argument]) => {
  process.send?.(await commands[command](argument));
});
process.on("disconnect", () => process.exit());
process.send?.(0);
