/** Tests the counter log on a real disk: one line for each commit, no addition lost or counted twice. */

import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { realDisk } from "@hearsay/node/disk/disk";
import { afterAll, expect, test, vi } from "vitest";
import type { LogOwner } from "../../state/node/store/table-log.ts";
import { CounterTable } from "../protocol/table/counter-table.ts";
import { CounterLog, readCounterLog } from "./counter-log.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-counts-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
let files = 0;
const problems: string[] = [];
const owner: LogOwner = {
  disk: realDisk,
  now: () => performance.now(),
  problem: ({ message }) => problems.push(message),
  requireOwnership: async () => {},
  savedChanges: () => 0,
};

async function begin(path = join(folder, `${++files}`)) {
  const table = new CounterTable({ writer: "a", counterGeneration: files });
  const log = new CounterLog(path, table, owner);
  await log.onSaved();
  return { path, table, log, lines: () => readFileSync(path, "utf8").split("\n").slice(0, -1) };
}

/** The counters according to the file alone. */
async function restored(path: string): Promise<CounterTable> {
  const { generations } = await readCounterLog(path, realDisk);
  const table = new CounterTable({ writer: "reader", counterGeneration: 1 });
  for (const generation of generations) table.merge(generation);
  return table;
}

test("the additions since the last commit are written as one line", async () => {
  const { path, table, log, lines } = await begin();
  for (let i = 0; i < 100; i++) table.add(i % 2 ? "odd" : "even", 1);
  await log.commit();
  expect(lines()).toHaveLength(1);
  table.add("odd", -7);
  await log.commit();
  expect(lines()).toHaveLength(2);
  const seen = await restored(path);
  expect([seen.value("odd"), seen.value("even")]).toEqual([43n, 50n]);
  await log.close();
  expect(lines()).toHaveLength(2);
});

test("received changes stay in the log until the state file has them, and a large fetch does not fill it", async () => {
  const path = join(folder, `${++files}`);
  const table = new CounterTable({ writer: "a", counterGeneration: 1 });
  const peer = new CounterTable({ writer: "b", counterGeneration: 1 });
  let [savedChanges, saved] = [0, [...table.deltas()]];
  const log = new CounterLog(path, table, { ...owner, savedChanges: () => savedChanges });
  await log.onSaved();
  async function receive(name: string) {
    peer.add(name, 1);
    table.merge(peer.deltaOf(peer.ownId, table.versionOf(peer.ownId))!);
    await log.commit();
  }
  await receive("early");
  [savedChanges, saved] = [table.changes, [...table.deltas()]];
  await receive("late");
  table.add("forgotten", 1);
  await log.commit();
  table.drop(({ counter }) => counter === "forgotten");
  await receive("last");
  expect(readFileSync(path, "utf8")).not.toMatch(/early|forgotten/);
  const next = new CounterTable({ writer: "a", counterGeneration: 2 });
  for (const delta of saved) next.merge(delta);
  for (const line of (await readCounterLog(path, realDisk)).generations) next.merge(line);
  expect(next.names()).toEqual(["early", "late", "last"]);

  const tallies = Array.from({ length: 100 }, (_, i) => ({
    counter: `${i}`.repeat(60),
    plus: 1,
    minus: 0,
    version: i + 1,
  }));
  for (let i = 0; i < 500; i++) table.merge({ id: `${i}`.padStart(16, "0"), writer: "", from: 0, to: 100, tallies });
  await log.commit();
  expect(statSync(path).size).toBeLessThan(4.1 * 2 ** 20);

  // The full log skips a change that arrives during a save, so a further save is due.
  const snapshot = table.changes;
  await receive("during the save");
  savedChanges = snapshot;
  expect(log.isSaveDue(2 ** 30)).toBe(true);
  savedChanges = table.changes;
  expect(log.isSaveDue(2 ** 30)).toBe(false);
  await log.close();
});

test("a new run continues the log, and empties it after its first save", async () => {
  const { path, table, log } = await begin();
  table.add("n", 3);
  await log.commit();
  await log.close();
  const nextTable = new CounterTable({ writer: "a", counterGeneration: 0 });
  const next = new CounterLog(path, nextTable, owner);
  nextTable.add("n", 4);
  await next.commit();
  expect((await restored(path)).value("n")).toBe(7n);
  await next.onSaved();
  expect((await restored(path)).value("n")).toBe(4n);
  await next.close();
});

