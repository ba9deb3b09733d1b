import {
  chmodSync,
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test, vi } from "vitest";
import type { NodeError } from "../api/errors.ts";
import { type Disk, realDisk } from "../disk/disk.ts";
import { FakeTime } from "../testing/fake-time.ts";
import { windowsDisk } from "../testing/windows-files.ts";
import { openSnapshot, type SnapshotOptions } from "./snapshot.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-snapshot-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
let count = 0;
const newPath = () => join(folder, `snapshot-${count++}`);
const read = (path: string) => readFileSync(path, "utf8");

async function open(path: string, options: Partial<SnapshotOptions> = {}) {
  const snapshot = await openSnapshot(path, { rejoinAfterLeave: false, ...options });
  const problems: string[] = [];
  snapshot.onProblem = (error) => problems.push((error as NodeError).message);
  return { snapshot, problems };
}

const times = (memberTime: number, eventTime = 0, queryTime = 0) => ({ memberTime, eventTime, queryTime });

describe("writing", () => {
  test("the first members are written at once, and the changes of a large pool share a write", async () => {
    const path = newPath();
    const time = new FakeTime();
    const { snapshot } = await open(path, { time });
    const lineCount = () => read(path).split("\n").length - 1;
    for (let i = 0; i < 64; i++) snapshot.alive(`m${i}`, "10.0.0.1", 1 + i);
    await expect.poll(lineCount).toBe(64);
    for (let i = 64; i < 70; i++) {
      snapshot.alive(`m${i}`, "10.0.0.1", 1 + i);
      await readFile(path);
    }
    expect(lineCount()).toBe(64);
    time.advance(500);
    await expect.poll(lineCount).toBe(70);
    snapshot.notAlive("m0");
    await snapshot.close();
    expect(lineCount()).toBe(71);
  });

  test("each recorded event is in Serf's line too, even if the file is closed right after it", async () => {
    const path = newPath();
    const { snapshot } = await open(path);
    snapshot.clocks({ ...times(0, 4), eventsFrom: 1 });
    snapshot.seenEvent(5, "00000000000000aa");
    await snapshot.close();
    expect(read(path)).toBe(
      "# seen-range: 1 4\nevent-clock: 4\n# seen-event: 5 00000000000000aa\n# seen-range: 1 5\nevent-clock: 5\n",
    );
  });

  test("lines in Serf's format, in order, and only for changes", async () => {
    const path = newPath();
    const { snapshot, problems } = await open(path);
    expect(snapshot.restored).toEqual({ clocks: undefined, members: [], failed: [] });
    snapshot.alive("a b", "10.0.0.1", 7946);
    snapshot.alive("a b", "10.0.0.1", 7946);
    snapshot.alive("six", "2001:db8::1", 7946);
    snapshot.notAlive("six");
    snapshot.notAlive("six");
    snapshot.notAlive("unknown");
    snapshot.alive("a b", "10.0.0.2", 7946);
    snapshot.clocks(times(1, 1));
    snapshot.clocks(times(3, 1));
    snapshot.clocks(times(2, 0, 4));
    await snapshot.flush();
    expect(read(path)).toBe(
      "alive: a b 10.0.0.1:7946\nalive: six [2001:db8::1]:7946\nnot-alive: six\nalive: a b 10.0.0.2:7946\n" +
        "clock: 3\nevent-clock: 1\nquery-clock: 4\n",
    );
    await snapshot.close();
    await snapshot.close();
    snapshot.alive("late", "10.0.0.1", 1);
    snapshot.clocks(times(99));
    expect(problems).toEqual([]);
    const again = await open(path);
    expect(again.snapshot.restored).toEqual({
      clocks: times(3, 1, 4),
      members: [{ name: "a b", address: "10.0.0.2", port: 7946 }],
      failed: [],
    });
    expect(statSync(path).mode & 0o177).toBe(0);
    // Unchanged data is not written again.
    again.snapshot.alive("a b", "10.0.0.2", 7946);
    again.snapshot.clocks(times(3, 1, 4));
    await again.snapshot.close();
    expect(read(path).match(/\n/g)).toHaveLength(7);
  });

  test("failed members are kept with their last address until they return or leave", async () => {
    const path = newPath();
    const { snapshot } = await open(path);
    for (const [i, name] of ["stays away", "back", "left"].entries()) {
      snapshot.alive(name, `10.0.0.${i + 1}`, 1);
      snapshot.failed(name);
      snapshot.failed(name);
    }
    snapshot.alive("back", "10.0.0.9", 1);
    snapshot.notAlive("left");
    snapshot.failed("unknown");
    await snapshot.close();
    // For Serf a failed member is not alive, and the other line is a comment.
    expect(read(path)).toContain("not-alive: stays away\n# failed: stays away 10.0.0.1:1\n");
    const again = await open(path);
    expect(again.snapshot.restored).toMatchObject({
      members: [{ name: "back", address: "10.0.0.9" }],
      failed: [{ name: "stays away", address: "10.0.0.1" }],
    });
    await again.snapshot.leave();
    await again.snapshot.close();
    const afterLeave = await open(path);
    expect(afterLeave.snapshot.restored).toMatchObject({ members: [], failed: [] });
    await afterLeave.snapshot.close();
  });

  test("without a flush members are written at once, clocks within half a second", async () => {
    const path = newPath();
    const { snapshot } = await open(path);
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    snapshot.clocks(times(7));
    snapshot.alive("a", "10.0.0.1", 1);
    await expect.poll(() => read(path)).toBe("alive: a 10.0.0.1:1\n");
    vi.advanceTimersByTime(500);
    await expect.poll(() => read(path)).toBe("alive: a 10.0.0.1:1\nclock: 7\n");
    vi.useRealTimers();
    await snapshot.close();
  });

  test("after a leave the members are removed, and only clocks are written", async () => {
    const path = newPath();
    const { snapshot } = await open(path);
    snapshot.alive("a", "10.0.0.1", 1);
    snapshot.clocks(times(5, 6, 7));
    await snapshot.leave();
    await snapshot.leave();
    expect(read(path)).toBe("alive: a 10.0.0.1:1\nclock: 5\nevent-clock: 6\nquery-clock: 7\nleave\n");
    snapshot.alive("b", "10.0.0.2", 1);
    snapshot.notAlive("a");
    snapshot.clocks(times(8, 6, 7));
    await snapshot.close();
    expect(read(path)).toMatch(/leave\nclock: 8\n$/);
    const plain = await open(path);
    expect(plain.snapshot.restored).toEqual({ clocks: times(8), members: [], failed: [] });
    await plain.snapshot.close();
    const again = await open(path, { rejoinAfterLeave: true });
    expect(again.snapshot.restored.members).toHaveLength(1);
    expect(again.snapshot.restored.clocks).toEqual(times(8, 6, 7));
    await again.snapshot.close();
  });

  test.each([1, 10_000])(
    "a leave waits for no sync, and the close syncs (compaction at %i bytes)",
    async (compactAtBytes) => {
      const path = join(folder, `unsynced-${compactAtBytes}`);
      const sync = vi.fn(async () => {});
      const disk: Disk = {
        ...realDisk,
        open: async (...args) => Object.assign(await realDisk.open(...args), { sync }),
      };
      const snapshot = await openSnapshot(path, { rejoinAfterLeave: false, disk, compactAtBytes });
      await snapshot.leave();
      expect([read(path), sync.mock.calls]).toEqual(["leave\n", []]);
      await snapshot.close();
      expect(sync).toHaveBeenCalled();
    },
  );

  test("a name cannot forge lines", async () => {
    const path = newPath();
    const { snapshot, problems } = await open(path);
    snapshot.alive("x\nclock: 99", "10.0.0.1", 1);
    snapshot.alive("y\n", "10.0.0.1", 1);
    snapshot.alive("z", "", 1);
    snapshot.alive("n".repeat(1100), "10.0.0.1", 1);
    snapshot.alive("good", "10.0.0.1", 1);
    snapshot.notAlive("x\nclock: 99");
    await snapshot.close();
    expect(read(path)).toBe("alive: good 10.0.0.1:1\n");
    expect(problems).toEqual([
      `snapshotPath: "${path}" cannot store the member "x\\nclock: 99" at "10.0.0.1": the name or address is not valid in a snapshot record`,
    ]);
  });

  test("an incomplete line is removed, and the next line is complete", async () => {
    const path = newPath();
    writeFileSync(path, "alive: a 10.0.0.1:1\nclock: 12345\nclock: 12");
    writeFileSync(`${path}.compact`, "rubbish");
    const { snapshot } = await open(path);
    expect(snapshot.restored.clocks).toEqual(times(12_345));
    snapshot.alive("b", "10.0.0.2", 1);
    await snapshot.close();
    expect(read(path)).toBe("alive: a 10.0.0.1:1\nclock: 12345\nalive: b 10.0.0.2:1\n");
  });

  test("by the rules of Windows: an incomplete line is removed, and the file is compacted", async () => {
    const path = newPath();
    writeFileSync(path, "clock: 12345\nclock: 12");
    const { snapshot, problems } = await open(path, { compactAtBytes: 500, disk: windowsDisk() });
    for (let i = 1; i <= 100; i++) {
      snapshot.alive(`n${i % 7}`, "10.0.0.1", i);
      await snapshot.flush();
    }
    await snapshot.close();
    expect([problems, statSync(path).size < 1000]).toEqual([[expect.stringContaining("is truncated")], true]);
    const again = await open(path);
    expect(again.snapshot.restored).toMatchObject({ clocks: times(12_345), members: { length: 7 } });
    await again.snapshot.close();
  });

  test("compacted at the threshold: same state and permissions, no other file, links kept", async () => {
    const path = newPath();
    const link = `${path}-link`;
    writeFileSync(path, "", { mode: 0o640 });
    chmodSync(path, 0o640);
    symlinkSync(path, link);
    writeFileSync(`${path}.compact`, "rubbish");
    const { snapshot, problems } = await open(link, { compactAtBytes: 2000 });
    for (let i = 0; i < 300; i++) {
      snapshot.alive(`n${i % 7}`, "10.0.0.1", 1 + i);
      if (i % 10 === 0) await snapshot.flush();
    }
    await snapshot.close();
    expect(statSync(path).size).toBeLessThan(2500);
    expect(statSync(path).mode & 0o777).toBe(0o640);
    expect(lstatSync(link).isSymbolicLink()).toBe(true);
    expect(existsSync(`${path}.compact`)).toBe(false);
    expect(problems).toEqual([]);
    const again = await open(path);
    expect(again.snapshot.restored.members.map(({ port }) => port).sort((a, b) => a - b)).toEqual([
      294, 295, 296, 297, 298, 299, 300,
    ]);
    await again.snapshot.close();
  });
});

