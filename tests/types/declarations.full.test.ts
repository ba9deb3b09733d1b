/** Compiles programs of this folder with the oldest supported TypeScript and the declarations in `dist`. */

import { spawnSync } from "node:child_process";
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";

const compiler = join(root, "node_modules/typescript-5.4/bin/tsc");
const run = (...words: readonly string[]) => spawnSync(process.execPath, words, { encoding: "utf8" });

/** A folder with a program, and with this checkout as its package `hearsay`. */
function project(program: string): string {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-types-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, "package.json"), JSON.stringify({ type: "module" }));
  mkdirSync(join(folder, "node_modules"));
  symlinkSync(root, join(folder, "node_modules/hearsay"));
  symlinkSync(join(root, "node_modules/@types"), join(folder, "node_modules/@types"));
  copyFileSync(new URL(program, import.meta.url), join(folder, program));
  return folder;
}

function compile(folder: string, options: object): void {
  const compilerOptions = { module: "nodenext", strict: true, skipDefaultLibCheck: true, ...options };
  writeFileSync(join(folder, "tsconfig.json"), JSON.stringify({ compilerOptions }));
  const { stdout, status } = run(compiler, "-p", folder, "--pretty", "false");
  expect({ stdout, status }).toEqual({ stdout: "", status: 0 });
}

test("maps of types accept and refuse values, and the manual's example runs", () => {
  const folder = project("typed-node.ts");
  const page = readFileSync(join(root, "docs/guides/typescript.md"), "utf8");
  writeFileSync(join(folder, "example.ts"), /^```ts\n(.*?)^```/ms.exec(page)![1]);
  compile(folder, { target: "es2022", types: ["node"], skipLibCheck: true, declaration: true });
  expect(run(join(folder, "example.js"))).toMatchObject({ stdout: "1970\n", stderr: "", status: 0 });
});

test("a raw pool's callbacks get a typed node, and an awaited send fits a boolean", () => {
  compile(project("raw-pool.ts"), {
    target: "es2022",
    types: [],
    skipLibCheck: true,
    declaration: true,
    noUncheckedIndexedAccess: true,
  });
});

test.each([true, false])(
  "wrappers compile with an older lib and without the types of Node.js, strict: %s",
  (strict) => {
    compile(project("wrappers.ts"), { target: "es2020", types: [], strict });
  },
);
