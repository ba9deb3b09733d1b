/**
 * Tests the published package: packs it, installs it in empty folders, and runs it on the oldest and newest supported versions of
 * Node.js and in bundled programs. Also runs publint and attw. npm also builds and installs the package from a fresh clone of the
 * last commit. With `FULL=true`, the tarball comes from that clone, npm installs its git address too, and each bundler writes both formats.
 */
import { execFile } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { bringNode, nodeVersions } from "../../scripts/peers.mjs";
import { fullOnly, isFullTier } from "../../tests/tiers.ts";

const root = fileURLToPath(new URL("../..", import.meta.url));
const work = mkdtempSync(join(tmpdir(), "hearsay install "));
const clone = join(work, "clone");
const limitMs = 600_000;
const quiet = ["--no-audit", "--no-fund", "--loglevel=error"];

/** Versions of Node.js: the first of each supported range, a late one, and two that are too old. */
const supported = [nodeVersions.oldest, "22.12.0", nodeVersions.fast];
const tooOld = ["18.20.8", ...fullOnly("22.11.0")];
const tools =
  "publint@0.3.25 @arethetypeswrong/cli@0.18.5 esbuild@0.28.2 rollup@4 @rollup/plugin-node-resolve@16 webpack@5";

let tarball = "";
let packedTypes: Record<string, string>;

beforeAll(async () => {
  // Only the last commit: npm clones this clone again, with all that it contains.
  await run(work, "git", "clone", "--quiet", "--depth=1", pathToFileURL(root).href, clone);
  const source = isFullTier ? clone : root;
  await run(source, "npm", "pack", "--pack-destination", work, ...(isFullTier ? [] : ["--ignore-scripts"]));
  packedTypes = declarations(source);
  tarball = join(work, readdirSync(work).find((name) => name.endsWith(".tgz")) ?? "no tarball");
}, limitMs);

afterAll(() => rmSync(work, { recursive: true, force: true }));

describe.each([
  ["tarball", () => tarball],
  // npm builds the whole project for each of these.
  ["folder", () => clone],
  ...fullOnly(["git address", () => `git+file://${encodeURI(clone)}`]),
] as const)("installed from a %s", (kind, source) => {
  const folder = join(work, `from a ${kind}`);

  test("installs", { timeout: limitMs }, async () => {
    // Results of an earlier build must not be used.
    for (const path of ["node_modules", "dist"]) rmSync(join(clone, path), { recursive: true, force: true });
    await installIn(folder, source());
    // Only this package is installed, because it has no dependencies.
    expect(readdirSync(join(folder, "node_modules")).filter((name) => !name.startsWith("."))).toEqual(["hearsay"]);
  });

  test.each(["program.mjs", "program.cjs"])("runs %s", async (program) => {
    expect(await run(folder, process.execPath, program)).toBe("members: a\n");
  });

  test("gives the command to npx", async () => {
    // After a failed installation, npx must not fetch a package of this name.
    expect(await run(folder, "npx", "--offline", "--no", "--", "hearsay", "version")).toMatch(
      /^Hearsay v\d+\.\d+\.\d+\n/,
    );
  });

  test.each(kind === "tarball" || isFullTier ? ["node16", "node10"] : ["node16"])(
    "has types for TypeScript 5.4, resolved as %s",
    async (resolution) => {
      const types = join(folder, "node_modules/@types");
      symlinkSync(join(root, "node_modules/@types"), types);
      try {
        const modules = resolution === "node10" ? ["--module", "commonjs"] : ["--module", "node16"];
        const files = resolution === "node10" ? ["types.cts"] : ["types.cts", "types.mts"];
        const flags = ["--noEmit", "--strict", "--target", "es2022", "--moduleResolution", resolution, ...modules];
        const tsc = join(root, "node_modules/typescript-5.4/bin/tsc");
        // The declarations themselves are equal in all installations, so checking the tarball is enough.
        // A tarball of the working tree can differ from the last commit.
        if (isFullTier || kind === "tarball")
          expect(declarations(join(folder, "node_modules/hearsay"))).toEqual(packedTypes);
        const libraries = [kind === "tarball" && resolution === "node16" ? "--skipDefaultLibCheck" : "--skipLibCheck"];
        expect(await run(folder, process.execPath, tsc, ...flags, ...libraries, ...files)).toBe("");
      } finally {
        rmSync(types);
      }
    },
  );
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
    ...fullOnly(["rollup", "cjs"], ["webpack", "esm"]),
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

describe("versions of Node.js", () => {
  const folder = join(work, "versions");
  const binaries: Record<string, string> = {};
  beforeAll(async () => {
    await installIn(folder, tarball);
    for (const version of [...supported, ...tooOld]) {
      binaries[version] = await bringNode(version);
      // `bringNode` falls back to the running Node.js.
      expect(await run(folder, binaries[version], "--version")).toBe(`v${version}\n`);
    }
  }, limitMs);

  test.each(supported)("%s runs it", async (version) => {
    for (const program of ["program.mjs", "program.cjs"]) {
      expect(await run(folder, binaries[version], "--no-warnings", program)).toBe("members: a\n");
    }
  });

  test.each(supported)("%s runs handlers in no asynchronous context", async (version) => {
    const output = await run(folder, binaries[version], "--no-warnings", "context.cjs");
    expect(output).toBe("handler: none, caller: alice\n");
  });

  test.each(tooOld)("%s gets one line that names the versions needed", async (version) => {
    const line = `Hearsay requires Node.js 20.19 or 22.12 or newer; the current version is ${version}`;
    const command = join("node_modules/hearsay/dist/bin.js");
    await expect(run(folder, binaries[version], command, "version")).rejects.toThrow(`1: ${line}\n`);
    await expect(run(folder, binaries[version], "program.mjs")).rejects.toThrow(line);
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
    // Its minifier takes 45 s, so it runs only with FULL=true. esbuild always minifies the other format.
    const optimization = { minimize: format === "esm" && ${isFullTier} };
    webpack({ entry: input, target: "node20", mode: "production", optimization, output, ...esm }, (error, stats) => {
      if (error || stats.hasErrors()) throw error ?? new Error(stats.toString("errors-only"));
    });`,
};

/** The text of each declaration file of a package, by its name. */
function declarations(folder: string): Record<string, string> {
  const names = readdirSync(join(folder, "dist")).filter((name) => /\.d\.c?ts$/.test(name));
  return Object.fromEntries(names.map((name) => [name, readFileSync(join(folder, "dist", name), "utf8")]));
}

async function installIn(folder: string, ...packages: readonly string[]): Promise<void> {
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, "package.json"), "{}");
  cpSync(join(root, "interop/package/install"), folder, { recursive: true });
  await run(folder, "npm", "install", ...quiet, ...packages);
}

/** Resolves to the standard output. Rejects with the exit code and standard error. */
function run(cwd: string, command: string, ...args: readonly string[]): Promise<string> {
  // Remove the settings of the npm that runs these tests.
  const env = Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !/^npm_(?!config_(cafile|registry|userconfig))/i.test(name)),
  );
  return new Promise((resolve, reject) => {
    execFile(command, args, { cwd, env, timeout: limitMs, maxBuffer: 64 * 1024 * 1024 }, (error, stdout, stderr) => {
      if (error === null) resolve(stdout);
      else reject(new Error(`${command} ${args.join(" ")} ended with ${error.code}: ${stderr}${stdout}`));
    });
  });
}