describe("files that cannot be opened", () => {
  test.each([
    ["a folder", () => folder, "is a directory, not a file"],
    [
      "no folder",
      () => join(folder, "none/x"),
      "cannot be created: the parent directory does not exist; create it first",
    ],
    ["a device", () => "/dev/null", "is not a regular file"],
    ["no snapshot", () => written("[Unit]\nDescription=x\n"), "is not a snapshot and would be overwritten"],
    ["too large", () => sparse(), "is larger than 64 MiB"],
  ])("%s", async (_, make, problem) => {
    const path = make();
    const before = readdirSync(folder);
    const error = await openSnapshot(path, { rejoinAfterLeave: false }).catch((reason: NodeError) => reason);
    expect(error).toMatchObject({ code: "SNAPSHOT", option: "snapshotPath" });
    expect((error as NodeError).message).toContain(`snapshotPath: ${JSON.stringify(path)} ${problem}`);
    expect((error as NodeError).message).not.toContain("\n");
    expect(readdirSync(folder)).toEqual(before);
  });

  function written(text: string): string {
    const path = newPath();
    writeFileSync(path, text);
    return path;
  }

  function sparse(): string {
    const path = newPath();
    writeFileSync(path, "clock: 1\n");
    truncateSync(path, 65 * 1024 * 1024);
    return path;
  }

  test("ignored lines are reported, also to a listener that is added later", async () => {
    const { snapshot, problems } = await open(written("clock: 1\nbogus line\nmore\n"));
    expect(problems).toEqual([
      expect.stringContaining('has 2 invalid lines (skipped), starting at line 2: "bogus line"'),
    ]);
    await snapshot.close();
  });
});

