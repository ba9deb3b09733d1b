/**
 * npm builds the package from a fresh clone of the last commit, and installs it as a tarball, as a folder and from its git address.
 * The tarball passes publint and attw, and works in bundled programs.
 */
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";
import { declarations, installIn, limitMs, pack, run, testInstallation } from "./installations.ts";

const work = mkdtempSync(join(tmpdir(), "hearsay install "));
const clone = join(work, "clone");
const tools =
  "publint@0.3.25 @arethetypeswrong/cli@0.18.5 esbuild@0.28.2 rollup@4 @rollup/plugin-node-resolve@16 webpack@5";

let tarball = "";
let packedTypes: Record<string, string>;

beforeAll(async () => {
  // Only the last commit: npm clones this clone again, with all that it contains.
  await run(work, "git", "clone", "--quiet", "--depth=1", pathToFileURL(root).href, clone);
  tarball = await pack(clone, work);
  packedTypes = declarations(clone);
}, limitMs);

afterAll(() => rmSync(work, { recursive: true, force: true }));

describe.each([
  ["tarball", () => tarball],
  // npm builds the whole project for each of these.
  ["folder", () => clone],
  ["git address", () => `git+file://${encodeURI(clone)}`],
] as const)("installed from a %s", (kind, source) => {
  beforeAll(() => {
    // Results of an earlier build must not be used.
    for (const path of ["node_modules", "dist"]) rmSync(join(clone, path), { recursive: true, force: true });
  });

  testInstallation(join(work, `from a ${kind}`), source, () => packedTypes);
});

describe("the tarball", () => {
  const folder = join(work, "tools");
  beforeAll(() => installIn(folder, tarball, ...tools.split(" ")), limitMs);

  test("names the missing package when hearsay/socket.io is imported without Socket.IO", async () => {
    const importing = run(folder, process.execPath, "--input-type=module", "-e", 'import "hearsay/socket.io"');
    await expect(importing).rejects.toThrow("Cannot find package 'socket.io-adapter'");
  });

  test("has nothing that publint or attw object to", async () => {
    expect(await run(folder, "npx", "publint", "--strict", "node_modules/hearsay")).toContain("All good!");
    expect(await run(folder, "npx", "attw", tarball, "--format", "ascii")).toContain("No problems found");
  });

  test.each([
    ["esbuild", "esm"],
    ["esbuild", "cjs"],
    ["rollup", "esm"],
    ["webpack", "cjs"],
    ["rollup", "cjs"],
    ["webpack", "esm"],
  ] as const)("works in a program that %s bundles as %s", async (bundler, format) => {
    const out = join(folder, `${bundler}-${format}`);
    mkdirSync(out);
    writeFileSync(join(out, "package.json"), JSON.stringify({ type: format === "esm" ? "module" : "commonjs" }));
    const input = format === "esm" ? "program.mjs" : "program.cjs";
    writeFileSync(join(folder, "bundle.mjs"), bundlerScripts[bundler]);
    await run(folder, process.execPath, "bundle.mjs", join(folder, input), out, format);
    // Outside node_modules, with the same file name as the worker's file in a clone.
    const elsewhere = mkdtempSync(join(tmpdir(), "hearsay-bundled-"));
    cpSync(out, elsewhere, { recursive: true });
    try {
      expect(await run(elsewhere, process.execPath, "worker.js")).toBe("members: a\n");
    } finally {
      rmSync(elsewhere, { recursive: true });
    }
  });
});

/** The bundlers. Each gets an input file, a folder for `worker.js`, and a format. */
const bundlerScripts = {
  esbuild: `
    import { build } from "esbuild";
    const [, , input, out, format] = process.argv;
    await build({ entryPoints: [input], outfile: out + "/worker.js", bundle: true, platform: "node", format, minify: format === "cjs", logLevel: "error" });`,
  rollup: `
    import { nodeResolve } from "@rollup/plugin-node-resolve";
    import { rollup } from "rollup";
    const [, , input, out, format] = process.argv;
    // Rollup reads only ES modules. CommonJS output cannot contain top-level await.
    const source = format === "esm" ? input : { name: "main", resolveId: (id) => (id === "main" ? input + ".mjs" : null),
      load: (id) => (id.endsWith(".cjs.mjs") ? 'import { createNode } from "hearsay";' +
        'createNode({ name: "a", bind: "127.0.0.1:0", isolate: true }).then((node) => { console.log("members: " + node.members().map(({ name }) => name)); return node.close(); });' : null) };
    const plugins = [typeof source === "string" ? undefined : source, nodeResolve({ exportConditions: ["node"] })];
    const bundle = await rollup({ input: typeof source === "string" ? source : "main", plugins, external: /^node:/, onwarn() {} });
    await bundle.write({ dir: out, format, entryFileNames: "worker.js" });`,
  webpack: `
    import webpack from "webpack";
    const [, , input, out, format] = process.argv;
    const esm = format === "esm" ? { experiments: { outputModule: true } } : {};
    const output = { path: out, filename: "worker.js", ...(format === "esm" ? { module: true, chunkFormat: "module" } : {}) };
    // Its minifier takes 45 s, so it runs for one format. esbuild minifies the other format.
    const optimization = { minimize: format === "esm" };
    webpack({ entry: input, target: "node20", mode: "production", optimization, output, ...esm }, (error, stats) => {
      if (error || stats.hasErrors()) throw error ?? new Error(stats.toString("errors-only"));
    });`,
};
