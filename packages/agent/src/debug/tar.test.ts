import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { needsFileModes } from "../../../../tests/needs.ts";
import { tar } from "./tar.ts";

test("tar unpacks files of all lengths, with mode 600 and their time", needsFileModes, () => {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-tar-"));
  const unpacked = mkdtempSync(join(tmpdir(), "hearsay-tar-"));
  try {
    const texts = ["", "x", "é".repeat(256), "x".repeat(513), "x".repeat(100_000)];
    const time = new Date("2026-03-01T12:00:00.900Z");
    const archive = join(folder, "a.tar");
    const files = texts.map((text, i) => ({ name: `${i}`.padStart(100, "n"), text }));
    writeFileSync(archive, tar(files, time));
    execFileSync("tar", ["-xpf", archive, "-C", unpacked]);
    const found = readdirSync(unpacked).map((name) => {
      const path = join(unpacked, name);
      const { mode, mtimeMs } = statSync(path);
      return [name, readFileSync(path, "utf8"), mode & 0o777, mtimeMs];
    });
    const expected = files.map(({ name, text }) => [name, text, 0o600, Date.parse("2026-03-01T12:00:00Z")]);
    expect(found.sort()).toEqual(expected.sort());
  } finally {
    for (const each of [folder, unpacked]) rmSync(each, { recursive: true });
  }
});