describe("after a power cut", () => {
  const zeros = "\0".repeat(5000);
  const record = "alive: a 10.0.0.1:1\n";

  test.each([
    ["nothing but NUL bytes", zeros, 0],
    ["NUL bytes at the end", `${record}clock: 7\n${zeros}`, 1],
    ["NUL bytes at the start and between records", `${zeros}${record}${zeros}clock: 7\n`, 1],
  ])("%s: the rest is read, the loss is reported, and the file continues to be used", async (_, content, members) => {
    const path = newPath();
    writeFileSync(path, content);
    const { snapshot, problems } = await open(path);
    expect(problems).toEqual([expect.stringMatching(`${path}.* has \\d+ NUL bytes in place of records`)]);
    expect(snapshot.restored.members).toHaveLength(members);
    expect(snapshot.restored.clocks).toEqual(members === 0 ? undefined : times(7));
    snapshot.alive("b", "10.0.0.2", 1);
    await snapshot.close();
    const again = await open(path);
    expect(again.snapshot.restored.members).toHaveLength(members + 1);
    await again.snapshot.close();
  });
});

describe("a disk that cannot be written at the start", () => {
  test.each(["ENOSPC", "EROFS"])(
    "%s: the members are read, and written when the disk can be written again",
    async (code) => {
      const now = vi.spyOn(performance, "now").mockReturnValue(1000);
      const path = newPath();
      writeFileSync(path, "alive: a 10.0.0.1:1\n");
      let isWell = false;
      const disk = {
        ...realDisk,
        open: (...[at, flags, mode]: Parameters<typeof realDisk.open>) =>
          isWell || flags === "r"
            ? realDisk.open(at, flags, mode)
            : Promise.reject(Object.assign(new Error(code), { code })),
      };
      const { snapshot, problems } = await open(path, { disk });
      expect(snapshot.restored.members).toHaveLength(1);
      snapshot.alive("b", "10.0.0.2", 1);
      await expect(snapshot.flush()).rejects.toMatchObject({ code: "SNAPSHOT" });
      expect(problems[0]).toMatch(/cannot be written: the disk .*; the node will keep retrying$/);
      isWell = true;
      now.mockReturnValue(40_000);
      await snapshot.close();
      now.mockRestore();
      expect(read(path)).toMatch(/^alive: a .*\nalive: b .*\n/);
    },
  );

  test("also where there is no file yet", async () => {
    const refuse = () => Promise.reject(Object.assign(new Error("full"), { code: "ENOSPC" }));
    const { snapshot, problems } = await open(newPath(), { disk: { ...realDisk, open: refuse } });
    expect([snapshot.restored.members, problems.length]).toEqual([[], 1]);
    await expect(snapshot.close()).rejects.toMatchObject({ code: "SNAPSHOT" });
  });
});

