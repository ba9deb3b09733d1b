import {
  chmodSync,
  chownSync,
  lstatSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { afterAll, beforeEach, describe, expect, test } from "vitest";
import { needs, needsFileModes } from "../../../../tests/needs.ts";
import { windowsDisk } from "../testing/windows-files.ts";
import { type Disk, realDisk } from "./disk.ts";
import { replaceFile, replaceFileSync } from "./replace-file.ts";

const top = realpathSync(mkdtempSync(join(tmpdir(), "hearsay-replace-")));
afterAll(() => rmSync(top, { recursive: true, force: true }));
let folder = "";
let path = "";
beforeEach(() => {
  folder = mkdtempSync(join(top, "test-"));
  path = join(folder, "file");
});

const read = (file = path) => readFileSync(file, "utf8");
const failure = (code: string) => Object.assign(new Error(code), { code });

/** The real file system, with a limit on the size of a written file. Records its calls in order. */
function spiedDisk({ remainingBytes = Number.POSITIVE_INFINITY, refuse = "" } = {}) {
  const calls: string[] = [];
  const note = (call: string, at: string) => calls.push(`${call} ${at === folder ? "folder" : basename(at)}`);
  const disk: Disk = {
    ...realDisk,
    async open(at, flags, mode) {
      const handle = await realDisk.open(at, flags, mode);
      const { writeFile, sync } = handle;
      handle.sync = async () => {
        note("sync", at);
        await sync.call(handle);
      };
      handle.writeFile = async (data) => {
        note("write", at);
        const bytes = data as Uint8Array;
        await writeFile.call(handle, bytes.subarray(0, remainingBytes));
        if (bytes.length > remainingBytes && flags !== "r+") throw failure("ENOSPC");
      };
      return handle;
    },
    async rename(from, to) {
      note("rename", from);
      if (refuse !== "") throw failure(refuse);
      await realDisk.rename(from, to);
    },
  };
  return { calls, disk };
}

describe.each([
  ["at once", async (...args: Parameters<typeof replaceFileSync>) => replaceFileSync(...args)],
  ["with promises", replaceFile],
  [
    "by the rules of Windows",
    (...[at, content, options]: Parameters<typeof replaceFileSync>) =>
      replaceFile(at, content, { ...options, disk: windowsDisk() }),
  ],
])("%s", (_, replace) => {
  test("texts and bytes, in order; what an ended process left is removed", async () => {
    writeFileSync(`${path}.new`, "left behind");
    const long = "x".repeat(300_000);
    const written = await replace(path, ["é", "\n", Uint8Array.of(65, 66), long, "end"]);
    expect(read()).toBe(`é\nAB${long}end`);
    expect(written).toBe(statSync(path).size);
    expect(readdirSync(folder)).toEqual(["file"]);
    expect(await replace(path, [])).toBe(0);
    expect(read()).toBe("");
  });

  test("permissions are kept; a new file is for its owner alone", needsFileModes, async () => {
    await replace(path, ["1"]);
    expect(statSync(path).mode & 0o777).toBe(0o600);
    for (const mode of [0o600, 0o644, 0o440]) {
      rmSync(path, { force: true });
      writeFileSync(path, "");
      chmodSync(path, mode);
      await replace(path, ["2"], { mode: 0o666 });
      expect(statSync(path).mode & 0o777).toBe(mode);
    }
  });

  test("owner and group are kept", needs("root (chown)", process.getuid?.() === 0), async () => {
    writeFileSync(path, "");
    chownSync(path, 1234, 2345);
    await replace(path, ["2"]);
    expect(statSync(path)).toMatchObject({ uid: 1234, gid: 2345 });
  });

  test("a symbolic link is kept, also if its target does not exist", async () => {
    const link = join(folder, "link");
    symlinkSync("file", link);
    for (const text of ["made", "replaced"]) {
      await replace(link, [text]);
      expect([read(), lstatSync(link).isSymbolicLink()]).toEqual([text, true]);
    }
    expect(readdirSync(folder)).toEqual(["file", "link"]);
  });

  test("a device or a folder is not replaced", async () => {
    await expect((async () => replace("/dev/null", ["x"]))()).rejects.toThrow("not a regular file");
    await expect((async () => replace(folder, ["x"]))()).rejects.toThrow("not a regular file");
    expect(statSync("/dev/null").isCharacterDevice()).toBe(true);
  });
});

test("the content is synced before the rename, and the folder before the call returns", async () => {
  const { calls, disk } = spiedDisk();
  await replaceFile(path, ["x"], { disk });
  expect(calls).toEqual(["write file.new", "sync file.new", "rename file.new", "sync folder"]);
});

test("a full disk leaves the old file and nothing else", async () => {
  writeFileSync(path, "old");
  const { disk } = spiedDisk({ remainingBytes: 2 });
  await expect(replaceFile(path, ["new content"], { disk, allowInPlace: true })).rejects.toThrow("ENOSPC");
  expect([read(), readdirSync(folder)]).toEqual(["old", ["file"]]);
});

describe("a file that is a mount point of its own", () => {
  test.each(["short", "much longer than before"])("is written in place where that is allowed: %s", async (text) => {
    writeFileSync(path, "old content");
    const { disk } = spiedDisk({ refuse: "EBUSY" });
    await expect(replaceFile(path, [text], { disk })).rejects.toThrow("EBUSY");
    expect(read()).toBe("old content");
    expect(await replaceFile(path, [text], { disk, allowInPlace: true })).toBe(text.length);
    expect([read(), readdirSync(folder)]).toEqual([text, ["file"]]);
  });

  test("keeps its content on a full disk", async () => {
    writeFileSync(path, "old content");
    const { disk } = spiedDisk({ refuse: "EBUSY", remainingBytes: 30 });
    const text = "x".repeat(60);
    let opened = 0;
    // The temporary file is on another disk, which has space.
    const files: Disk = {
      ...disk,
      open: (...args) => (opened++ === 0 ? realDisk.open(...args) : disk.open(...args)),
    };
    await expect(replaceFile(path, [text], { disk: files, allowInPlace: true })).rejects.toThrow("ENOSPC");
    expect(read()).toBe("old content");
  });
});
