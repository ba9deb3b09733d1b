/** Tests the state file with protocol machines without a network: restored before the start, and saved after changes. */

import { copyFileSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Rng } from "@hearsay/core";
import { realDisk } from "@hearsay/node/disk/disk";
import { systemTime } from "@hearsay/node/time/scheduler";
import { SerialQueue } from "@hearsay/node/time/serial-queue";
import { afterAll, afterEach, expect, test, vi } from "vitest";
import { fileVersion } from "../../../../../node/src/testing/file-version.ts";
import { counterLogFormat } from "../../../counters/node/counter-log.ts";
import { CounterTable } from "../../../counters/protocol/table/counter-table.ts";
import { ReplicatedState } from "../../protocol/replicated-state.ts";
import { inspect } from "../../protocol/testing/internals.ts";
import { readStateFile, writeStateFile } from "./state-file.ts";
import { statePaths } from "./state-paths.ts";
import { StateStore } from "./state-store.ts";

const disk = vi.hoisted(() => ({ isFull: false }));

/** Simulates a full disk: only the empty lock can be created, and existing files can be read. */
vi.mock("node:fs/promises", async (original) => {
  const real = await original<typeof import("node:fs/promises")>();
  const open: typeof real.open = async (path, flags, mode) => {
    if (disk.isFull && flags !== "r" && !String(path).includes(".lock-"))
      throw Object.assign(new Error("full"), { code: "ENOSPC" });
    return real.open(path, flags, mode);
  };
  return { ...real, open };
});