test("a file that could not be created at the start is created later, also if nothing changes", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  const path = newPath();
  let isWell = false;
  const tryOpen = (...args: Parameters<typeof realDisk.open>) =>
    isWell ? realDisk.open(...args) : Promise.reject(Object.assign(new Error("full"), { code: "ENOSPC" }));
  const { snapshot } = await open(path, { disk: { ...realDisk, open: tryOpen } });
  isWell = true;
  vi.advanceTimersByTime(30_000);
  await expect.poll(() => existsSync(path)).toBe(true);
  vi.useRealTimers();
  await snapshot.close();
});

describe("errors during the run", () => {
  test("a full disk: reported, state kept, rewritten when there is space, with one attempt every 30 s", async () => {
    const now = vi.spyOn(performance, "now").mockReturnValue(1000);
    let full = false;
    let tries = 0;
    const noSpace = () => Object.assign(new Error("ENOSPC: no space left on device"), { code: "ENOSPC" });
    const path = newPath();
    const { snapshot, problems } = await open(path, {
      disk: {
        ...realDisk,
        realpath: (at) => {
          if (full) tries++;
          return realDisk.realpath(at);
        },
        stat: (at) => (full ? Promise.reject(noSpace()) : realDisk.stat(at)),
      },
    });
    snapshot.alive("a", "10.0.0.1", 1);
    await snapshot.flush();
    full = true;
    snapshot.alive("b", "10.0.0.2", 1);
    await expect.poll(() => tries, { interval: 5 }).toBe(1);
    for (let i = 0; i < 50; i++) {
      snapshot.alive(`c${i}`, "10.0.0.3", 1);
      await new Promise((resolve) => setImmediate(resolve));
    }
    expect(tries).toBe(1);
    await expect(snapshot.leave()).rejects.toMatchObject({ code: "SNAPSHOT" });
    expect(tries).toBe(2);
    expect(problems[0]).toContain(
      "cannot be written: the disk is full; the node will rewrite the file as soon as possible",
    );
    expect(problems[1]).toContain(`cannot be compacted into ${path}.compact: the disk is full`);
    full = false;
    now.mockReturnValue(40_000);
    snapshot.clocks(times(4));
    await snapshot.close();
    now.mockRestore();
    expect(read(path)).toBe("leave\nclock: 4\nevent-clock: 0\nquery-clock: 0\n");
  });

  test("a folder that cannot be written: the old file continues to grow", async () => {
    const path = newPath();
    let tries = 0;
    const { snapshot, problems } = await open(path, {
      compactAtBytes: 200,
      disk: {
        ...realDisk,
        rename: () => {
          tries++;
          return Promise.reject(Object.assign(new Error("EACCES"), { code: "EACCES" }));
        },
      },
    });
    for (let i = 1; i <= 60; i++) {
      snapshot.alive("a", "10.0.0.1", i);
      await snapshot.flush();
    }
    await snapshot.close();
    expect(tries).toBe(1);
    expect(problems).toHaveLength(1);
    expect(read(path).match(/\n/g)).toHaveLength(60);
    expect(existsSync(`${path}.compact`)).toBe(false);
  });

  test("a disk that does not respond: memory is bounded, and closing ends", async () => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    const path = newPath();
    let hang: (() => void) | undefined;
    let isBack = false;
    const { snapshot, problems } = await open(path, {
      disk: {
        ...realDisk,
        stat: (at) =>
          isBack ? realDisk.stat(at) : new Promise((_, reject) => (hang = () => reject(new Error("stale")))),
      },
    });
    snapshot.alive("first", "10.0.0.1", 1);
    await vi.waitFor(() => expect(hang).toBeDefined(), { timeout: 240_000 });
    const long = "n".repeat(240);
    for (let i = 0; i < 40_000; i++) snapshot.alive(`${long}${i % 50}`, "10.0.0.1", 1 + i);
    expect(problems).toEqual([
      expect.stringContaining("cannot be written: the disk is too slow; the node will rewrite the file"),
    ]);
    const closing = snapshot.close();
    const closed = expect(closing).rejects.toMatchObject({
      code: "SNAPSHOT",
      message: expect.stringContaining("5000 ms"),
    });
    await vi.advanceTimersByTimeAsync(5000);
    await closed;
    vi.useRealTimers();
    // The disk responds again: the pending writes finish, and no file stays open.
    isBack = true;
    hang!();
    await expect.poll(() => read(path)).toContain("n49 10.0.0.1:");
  });

  test("another writer is detected, and a removed file is created again", async () => {
    const path = newPath();
    const one = await open(path);
    one.snapshot.alive("a", "10.0.0.1", 1);
    await one.snapshot.flush();
    const two = await open(path);
    two.snapshot.alive("b", "10.0.0.2", 1);
    await two.snapshot.flush();
    one.snapshot.alive("c", "10.0.0.3", 1);
    await one.snapshot.flush();
    expect(one.problems).toEqual([expect.stringContaining("use a separate file for each node")]);
    await two.snapshot.close();
    rmSync(path);
    one.snapshot.alive("d", "10.0.0.4", 1);
    await one.snapshot.flush();
    expect(one.problems[1]).toContain("was removed while in use");
    expect(read(path)).toMatch(/^alive: a .*\nalive: c .*\nalive: d .*\n/);
    rmSync(path);
    mkdirSync(path);
    one.snapshot.alive("e", "10.0.0.5", 1);
    await expect(one.snapshot.close()).rejects.toMatchObject({ code: "SNAPSHOT" });
  });
});
