/** Runs before each test file: in a whole run, records the file's CPU time, including its imports and its child processes. */
import { afterAll, expect } from "vitest";
import { addCpuTime, cpuSeconds } from "../scripts/cpu-times.mjs";

const table = process.env.HEARSAY_CPU_TABLE;
if (table) {
  const before = cpuSeconds();
  const file = expect.getState().testPath ?? "";
  // Vitest calls these hooks in reverse order, so the file's own hooks have ended its processes by then.
  afterAll(() => addCpuTime(table, file, cpuSeconds() - before));
}
