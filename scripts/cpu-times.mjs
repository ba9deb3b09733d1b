// @ts-check
/** The CPU time of test files. The workers measure it (`tests/cpu-time-setup.ts`), and `test.mjs` reports it after a whole run. */
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { root } from "./bootstrap.mjs";

/** The unit of times in `/proc`: `USER_HZ` is 100 on all architectures that Node.js supports. */
const ticksPerSecond = 100;

/** The CPU time of this process in seconds. On Linux, it includes the descendants that have ended. */
export function cpuSeconds() {
  const { user, system } = process.cpuUsage();
  const own = (user + system) / 1e6;
  if (process.platform !== "linux") return own;
  // proc_pid_stat(5): the name in field 2 can contain spaces. Fields 16 and 17 are cutime and cstime.
  const stat = readFileSync("/proc/self/stat", "utf8");
  const fromThirdField = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return own + (Number(fromThirdField[13]) + Number(fromThirdField[14])) / ticksPerSecond;
}

/** Creates an empty table for a run, and returns its path.
 *  @param {string} tier */
export function createCpuTable(tier) {
  const table = join(root, ".cache", `cpu-times-${tier}.tsv`);
  mkdirSync(dirname(table), { recursive: true });
  writeFileSync(table, "");
  return table;
}

/** @param {string} table
 *  @param {string} file
 *  @param {number} seconds */
export function addCpuTime(table, file, seconds) {
  appendFileSync(table, `${seconds.toFixed(2)}\t${relative(root, file)}\n`);
}

/** Sorts the table by cost, and prints its first rows and the totals.
 *  @param {string} table
 *  @param {number} count */
export function tellCostliest(table, count) {
  const rows = readFileSync(table, "utf8").split("\n").filter(Boolean);
  rows.sort((a, b) => Number.parseFloat(b) - Number.parseFloat(a));
  writeFileSync(table, rows.map((row) => `${row}\n`).join(""));

  console.log(`costliest files by CPU time (all are in ${relative(root, table)}):`);
  for (const row of rows.slice(0, count)) {
    const [seconds, file] = row.split("\t");
    console.log(`${Number(seconds).toFixed(1).padStart(8)} s  ${file}`);
  }
  const inFiles = rows.reduce((sum, row) => sum + Number.parseFloat(row), 0);
  const inRun = process.platform === "linux" ? `, ${cpuSeconds().toFixed(0)} s in the whole run` : "";
  console.log(`CPU time: ${inFiles.toFixed(0)} s in ${rows.length} files${inRun}`);
}
