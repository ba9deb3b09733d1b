import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { fileProblem } from "../output.ts";
import { readBytes, typedValue } from "./typed-value.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-typed-"));
afterAll(() => rmSync(folder, { recursive: true }));

test("a word that is not UTF-8 is a value of bytes, but no JSON", () => {
  // Bytes of the command line that are not UTF-8 come as U+DC80 to U+DCFF.
  expect(typedValue("caf\udce9", false)).toEqual(Uint8Array.from(Buffer.from("café", "latin1")));
  expect(() => typedValue('"\udce9"', true)).toThrow("VALUE is not valid JSON: invalid UTF-8");
});

test("an integer that JSON.parse would round is refused with -json, and is a text without", () => {
  expect(() => typedValue("9007199254740993", true)).toThrow(/^VALUE: the integer 9007199254740993 .* as a string$/);
  expect(typedValue("9007199254740993", false)).toBe("9007199254740993");
});

test("a file of 255 KiB is read, a larger one is refused", async () => {
  const file = join(folder, "value");
  writeFileSync(file, Buffer.alloc(261_120, 1));
  expect(await readBytes(file, "255 KiB")).toEqual(new Uint8Array(261_120).fill(1));
  writeFileSync(file, Buffer.alloc(261_121));
  await expect(readBytes(file, "255 KiB")).rejects.toThrow(`${file} is too large: values are limited to 255 KiB`);
});

test.each([
  ["ENOENT", "no such file or directory"],
  ["EACCES", "permission denied"],
  ["EISDIR", "it is a directory"],
  ["EIO", "disk error"],
])("%s in words", (code, text) => {
  expect(fileProblem(Object.assign(new Error("disk error"), { code }))).toBe(text);
});