test("a log truncated at any point has the state of its complete lines", async () => {
  const { path, table, log } = await begin();
  for (let i = 0; i < 4; i++) {
    table.add("n", 1);
    await log.commit();
  }
  await log.close();
  const whole = readFileSync(path);
  const ends = [...whole.keys()].filter((i) => whole[i] === 10);
  for (let length = 0; length <= whole.length; length += 7) {
    const cut = join(folder, "cut");
    writeFileSync(cut, whole.subarray(0, length));
    const { generations, lostBytes, isDamaged } = await readCounterLog(cut, realDisk);
    const complete = ends.filter((end) => end < length);
    expect([generations.length, lostBytes]).toEqual([complete.length, length - (complete.at(-1) ?? -1) - 1]);
    expect(isDamaged).toBe(false);
  }
  // Damage in the middle only loses its own line.
  for (let i = 0; i < whole.length; i += 7) {
    const changed = Buffer.from(whole);
    changed[i] = 0;
    writeFileSync(join(folder, "cut"), changed);
    const { generations, lostBytes, isDamaged } = await readCounterLog(join(folder, "cut"), realDisk);
    const hit = ends.includes(i) && i !== ends.at(-1) ? 2 : 1;
    expect(generations.length, `byte ${i}`).toBe(4 - hit);
    expect([lostBytes > 0, isDamaged]).toEqual([true, i !== whole.length - 1]);
  }
});

test("if another process has used the same generation, the new one is written completely", async () => {
  const { path, table, log } = await begin();
  table.add("n", 1);
  await log.commit();
  const former = table.ownId;
  const tallies = [{ counter: "n", plus: 50, minus: 0, version: 9 }];
  table.merge({ id: former, writer: "a", from: 0, to: 9, tallies });
  table.add("n", 1);
  await log.commit();
  await log.close();
  expect(table.ownId).not.toBe(former);
  expect((await restored(path)).contribution("a", "n")).toBe(table.contribution("a", "n"));
});

test("many small additions do not make a large file", async () => {
  const name = "n".repeat(128);
  const { path, table, log } = await begin();
  for (let i = 0; i < 5500; i++) {
    table.add(name, 1);
    await log.commit();
  }
  await log.close();
  expect(statSync(path).size).toBeLessThan(1_100_000);
  expect((await restored(path)).value(name)).toBe(5500n);
});

/** Whether this process has the file open. Only Linux lists open files. */
function isOpen(path: string): boolean {
  const targetOf = (fd: string) => {
    try {
      return readlinkSync(`/proc/self/fd/${fd}`);
    } catch {
      return undefined;
    }
  };
  return readdirSync("/proc/self/fd").some((fd) => targetOf(fd) === realpathSync(path));
}

test("a problem that lasts is reported once, although each write fails", async () => {
  const home = join(folder, "home");
  mkdirSync(home);
  const { table, log } = await begin(join(home, "log"));
  rmSync(home, { recursive: true });
  const before = problems.length;
  vi.spyOn(performance, "now").mockReturnValue(performance.now() + 2000);
  for (let i = 0; i < 3; i++) {
    table.add("n", 1);
    await expect(log.commit()).rejects.toThrow();
  }
  vi.restoreAllMocks();
  expect(problems.slice(before)).toEqual([
    expect.stringContaining("was removed while in use"),
    expect.stringContaining("cannot be written"),
  ]);
  await log.close();
});

test("a folder, and a file that is too large for a log, are refused", async () => {
  const large = join(folder, "large");
  writeFileSync(large, "");
  truncateSync(large, 64 * 1024 * 1024 + 1);
  await expect(readCounterLog(large, realDisk)).rejects.toThrow(
    "is larger than 64 MiB; check that the file is a counter log",
  );
  rmSync(large);
  await expect(readCounterLog(folder, realDisk)).rejects.toThrow("is not a regular file");
});

test("each time that a log is removed is reported", async () => {
  const { path, table, log } = await begin();
  const before = problems.length;
  const now = vi.spyOn(performance, "now");
  for (let i = 1; i <= 2; i++) {
    rmSync(path);
    now.mockReturnValue(performance.now() + 2000);
    table.add("n", 1);
    await log.commit();
  }
  vi.restoreAllMocks();
  expect(problems.slice(before)).toHaveLength(2);
  if (process.platform === "linux") expect(isOpen(path)).toBe(true);
  await log.close();
  if (process.platform === "linux") expect(isOpen(path)).toBe(false);
});

test("a removed log is written again completely", async () => {
  const { path, table, log } = await begin();
  table.add("n", 1);
  await log.commit();
  rmSync(path);
  // The file is checked once a second.
  vi.spyOn(performance, "now").mockReturnValue(performance.now() + 2000);
  table.add("n", 1);
  await log.commit();
  vi.restoreAllMocks();
  expect((await restored(path)).value("n")).toBe(2n);
  expect(problems.join()).toContain("was removed while in use");
  await log.close();
});
