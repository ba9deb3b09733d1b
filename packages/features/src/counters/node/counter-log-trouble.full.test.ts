/**
 * Tests the counter log with full disks and with other processes that change the file: no addition that was reported as written
 * may be missing.
 */

import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Disk, realDisk } from "@hearsay/node/disk/disk";
import { afterAll, afterEach, beforeEach, expect, test, vi } from "vitest";
import { windowsDisk } from "../../../../node/src/testing/windows-files.ts";
import { CounterTable } from "../protocol/table/counter-table.ts";
import { CounterLog, readCounterLog } from "./counter-log.ts";

/** The free bytes of the disk. */
const disk = { left: Number.POSITIVE_INFINITY };

/** As the system does, a write that does not fit is cut short, and the next one fails. */
function withLimit(base: Disk): Disk {
  return {
    ...base,
    async open(...args) {
      const file = await base.open(...args);
      const write = file.write.bind(file);
      file.write = async (data, offset, length, position) => {
        if (disk.left === 0) throw Object.assign(new Error("full"), { code: "ENOSPC" });
        const fitting = Math.min(disk.left, length);
        disk.left -= fitting;
        return write(data, offset, fitting, position);
      };
      file.writeFile = async (data) => {
        for (let at = 0; at < data.length; ) at += (await file.write(data, at, data.length - at, null)).bytesWritten;
      };
      return file;
    },
  };
}

const folder = fs.mkdtempSync(join(tmpdir(), "hearsay-counts-"));
afterAll(() => fs.rmSync(folder, { recursive: true, force: true }));
/** A long name, which fills files quickly. */
const name = "n".repeat(128);
let files = 0;
let problems: string[] = [];
let now = performance.now();

beforeEach(() => {
  problems = [];
  vi.spyOn(performance, "now").mockImplementation(() => now);
});
afterEach(() => {
  disk.left = Number.POSITIVE_INFINITY;
  vi.restoreAllMocks();
});

async function begin(base = realDisk) {
  const path = join(folder, `${++files}`);
  const table = new CounterTable({ writer: "a", counterGeneration: files });
  const log = new CounterLog(path, table, {
    disk: withLimit(base),
    now: () => performance.now(),
    problem: ({ message }) => problems.push(message),
    requireOwnership: async () => {},
    savedChanges: () => 0,
  });
  await log.onSaved();
  const add = (amount = 1) => {
    table.add(name, amount);
    return log.commit();
  };
  return { path, log, add };
}

/** The counters according to the file alone. */
async function restored(path: string): Promise<bigint> {
  const { generations } = await readCounterLog(path, realDisk);
  const table = new CounterTable({ writer: "reader", counterGeneration: 1 });
  for (const generation of generations) expect(["news", "known"]).toContain(table.merge(generation));
  return table.value(name);
}

/** A folder has the path of the temporary file. */
function block(path: string): () => void {
  fs.mkdirSync(`${path}.new/x`, { recursive: true });
  return () => fs.rmSync(`${path}.new`, { recursive: true });
}

const openFiles = () => fs.readdirSync("/proc/self/fd").length;

test("a line that does not fit on the disk leaves no part behind, and is written with the next one", async () => {
  const { path, log, add } = await begin();
  await add();
  const before = fs.readFileSync(path);
  disk.left = 20;
  await expect(add()).rejects.toMatchObject({ code: "ENOSPC" });
  expect(fs.readFileSync(path)).toEqual(before);
  await expect(add()).rejects.toMatchObject({ code: "ENOSPC" });
  expect(problems).toEqual([expect.stringContaining("the disk is full")]);
  disk.left = Number.POSITIVE_INFINITY;
  await add();
  expect(await restored(path)).toBe(4n);
  await log.close();
});

test("a full disk during compaction: the old file remains complete", async () => {
  const { path, log, add } = await begin();
  await add();
  fs.truncateSync(path, 5);
  now += 2000;
  disk.left = 20;
  await expect(add()).rejects.toMatchObject({ code: "ENOSPC" });
  // Nothing counts as written before the file is complete again.
  await expect(add()).rejects.toMatchObject({ code: "ENOSPC" });
  expect(fs.existsSync(`${path}.new`)).toBe(false);
  disk.left = Number.POSITIVE_INFINITY;
  await add();
  expect(await restored(path)).toBe(4n);
  await add();
  expect(await restored(path)).toBe(5n);
  expect(problems).toHaveLength(2);
  await log.close();
});

test("if a removed log cannot be created again, writes fail and no file stays open", async () => {
  const { path, log, add } = await begin();
  await add();
  const unblock = block(path);
  fs.rmSync(path);
  now += 2000;
  const open = openFiles();
  for (let i = 0; i < 5; i++) await expect(add()).rejects.toThrow();
  expect(openFiles()).toBe(open - 1);
  expect(fs.existsSync(path)).toBe(false);
  unblock();
  await add();
  expect([await restored(path), openFiles()]).toEqual([7n, open]);
  await log.close();
  expect(openFiles()).toBe(open - 1);
});

test("if compaction fails, the log grows, the problem is reported, and it is compacted later", async () => {
  const { path, log, add } = await begin();
  const unblock = block(path);
  while (fs.statSync(path).size < 1024 * 1024 + 1000) await add();
  expect(problems).toEqual([expect.stringContaining("keeps growing because it cannot be compacted")]);
  const counted = await restored(path);
  unblock();
  while (fs.statSync(path).size > 1000) await add();
  expect((await restored(path)) > counted).toBe(true);
  const size = fs.statSync(path).size;
  await add();
  expect(fs.statSync(path).size).toBeGreaterThan(size);
  await log.close();
});

test("if the log is moved or replaced, a new one is created; the other file is not changed", async () => {
  const { path, log, add } = await begin();
  await add();
  fs.renameSync(path, `${path}.old`);
  now += 2000;
  await add();
  expect([await restored(path), await restored(`${path}.old`)]).toEqual([2n, 1n]);
  fs.writeFileSync(`${path}.other`, "another's\n");
  fs.renameSync(`${path}.other`, path);
  now += 2000;
  await add();
  expect(await restored(path)).toBe(3n);
  expect(problems).toEqual([expect.stringContaining("was removed"), expect.stringContaining("was replaced")]);
  await log.close();
});

test("by the rules of Windows: truncated after a full disk, and compacted", async () => {
  const { path, log, add } = await begin(windowsDisk());
  await add();
  disk.left = 20;
  await expect(add()).rejects.toMatchObject({ code: "ENOSPC" });
  disk.left = Number.POSITIVE_INFINITY;
  await add();
  expect([await restored(path), problems]).toEqual([3n, [expect.stringContaining("the disk is full")]]);
  const large = 1024 * 1024;
  while (fs.statSync(path).size < large - 1000) await add();
  const counted = await restored(path);
  while (fs.statSync(path).size > 1000) await add();
  expect((await restored(path)) > counted).toBe(true);
  await log.close();
});

test("a symbolic link at the path of the temporary file is not followed", async () => {
  const { path, log, add } = await begin();
  const victim = join(folder, "victim");
  fs.writeFileSync(victim, "precious");
  fs.symlinkSync(victim, `${path}.new`);
  fs.rmSync(path);
  now += 2000;
  await add();
  expect([fs.readFileSync(victim, "utf8"), await restored(path)]).toEqual(["precious", 1n]);
  await log.close();
});
