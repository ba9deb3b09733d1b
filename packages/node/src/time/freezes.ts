/**
 * Tells a freeze of the process from a stall that the program has caused. A computation shows as CPU time. A synchronous wait, such as
 * `execFileSync`, differs from a freeze only in that other threads run meanwhile. The first stall that may be such a wait starts a thread
 * that watches the later ones.
 */
import { performance } from "node:perf_hooks";
import { Worker } from "node:worker_threads";
import { withoutContext } from "../api/async-context.ts";

/** The interval of the watching thread: ms. A freeze can seem longer by this time. */
const TICK_MS = 500;

/** Adds up the time in which the thread has run. A tick that takes twice its time spans a freeze. */
const watcherSource = `
  const { workerData: watched } = require("node:worker_threads");
  let at = performance.now();
  setInterval(() => {
    const ms = performance.now() - at;
    at += ms;
    if (ms < ${2 * TICK_MS}) Atomics.add(watched, 0, BigInt(Math.round(ms)));
  }, ${TICK_MS});`;

/** The total time in which the watching thread has run: ms. Undefined before its start. */
let watched: BigInt64Array | undefined;

/** Without this thread, such as under the permission model, each synchronous wait counts as a freeze. */
function startWatcher(): void {
  try {
    watched = new BigInt64Array(new SharedArrayBuffer(BigInt64Array.BYTES_PER_ELEMENT));
    // Without the program's flags and variables, the thread loads none of its preloads.
    const options = { eval: true, workerData: watched, execArgv: [], env: {} };
    withoutContext(() => new Worker(watcherSource, options).on("error", () => {}).unref());
  } catch {}
}

function readTotals() {
  const { user, system } = process.cpuUsage();
  return {
    ms: process.uptime() * 1000,
    cpuMs: (user + system) / 1000,
    idleMs: performance.eventLoopUtilization().idle,
    watchedMs: watched ? Number(Atomics.load(watched, 0)) : 0,
  };
}

/** Returns a function that tells whether the process has been frozen for longer than a limit since this call. */
export function measureFreeze(): (limitMs: number) => boolean {
  const before = readTotals();
  return (limitMs) => {
    const after = readTotals();
    // The CPU time includes other threads, so an idle event loop decides. Bun and Deno report no idle time.
    if (after.idleMs - before.idleMs > limitMs) return true;
    const runningMs = Math.max(after.cpuMs - before.cpuMs, after.watchedMs - before.watchedMs);
    const mayBeFrozen = after.ms - before.ms - runningMs > limitMs;
    if (mayBeFrozen && !watched) startWatcher();
    return mayBeFrozen;
  };
}
