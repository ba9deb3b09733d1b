// @ts-check
/**
 * Finds processes that a test run has started but not ended. They are recognised by an environment variable that they inherit.
 * Works only on Linux; on other systems nothing is found.
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { setTimeout as after } from "node:timers/promises";

const variable = "HEARSAY_TEST_RUN";
/** Time for processes to end by themselves: ms. */
const graceMs = 10_000;
const scanIntervalMs = 50;

/** Environment for the processes of one run. */
export function markedEnvironment() {
  return { [variable]: `${process.pid}-${Date.now()}` };
}

/**
 * Waits until all processes with this environment have ended, kills those that have not after ten seconds, and returns their
 * command lines.
 * @param {ReturnType<typeof markedEnvironment>} environment
 */
export async function endLeftovers(environment) {
  const remaining = await waitForProcesses(`${variable}=${environment[variable]}`);
  for (const pid of remaining.keys()) kill(pid);
  return [...remaining].map(([pid, command]) => `${command} (process ${pid})`);
}

/**
 * Waits up to ten seconds for the end of all processes whose environment has `mark`. Returns the command lines of those that remain,
 * by process id.
 *
 * A scan misses a process during its `exec`, when Linux shows an empty environment, and a child that starts during the scan. So a
 * process that was found once counts until it has ended, and only two empty scans in a row end the wait.
 * @param {string} mark `NAME=VALUE`
 */
export async function waitForProcesses(mark) {
  /** @type {Map<number, string>} */
  const running = new Map();
  const deadline = performance.now() + graceMs;
  for (let emptyScans = 0; ; await after(scanIntervalMs)) {
    for (const pid of running.keys()) if (hasEnded(pid)) running.delete(pid);
    for (const { pid, command } of processesWith(mark)) running.set(pid, command);
    emptyScans = running.size === 0 ? emptyScans + 1 : 0;
    if (emptyScans === 2 || performance.now() >= deadline) return running;
  }
}

/** @param {number} pid */
function hasEnded(pid) {
  try {
    return /^State:\s+Z/m.test(readFileSync(`/proc/${pid}/status`, "utf8"));
  } catch {
    return true;
  }
}

/** @param {string} mark */
function processesWith(mark) {
  if (!existsSync("/proc/self/environ")) return [];
  const found = [];
  for (const pid of readdirSync("/proc").filter((name) => /^\d+$/.test(name))) {
    try {
      if (!readFileSync(`/proc/${pid}/environ`, "utf8").split("\0").includes(mark)) continue;
      const command = readFileSync(`/proc/${pid}/cmdline`, "utf8").replaceAll("\0", " ").trim();
      found.push({ pid: Number(pid), command });
    } catch {
      // The process has ended in the meantime, or belongs to another user.
    }
  }
  return found;
}

/** @param {number} pid */
function kill(pid) {
  try {
    process.kill(pid, "SIGKILL");
  } catch {
    // The process has ended in the meantime.
  }
}
