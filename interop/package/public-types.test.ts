/**
 * Programs written against the declarations of the last release still compile: every exported name, with all its members.
 * Signatures must stay, too. Additions pass.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";
import { released } from "../../scripts/released.mjs";
import { breaksBetween } from "./declarations.ts";

const entryPoints = ["index", "client", "sim", "testing", "rate-limit", "socket.io", "dashboard", "app", "cache"];

/** The intended breaks. Each has an upgrade step in CHANGELOG.md, if a program can meet it. */
const intended: readonly RegExp[] = [];

test("the entry points keep the types of the last release", async () => {
  const checkout = await released();
  const files = entryPoints.map((entry) => `dist/${entry}.d.cts`);
  const breaks = breaksBetween(files.map((file) => [join(checkout, file), join(root, file)]));
  const found = breaks.flatMap((lines, i) => lines.map((line) => `${entryPoints[i]}: ${line}`));
  expect(found.filter((line) => !intended.some((pattern) => pattern.test(line)))).toEqual([]);
  expect(intended.filter((pattern) => !found.some((line) => pattern.test(line)))).toEqual([]);
});

const DECLARATIONS = `
interface Options { name: string; port?: number; onEvent?: (event: { at: number }) => void }
declare class Inner { #private; size(): number }
interface Handle { state: "alive" | "left"; inner: Inner; find(name: string): Promise<{ port: number }[]> }
declare function create(options: Options): Handle;
export { create };`;

/** A text in `DECLARATIONS`, its replacement, and the break. */
const CHANGES: readonly (readonly [string, string, string?])[] = [
  ["export { create }", "export { create, Inner }"],
  ["port?: number", "port?: number | string; zone?: string"],
  ['"left"', '"left" | "failed"'],
  ["size(): number", "size(deep?: boolean): number; clear(): void"],
  ["at: number", "at: number; zone: string"],
  ["export { create }", "export { Inner }", "create is missing"],
  ["port?: number; ", "", "create(options).port is missing"],
  ["port?: number", "port?: number; zone: string", "create(options).zone is now required"],
  ["at: number", "at: Date", "create(options).onEvent(event).at was number and is Date"],
  ['"left"', '"gone"', 'create().state has lost or changed the case "left"'],
  ["size(): number", "size<T = number>(): T"],
  ["size(): number", "size<T = string>(): T", "create().inner.size() was number and is T"],
  ["size(): number", "size<T>(): T", "create().inner.size() was number and is T"],
  ["size(): number", "", "create().inner.size is missing"],
  ["find(name: string)", "find(name: string, zone: string)", "create().find() needs more arguments"],
  ["{ port: number }", "{ port?: number }", "create().find().port was number and is number | undefined"],
];

test("the comparison accepts additions, and finds breaks at any depth", () => {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-types-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const write = (name: string, text: string) => {
    writeFileSync(join(folder, name), text);
    return join(folder, name);
  };
  const older = write("older.d.ts", DECLARATIONS);
  const pairs = CHANGES.map(([text, by], i) => [older, write(`${i}.d.ts`, DECLARATIONS.replace(text, by))] as const);
  expect(breaksBetween(pairs)).toEqual(CHANGES.map(([, , found]) => (found ? [found] : [])));
});
