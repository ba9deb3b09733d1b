/** Kills a process again and again while it writes a snapshot: only the last line may be lost. */
import { spawn } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, statSync } from "node:fs";
import type { FileHandle } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { Rng } from "@hearsay/core";
import { afterAll, describe, expect, test } from "vitest";
import { type Disk, realDisk } from "../disk/disk.ts";
import { openSnapshot, type Snapshot } from "./snapshot.ts";

/** The program of a separate process, with the built package. */
const built = fileURLToPath(new URL("../../dist/snapshot/snapshot.js", import.meta.url));
const ROUNDS = 5;
/** The file is compacted about every dozen steps. */
const COMPACT_BYTES = 400;
/** Times of which the events are remembered. */
const WINDOW = 4;

const folder = mkdtempSync(join(tmpdir(), "hearsay-torture-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** Step n: a member moves to port n, event n is seen, and the clocks have the time n. Also runs in the other process. */
async function takeStep(snapshot: Snapshot, n: number, window: number): Promise<void> {
  if (n % 9 === 0) snapshot.notAlive(`node ${n % 7}`);
  else snapshot.alive(`node ${n % 7}`, "10.0.0.1", (n % 65_535) + 1);
  snapshot.seenEvent(n, n.toString(16).padStart(16, "0"));
  snapshot.clocks({ memberTime: n, eventTime: n, queryTime: n, eventsFrom: Math.max(n - window, 1) });
  await snapshot.flush();
}

/** Prints the number of each step whose lines were passed to the system. */
const child = `
import { openSnapshot } from ${JSON.stringify(built)};
import { writeSync } from "node:fs";
${takeStep}
const [, path, from] = process.argv;
const snapshot = await openSnapshot(path, { rejoinAfterLeave: false, compactAtBytes: ${COMPACT_BYTES} });
snapshot.onProblem = (error) => { writeSync(1, "PROBLEM " + error.message + "\\n"); };
for (let n = Number(from); ; n++) {
  await takeStep(snapshot, n, ${WINDOW});
  writeSync(1, n + "\\n");
}
`;

/** The living members after step n, oldest first. */
function expected(n: number): Map<string, number> {
  const alive = new Map<string, number>();
  for (let i = 1; i <= n; i++) {
    if (i % 9 === 0) alive.delete(`node ${i % 7}`);
    else alive.set(`node ${i % 7}`, (i % 65_535) + 1);
  }
  return alive;
}

async function check(path: string, acknowledged: number): Promise<void> {
  const size = statSync(path).size;
  expect(size).toBeLessThan(COMPACT_BYTES * 3);
  const snapshot = await openSnapshot(path, { rejoinAfterLeave: false });
  const problems: Error[] = [];
  snapshot.onProblem = (error) => problems.push(error);
  expect(problems).toEqual([]);
  const { clocks, members, seenEvents } = snapshot.restored;
  await snapshot.close();
  // All acknowledged steps are in the file, and possibly a part of the next one.
  const time = clocks?.memberTime ?? 0;
  expect([acknowledged, acknowledged + 1]).toContain(time);
  // All events without a gap. The line of the last event may be there before that of the clock.
  const { fromTime, hashes } = seenEvents!;
  const seen = [...hashes.keys()].sort((a, b) => a - b);
  expect(fromTime).toBeGreaterThan(time - WINDOW - 2);
  expect(seen).toEqual(Array.from({ length: seen.length }, (_, i) => fromTime + i));
  expect([acknowledged, acknowledged + 1]).toContain(seen.at(-1));
  const found = new Map(members.map(({ name, port }) => [name, port]));
  const possible = [acknowledged, acknowledged + 1].map((n) => sorted(expected(n)));
  expect(possible).toContainEqual(sorted(found));
}

test("the process ends between any two calls of a rewrite", async () => {
  let left = 0;
  for (let calls = 0; ; calls++) {
    const path = join(folder, `between-${calls}`);
    const { steps, isStopped } = await runUntil(path, calls);
    if (existsSync(`${path}.compact`)) left++;
    await check(path, steps);
    if (!isStopped) break;
  }
  expect(left).toBeGreaterThan(0);
});

/** Runs through two compactions, or ends after this number of file system calls. */
async function runUntil(path: string, calls: number): Promise<{ steps: number; isStopped: boolean }> {
  let isOpen = false;
  let rewrites = 0;
  let stop = () => {};
  const stopped = new Promise<"stopped">((resolve) => (stop = () => resolve("stopped")));
  const handles: FileHandle[] = [];
  const counted = Object.entries(realDisk).map(([name, call]) => [
    name,
    async (...args: unknown[]) => {
      if (isOpen && calls-- === 0) stop();
      if (calls < 0) return new Promise(() => {});
      const result: unknown = await call(...args);
      if (name === "rename") rewrites++;
      if (name === "open") handles.push(result as FileHandle);
      return result;
    },
  ]);
  const disk = Object.fromEntries(counted) as Disk;
  const snapshot = await openSnapshot(path, { rejoinAfterLeave: false, compactAtBytes: COMPACT_BYTES, disk });
  isOpen = true;
  for (let steps = 0; ; steps++) {
    const isStopped = (await Promise.race([takeStep(snapshot, steps + 1, WINDOW), stopped])) === "stopped";
    if (!isStopped && rewrites < 2) continue;
    await Promise.all(handles.map((handle) => handle.close().catch(() => {})));
    return { steps: isStopped ? steps : steps + 1, isStopped };
  }
}

describe.skipIf(!existsSync(built))("kill -9", () => {
  test("at any moment", async () => {
    const path = join(folder, "any");
    const rng = new Rng(4);
    let last = 0;
    for (let round = 0; round < ROUNDS; round++) {
      const done = await run(path, last + 1, { steps: 1 + rng.below(150), microseconds: rng.below(2000) });
      expect(done).toBeGreaterThan(last);
      last = done;
      await check(path, last);
    }
  });
});

function sorted(map: ReadonlyMap<string, number>): [string, number][] {
  return [...map].sort(([a], [b]) => (a < b ? -1 : 1));
}

/** Resolves to the last step that was acknowledged before the end. */
function run(path: string, from: number, death: { steps: number; microseconds: number }): Promise<number> {
  return new Promise((resolve, reject) => {
    const writer = spawn(process.execPath, ["--input-type=module", "-e", child, path, `${from}`], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    let text = "";
    let killed = false;
    writer.stdout.setEncoding("utf8").on("data", (more: string) => {
      text += more;
      if (text.includes("PROBLEM")) reject(new Error(text.slice(text.indexOf("PROBLEM"))));
      if (killed || !text.includes(`\n${from + death.steps}\n`)) return;
      killed = true;
      const until = performance.now() + death.microseconds / 1000;
      while (performance.now() < until) {
        // A timer is too coarse to end the process between any two system calls.
      }
      writer.kill("SIGKILL");
    });
    writer.on("error", reject);
    writer.on("close", (code, signal) => {
      if (signal !== "SIGKILL") reject(new Error(`ended with ${code ?? signal}: ${text}`));
      const whole = text.slice(0, text.lastIndexOf("\n") + 1).trim();
      resolve(whole === "" ? from - 1 : Number(whole.split("\n").at(-1)));
    });
  });
}