const folder = mkdtempSync(join(tmpdir(), "hearsay-store-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
afterEach(() => vi.restoreAllMocks());
let files = 0;
const freshPath = () => join(folder, `${++files}`);
let lives = 1;
const value = Uint8Array.of(1);

/** The parts of a protocol machine that the store uses. */
function machine() {
  const state = new ReplicatedState({ name: "a", generation: ++lives, rng: new Rng(1) });
  const counters = new CounterTable({ writer: "a", counterGeneration: lives });
  return { state, counters, run: (command: () => void) => command() };
}

async function open(file: string, saveIntervalMs = 3_600_000, lines: string[] = []) {
  const log = (_: object, line: string) => void lines.push(line);
  const logger = { trace: log, debug: log, info: log, warn: log, error: log };
  return StateStore.open({
    paths: await statePaths(file, realDisk),
    queues: { logs: new SerialQueue(), saves: new SerialQueue() },
    saveIntervalMs,
    logFormat: counterLogFormat,
    logger,
    disk: realDisk,
    logDisk: realDisk,
    time: systemTime,
  });
}

async function begin(...options: Parameters<typeof open>) {
  const store = await open(...options);
  const made = machine();
  await store.begin(made);
  return { store, ...made };
}

test("shared keys, counters and the generation are restored", async () => {
  const path = freshPath();
  const first = await begin(path);
  expect(first.store.lastGeneration).toBe(0);
  first.state.setShared("k", value, 5);
  first.counters.add("n", 2);
  await first.store.logAll();
  await first.store.close();
  const second = await begin(path);
  expect([second.state.getShared("k")?.writer, second.counters.value("n")]).toEqual(["a", 2n]);
  expect(second.store.lastGeneration).toBe(inspect(first.state).generation);
  await second.store.close();
});

test("a start that refuses the saved data leaves the files as they are", async () => {
  const path = freshPath();
  const first = await begin(path);
  first.state.setShared("k", new Uint8Array(600), 5);
  await first.store.close();
  const before = readFileSync(path);
  const store = await open(path);
  const state = new ReplicatedState({ name: "a", generation: 9, rng: new Rng(1), config: { maxValueBytes: 100 } });
  await expect(store.begin({ ...machine(), state })).rejects.toMatchObject({ code: "STATE_FILE" });
  await store.close();
  expect(readFileSync(path)).toEqual(before);
});

test("a clock behind the time of the last save loses no data", async () => {
  const path = freshPath();
  const first = await begin(path);
  first.state.setShared("k", value, 5);
  await first.store.close();
  vi.spyOn(Date, "now").mockReturnValue(0);
  for (let generation = 0; generation < 2; generation++) {
    const second = await begin(path);
    second.state.setWallClock(0, 1);
    expect(second.state.getShared("k")?.value).toEqual(value);
    await second.store.close();
  }
  vi.restoreAllMocks();
  const third = await begin(path);
  expect(third.state.getShared("k")?.value).toEqual(value);
  await third.store.close();
});

test("without changes nothing is written; a failure is reported, and the save repeated", async () => {
  const path = freshPath();
  const lines: string[] = [];
  const { store, state, counters } = await begin(path, 100, lines);
  const version = fileVersion(path);
  await new Promise((resolve) => setTimeout(resolve, 250));
  expect(fileVersion(path)).toBe(version);
  counters.add("n", 1);
  await expect.poll(() => readFileSync(`${path}.log`, "utf8")).toContain('["n",1,');
  // A removed file is written again without a change.
  rmSync(path);
  await expect.poll(() => existsSync(path)).toBe(true);
  // On a slow disk the timer has queued a second save.
  await store.save();
  // A folder has the path of the temporary file.
  mkdirSync(`${path}.new/x`, { recursive: true });
  state.setShared("k", value, 5);
  await expect(store.save()).rejects.toMatchObject({ code: "STATE_FILE", option: "stateFile" });
  await expect.poll(() => lines.join("\n")).toContain("cannot be written");
  expect((await readStateFile(path, realDisk))!.shared!.length).toBeLessThan(state.saveShared().length);
  rmSync(`${path}.new`, { recursive: true });
  await expect.poll(async () => (await readStateFile(path, realDisk))!.shared).toEqual(state.saveShared());
  await store.close();
});

test("simultaneous saves are combined; a save requested during another one follows it", async () => {
  const { store, state } = await begin(freshPath());
  const snapshots = vi.spyOn(state, "saveShared");
  const saves = [store.save(), store.save()];
  await expect.poll(() => snapshots.mock.calls, { interval: 1 }).not.toHaveLength(0);
  state.setShared("late", value, 6);
  await store.save();
  expect(snapshots).toHaveBeenCalledTimes(2);
  expect((await readStateFile(join(folder, `${files}`), realDisk))!.shared).toEqual(state.saveShared());
  const closing = store.close();
  expect(store.close()).toBe(closing);
  await Promise.all([...saves, closing]);
});

const counted = (counter: string, id: string) => ({
  id,
  writer: "a",
  from: 0,
  to: 1,
  tallies: [{ counter, plus: 1, minus: 0, version: 1 }],
});

test("the intact parts of a truncated or changed file are read, and the loss is reported", async () => {
  const path = freshPath();
  const lives = [counted("n", "0123456789abcdef"), counted("m", "0123456789abcde0")];
  const shared = Uint8Array.of(1, 10, 3);
  await writeStateFile(path, { generation: 1, savedMs: 2, shared, lives }, realDisk);
  expect(await readStateFile(path, realDisk)).toEqual({ generation: 1, savedMs: 2, shared, lives, damage: undefined });
  const whole = readFileSync(path);
  const body = whole.indexOf(10) + 1;
  const firstLine = body + shared.length;
  const secondLine = whole.indexOf(10, firstLine) + 1;
  for (let length = body; length < whole.length; length++) {
    writeFileSync(path, whole.subarray(0, length));
    const read = (await readStateFile(path, realDisk))!;
    expect(read.damage, `${length} bytes`).toContain("is corrupt");
    expect(read.shared !== undefined).toBe(length >= firstLine);
    expect(read.lives).toEqual(lives.slice(0, length < secondLine ? 0 : 1));
  }
  for (let i = body; i < whole.length; i++) {
    const changed = Buffer.from(whole);
    changed[i]! ^= 4;
    writeFileSync(path, changed);
    const read = (await readStateFile(path, realDisk))!;
    expect(read.damage, `byte ${i}`).toContain("is corrupt");
    expect((read.shared === undefined ? 0 : 1) + read.lives.length).toBeLessThan(3);
    expect(read.shared === undefined).toBe(i < firstLine);
  }
});

test("a file of another program or a later release is refused", async () => {
  const path = freshPath();
  await writeStateFile(path, { generation: 1, savedMs: 2, shared: new Uint8Array(), lives: [] }, realDisk);
  const whole = readFileSync(path, "utf8");
  // A generation that no run can have: the header has no checksum.
  const contents = [
    whole.slice(0, 20),
    "text\n",
    "null\n",
    whole.replace('"savedMs":2', '"savedMs":-2'),
    whole.replace('"generation":1', `"generation":${2 ** 52}`),
  ];
  for (const content of contents) {
    writeFileSync(path, content);
    await expect(readStateFile(path, realDisk)).rejects.toMatchObject({ code: "STATE_FILE" });
  }
  writeFileSync(path, whole.replace('"version":1', '"version":2'));
  await expect(readStateFile(path, realDisk)).rejects.toThrow("newer release (format 2)");
});

test("after a power cut a node starts with the remaining data, and keeps the damaged files", async () => {
  const path = freshPath();
  const first = await begin(path);
  first.counters.add("n", 1);
  await first.store.logAll();
  first.counters.add("n", 1);
  await first.store.logAll();
  // The process is killed here. The state file was not on the disk yet; the log has one line.
  writeFileSync(path, new Uint8Array(4096));
  const log = readFileSync(`${path}.log`);
  log.fill(0, log.indexOf(10) + 1);
  writeFileSync(`${path}.log`, log);
  const lines: string[] = [];
  const second = await begin(path, 3_600_000, lines);
  expect(second.counters.value("n")).toBe(1n);
  expect(lines).toEqual([
    expect.stringContaining(
      `${JSON.stringify(path)} begins with NUL bytes, possibly after a power failure: its shared keys`,
    ),
    expect.stringMatching(/\.log" is truncated: discarded an incomplete record of \d+ bytes at the end/),
    expect.stringContaining(`was saved as ${JSON.stringify(`${path}.damaged`)}`),
  ]);
  expect(readFileSync(`${path}.damaged`)).toEqual(Buffer.alloc(4096));
  await second.store.close();
  const third = await begin(path, 3_600_000, lines);
  expect([third.counters.value("n"), lines.length]).toEqual([1n, 3]);
  await third.store.close();
});

test("a log of another program is kept under a second name", async () => {
  const path = freshPath();
  writeFileSync(`${path}.log`, "10:00 started\n10:01 ready\n");
  const lines: string[] = [];
  const { store } = await begin(path, 3_600_000, lines);
  expect(lines[0]).toMatch(/\.log" is corrupt: skipped 26 bytes of invalid records/);
  expect(readFileSync(`${path}.log.damaged`, "utf8")).toBe("10:00 started\n10:01 ready\n");
  await store.close();
});

test("on a full disk a node starts with the data that it can read, and saves reject", async () => {
  const path = freshPath();
  const first = await begin(path);
  first.counters.add("n", 1);
  await first.store.logAll();
  const before = [readFileSync(path), readFileSync(`${path}.log`)];
  const lines: string[] = [];
  disk.isFull = true;
  const second = await begin(path, 100, lines);
  second.counters.add("n", 1);
  const refused = { code: "STATE_FILE", message: expect.stringContaining("the disk is full") };
  await expect(second.store.logAll()).rejects.toMatchObject(refused);
  await expect(second.store.save()).rejects.toMatchObject(refused);
  expect([readFileSync(path), readFileSync(`${path}.log`)]).toEqual(before);
  expect(lines[0]).toContain("the disk is full");
  disk.isFull = false;
  await expect.poll(async () => (await readStateFile(path, realDisk))!.lives).toHaveLength(2);
  second.counters.add("n", 1);
  await second.store.logAll();
  // The files as a kill would leave them. The store itself goes on saving.
  const killed = freshPath();
  for (const end of ["", ".log"]) copyFileSync(path + end, killed + end);
  const third = await begin(killed);
  expect(third.counters.value("n")).toBe(3n);
  await Promise.all([third.store.close(), second.store.close(), first.store.close()]);
});

test("additions that do not fit in the log when the node closes are saved in the state file", async () => {
  const path = freshPath();
  const lines: string[] = [];
  const { store, counters } = await begin(path, 3_600_000, lines);
  counters.add("n", 1);
  await store.logAll();
  // The file was removed, and a folder has the path of the new one.
  mkdirSync(`${path}.log.new/x`, { recursive: true });
  rmSync(`${path}.log`);
  vi.spyOn(performance, "now").mockReturnValue(performance.now() + 2000);
  counters.add("n", 2);
  await store.close();
  expect((await readStateFile(path, realDisk))!.lives.map(({ to }) => to)).toEqual([2]);
  expect(lines.join("\n")).toContain("could not be flushed to disk");
});

test("a node that is closed during its start sets no timer", async () => {
  const path = freshPath();
  const store = await open(path, 100);
  const setTimer = vi.spyOn(globalThis, "setInterval");
  const beginning = store.begin(machine());
  await store.close();
  await beginning;
  expect(setTimer).not.toHaveBeenCalled();
});

test("a relative path means the same file after the process has changed its working directory", async () => {
  const home = process.cwd();
  const name = `relative-${++files}`;
  try {
    process.chdir(folder);
    const { store, counters } = await begin(name);
    process.chdir(home);
    counters.add("n", 1);
    await store.close();
    expect((await readStateFile(join(folder, name), realDisk))!.lives).toHaveLength(1);
  } finally {
    process.chdir(home);
    rmSync(name, { force: true });
  }
});

test("if two nodes have the same file, the later one keeps it, and the earlier one reports an error", async () => {
  const path = freshPath();
  const lines: string[] = [];
  const first = await begin(path, 3_600_000, lines);
  first.counters.add("n", 1);
  await first.store.logAll();
  const second = await begin(path);
  expect(second.counters.value("n")).toBe(1n);
  second.counters.add("n", 10);
  await second.store.logAll();
  vi.spyOn(performance, "now").mockReturnValue(performance.now() + 2000);
  first.counters.add("n", 100);
  const refused = {
    code: "STATE_FILE",
    message: expect.stringContaining("a node that started later is now using this file"),
  };
  await expect(first.store.logAll()).rejects.toMatchObject(refused);
  await expect(first.store.save()).rejects.toMatchObject(refused);
  await first.store.close();
  expect(lines.join("\n")).toContain("is now using this file");
  second.counters.add("n", 10);
  await second.store.logAll();
  // Killed: only the files are left.
  const third = await begin(path);
  expect(third.counters.value("n")).toBe(21n);
  await Promise.all([second.store.close(), third.store.close()]);
});

test("saved values over a lowered size limit are an error, not lost silently", async () => {
  const path = freshPath();
  const shared = new ReplicatedState({ name: "a", generation: 1, rng: new Rng(1), config: { maxValueBytes: 100_000 } });
  shared.setShared("large", new Uint8Array(90_000), 5);
  await writeStateFile(path, { generation: 1, savedMs: 5, shared: shared.saveShared(), lives: [] }, realDisk);
  const whole = readFileSync(path);
  await expect(begin(path)).rejects.toMatchObject({
    code: "STATE_FILE",
    message: expect.stringContaining("larger than state.maxValueBytes (65536)"),
  });
  expect(readFileSync(path)).toEqual(whole);
});
