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
  const mark = `${variable}=${environment[variable]}`;
  let isClear = false;
  for (const started = Date.now(); ; await after(200)) {
    const found = processesWith(mark);
    // Check twice: a single scan may miss a process whose parent ends at that moment.
    if (found.length === 0 && isClear) return [];
    isClear = found.length === 0;
    if (isClear) continue;
    if (Date.now() - started < graceMs) continue;
    for (const { pid } of found) kill(pid);
    return found.map(({ pid, command }) => `${command} (process ${pid})`);
  }
}

/** The running processes whose environment has `mark`.
 *  @param {string} mark `NAME=VALUE` */
export function processesWith(mark) {
  if (!existsSync("/proc/self/environ")) return [];
  const found = [];
  for (const pid of readdirSync("/proc").filter((name) => /^\d+$/.test(name))) {
    try {
      if (!readFileSync(`/proc/${pid}/environ`, "utf8").split("\0").includes(mark)) continue;
      const command = readFileSync(`/proc/${pid}/cmdline`, "utf8").replaceAll("\0", " ").trim();
      // A process without a command line is a zombie, which has already ended.
      if (command !== "") found.push({ pid: Number(pid), command });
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
