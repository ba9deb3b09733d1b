/** Simulations that need more heap than this process has: a script stands in for the `hearsay` command. */
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import os, { tmpdir } from "node:os";
import { join } from "node:path";
import { getHeapStatistics } from "node:v8";
import { afterAll, afterEach, beforeAll, beforeEach, expect, test, vi } from "vitest";
import { runWithMoreHeap } from "./heap.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-heap-"));
const script = join(folder, "hearsay.mjs");
const own = process.argv;
beforeAll(() => {
  // Its exit code shows whether it has more heap.
  writeFileSync(
    script,
    `import { writeFileSync } from "node:fs";
    const [, , what] = process.argv;
    const isLarger = process.execArgv.includes("--max-old-space-size=" + process.env.HEARSAY_SIM_HEAP);
    if (what === "wait") {
      process.on("SIGINT", () => process.exit(isLarger ? 130 : 1));
      setTimeout(() => process.exit(1), 60_000);
      writeFileSync("${folder}/waits", "");
    } else if (what === "crash") process.kill(process.pid, "SIGKILL");
    else process.exit(isLarger ? 7 : 1);`,
  );
});
beforeEach(() => {
  // A machine with memory for any heap.
  vi.spyOn(os, "totalmem").mockReturnValue(2 ** 50);
  syncBuiltinESMExports();
});
afterEach(() => {
  process.argv = own;
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});
afterAll(() => rmSync(folder, { recursive: true }));

async function run(what: string, env = {}, more = 2, ownsProcess = true) {
  process.argv = [own[0]!, script, what];
  let err = "";
  const io = { out: () => {}, err: (text: string) => void (err += text), env, ownsProcess };
  const megabytes = Math.floor(getHeapStatistics().heap_size_limit / 1024 / 1024);
  return [await runWithMoreHeap(io, 0, megabytes + more), err];
}

test("runs again in a process with more heap, and returns its exit code", async () => {
  expect(await run("end")).toEqual([7, ""]);
  expect(await run("crash")).toEqual([1, "the simulation was killed by SIGKILL; it may have run out of memory\n"]);
  // Not if the heap is large enough, nor for a program that calls the command line.
  expect(await run("end", {}, -9)).toEqual([undefined, ""]);
  expect(await run("end", {}, 2, false)).toEqual([undefined, ""]);
  // Never in a third process.
  expect(await run("end", { HEARSAY_SIM_HEAP: "1" })).toEqual([undefined, ""]);
});

test("passes signals on", async () => {
  const ended = run("wait");
  await expect.poll(() => existsSync(join(folder, "waits"))).toBe(true);
  process.emit("SIGINT");
  expect(await ended).toEqual([130, ""]);
  expect(process.listenerCount("SIGINT")).toBe(0);
});
