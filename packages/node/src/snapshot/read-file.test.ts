/** Tests what is said about a snapshot file that cannot be used, or only in part. */
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { needsFileModes } from "../../../../tests/needs.ts";
import { realDisk } from "../disk/disk.ts";
import { errorText } from "../testing/plain-text.ts";
import { checkFile, MAX_FILE_BYTES, openFile } from "./read-file.ts";

const folder = mkdtempSync(join(realpathSync(tmpdir()), "hearsay-read-file-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
const options = { rejoinAfterLeave: false };
const member = "alive: b 10.0.0.1:7946\n";

const fileWith = (name: string, content: string) => {
  const path = join(folder, name);
  writeFileSync(path, content);
  return path;
};

async function problem(act: () => Promise<string | undefined>): Promise<string> {
  const text = await act().catch(errorText);
  return String(text).replaceAll(folder, "FOLDER").replace("SNAPSHOT snapshotPath | snapshotPath: ", "error: ");
}

async function open(path: string, disk = realDisk): Promise<string | undefined> {
  const { handle, warning, state, bytes } = await openFile(path, disk, options);
  await handle?.close();
  return `${warning ?? "no warning"}; ${state.alive.size} members, ${bytes} bytes${handle ? "" : ", not open"}`;
}

test("files that are no whole snapshots", async () => {
  const large = fileWith("large", "");
  truncateSync(large, MAX_FILE_BYTES + 1);
  mkdirSync(join(folder, "sub"));
  const paths = [
    fileWith("whole", member),
    fileWith("cut", `${member}alive: c 10.0.`),
    fileWith("zeros", `\0\0\0\0${member}`),
    fileWith("odd", `${member}odd\nodder\n`),
    fileWith("both", `\0${member}odd\n`),
    fileWith("foreign", "dear diary\n"),
    fileWith("empty", ""),
    large,
    join(folder, "sub"),
    join(folder, "missing", "file"),
    join(folder, "whole", "file"),
  ];
  const lines: string[] = [];
  for (const path of paths) {
    lines.push(path.slice(folder.length + 1), `  check: ${await problem(() => checkFile(path, options))}`);
    lines.push(`  open: ${await problem(() => open(path))}`);
  }
  expect(lines.join("\n")).toMatchInlineSnapshot(`
    "whole
      check: undefined
      open: no warning; 1 members, 23 bytes
    cut
      check: is truncated: an incomplete record of 14 bytes was discarded
      open: is truncated: an incomplete record of 14 bytes was discarded; 1 members, 23 bytes
    zeros
      check: has 4 NUL bytes in place of records, probably after a power failure; those records are lost
      open: has 4 NUL bytes in place of records, probably after a power failure; those records are lost; 1 members, 27 bytes
    odd
      check: has 2 invalid lines (skipped), starting at line 2: "odd"
      open: has 2 invalid lines (skipped), starting at line 2: "odd"; 1 members, 33 bytes
    both
      check: has 1 NUL bytes in place of records, probably after a power failure; those records are lost; it has 1 invalid line (skipped), starting at line 2: "odd"
      open: has 1 NUL bytes in place of records, probably after a power failure; those records are lost; it has 1 invalid line (skipped), starting at line 2: "odd"; 1 members, 28 bytes
    foreign
      check: error: "FOLDER/foreign" is not a snapshot and would be overwritten; use another path, or remove the file
      open: error: "FOLDER/foreign" is not a snapshot and would be overwritten; use another path, or remove the file
    empty
      check: undefined
      open: no warning; 0 members, 0 bytes
    large
      check: error: "FOLDER/large" is larger than 64 MiB; move or delete the file so that the node can create a new one
      open: error: "FOLDER/large" is larger than 64 MiB; move or delete the file so that the node can create a new one
    sub
      check: error: "FOLDER/sub" is not a regular file
      open: error: "FOLDER/sub" is a directory, not a file
    missing/file
      check: error: "FOLDER/missing/file" cannot be created: the parent directory does not exist; create it first
      open: error: "FOLDER/missing/file" cannot be created: the parent directory does not exist; create it first
    whole/file
      check: error: "FOLDER/whole/file" cannot be created: the parent directory does not exist; create it first
      open: error: "FOLDER/whole/file" cannot be created: the parent directory does not exist; create it first"
  `);
  expect(readFileSync(join(folder, "cut"), "utf8")).toBe(member);
});

test("a check creates nothing and cuts nothing off", async () => {
  const content = `${member}alive: c 10.0.`;
  const path = fileWith("checked", content);
  expect(await checkFile(path, options)).toContain("is truncated");
  expect(readFileSync(path, "utf8")).toBe(content);
});

test("a link is followed, and a disk that cannot be written is a warning", needsFileModes, async () => {
  const path = fileWith("target", member);
  const link = join(folder, "link");
  symlinkSync(path, link);
  chmodSync(path, 0o640);
  const opened = await openFile(link, realDisk, options);
  await opened.handle?.close();
  expect([opened.path, opened.mode]).toEqual([path, 0o640]);
  const readOnly = {
    ...realDisk,
    open: async (name: string, flags: string, mode?: number) => {
      if (flags !== "r") throw Object.assign(new Error("read-only"), { code: "EROFS" });
      return realDisk.open(name, flags, mode);
    },
  };
  expect(await open(path, readOnly)).toBe(
    "cannot be written: the disk is read-only; the node will keep retrying; 1 members, 23 bytes, not open",
  );
  expect(await open(join(folder, "new"), readOnly)).toContain("0 members, 0 bytes, not open");
});
