/** Programs that use the core of the API compile with old and new compilers, and run. */

import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, expect, test } from "vitest";
import type { Findings } from "./programs/whole-api.ts";

const root = fileURLToPath(new URL("../..", import.meta.url));
const isBuilt = existsSync(join(root, "dist/index.js"));
const folder = mkdtempSync(join(tmpdir(), "hearsay-programs-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const findings: Findings = {
  members: ["a alive", "b alive", "alive web alive true true string", "true string true", "2 true object 127.0.0.1 a"],
  events: expect.arrayContaining([
    "member-join b",
    "member-update b",
    "user-event deploy,v2,true,boolean",
    "member-leave b",
    "streamed true",
    "true",
  ]),
  answers: ["true true true", "b a: now", "b", "ack,response", "true2,true2,true2,true2", "8 number"],
  changes: [
    'a load {"cpu":0.5,"jobs":[1,2]} 0',
    "a undefined true",
    '0.5 1 a [null,true,{"a":"b"}] a',
    "load,raw",
    "old",
    "true false 1",
    "visits 42 true visits",
    "undefined load 0",
  ],
  codes: ["BAD_OPTION", "EVENT_TOO_LARGE", "BAD_KEY_NAME", "ABORTED", "LEFT", "CLOSED"],
  raw: ["7 alive", "2 0 true", "a b 7946", "member-join,member-update,member-leave"],
};

/** Runs the compiled program with both kinds of node, and prints its result. */
const main = `
import { mkdtempSync } from "node:fs";
import { program } from "./whole-api.js";
for (const isolate of [false, true]) {
  const folder = mkdtempSync(process.argv[2]);
  console.log("found " + JSON.stringify(await program(folder, isolate)));
}
`;

test.skipIf(!isBuilt)("TypeScript 5.4 compiles them with the package's declarations, and they run", () => {
  const compilerOptions = { module: "nodenext", target: "es2022", strict: true, types: ["node"], outDir: folder };
  const files = ["whole-api.ts", "conventions.ts"].map((name) => join(root, "tests/compatibility/programs", name));
  writeFileSync(join(folder, "tsconfig.json"), JSON.stringify({ compilerOptions, files }));
  writeFileSync(join(folder, "package.json"), JSON.stringify({ type: "module" }));
  writeFileSync(join(folder, "main.js"), main);
  mkdirSync(join(folder, "node_modules"));
  symlinkSync(root, join(folder, "node_modules/hearsay"));
  symlinkSync(join(root, "node_modules/@types"), join(folder, "node_modules/@types"));
  const run = (...words: readonly string[]) => spawnSync(process.execPath, words, { encoding: "utf8" });
  const compiler = join(root, "node_modules/typescript-5.4/bin/tsc");
  expect(run(compiler, "-p", folder, "--pretty", "false", "--skipDefaultLibCheck")).toMatchObject({
    stdout: "",
    status: 0,
  });
  const { stdout, stderr, status } = run(join(folder, "main.js"), join(folder, "files-"));
  expect({ stderr, status }).toEqual({ stderr: "", status: 0 });
  const found = [...stdout.matchAll(/^found (.*)$/gm)].map(([, json]) => JSON.parse(json!));
  expect(found).toEqual([findings, findings]);
});
