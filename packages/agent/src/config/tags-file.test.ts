import {
  lstatSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { needsFileModes } from "../../../../tests/needs.ts";
import { readTagsAtStart, readTagsFile, writeTagsFile } from "./tags-file.ts";

let directory: string;
let path: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "hearsay-tags-"));
  path = join(directory, "tags.json");
});
afterEach(() => rmSync(directory, { recursive: true }));

test("written as Serf writes it, and read again", needsFileModes, async () => {
  const tags = { role: "web", dc: "<east> & west", "": "x" };
  await writeTagsFile(path, tags);
  expect(readFileSync(path, "utf8")).toBe(
    '{\n  "": "x",\n  "dc": "\\u003ceast\\u003e \\u0026 west",\n  "role": "web"\n}',
  );
  expect(statSync(path).mode & 0o777).toBe(0o600);
  expect(await readTagsFile(path)).toEqual(tags);
  await writeTagsFile(path, {});
  expect(readFileSync(path, "utf8")).toBe("{}");
  expect(readdirSync(directory)).toEqual(["tags.json"]);
});

test("a symbolic link is not replaced by a file", async () => {
  const target = join(directory, "target.json");
  writeFileSync(target, "{}");
  symlinkSync(target, path);
  await writeTagsFile(path, { a: "b" });
  expect(lstatSync(path).isSymbolicLink()).toBe(true);
  expect(await readTagsFile(target)).toEqual({ a: "b" });
});

test("a missing file gives no tags; a null value is an empty tag, as in Go", async () => {
  expect(await readTagsFile(path)).toBe(undefined);
  writeFileSync(path, "null");
  expect(await readTagsFile(path)).toEqual({});
  writeFileSync(path, '{"role": null}');
  expect(await readTagsFile(path)).toEqual({ role: "" });
});

test.each(["", "{", "[]", '"x"', "7", '{"a": 1}'])("refused: %j", async (content) => {
  writeFileSync(path, content);
  await expect(readTagsFile(path)).rejects.toThrow(/^Failed to decode tags file: /);
});

test("the error has the place of the wrong tag", async () => {
  writeFileSync(path, '{\n  "role": "web",\n  "rack": 5\n}');
  await expect(readTagsFile(path)).rejects.toThrow(
    `${path}:3:11: it must contain a JSON object of strings; repair the file`,
  );
});

test("at the start, a file emptied by a power cut gives no tags and a warning; an invalid file is refused", async () => {
  const lines: string[] = [];
  const note = (_: object, line: string) => void lines.push(line);
  const log = { trace: note, debug: note, info: note, warn: note, error: note };
  for (const content of ["", "\0".repeat(300)]) {
    writeFileSync(path, content);
    expect(await readTagsAtStart(path, log)).toEqual({});
    expect(lines.splice(0)).toEqual([expect.stringContaining(`tags file ${path} is empty`)]);
  }
  writeFileSync(path, "{");
  await expect(readTagsAtStart(path, log)).rejects.toThrow(/^Failed to decode tags file: /);
  await writeTagsFile(path, { a: "b" });
  expect([await readTagsAtStart(path, log), lines]).toEqual([{ a: "b" }, []]);
});

test("errors of reading and writing", async () => {
  await expect(readTagsFile(directory)).rejects.toThrow(/^Failed to read tags file: /);
  await expect(writeTagsFile(join(directory, "none", "tags.json"), {})).rejects.toThrow(/^Failed to write tags file: /);
});

test.each([
  ["{}".padEnd((1 << 20) + 1), "larger than 1 MiB"],
  ["[".repeat(100_000), "at most 32 levels"],
  ['{"role": "a", "role": "b"}', "write each key once"],
])("wrong file %#", async (content, problem) => {
  writeFileSync(path, content);
  await expect(readTagsFile(path)).rejects.toThrow(problem);
});
