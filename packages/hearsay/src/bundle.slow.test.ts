/** Tests that each entry point of the built package loads only the code that it needs. */
import { spawnSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";

const dist = fileURLToPath(new URL("../../../dist/", import.meta.url));

/** The chunks that are loaded with this file. */
function loadedWith(file: string, found = new Set<string>()): Set<string> {
  const code = readFileSync(join(dist, file), "utf8");
  for (const [, chunk] of code.matchAll(/^(?:import|export)\b[^"'\n]*"\.\/(?:chunks\/)?([\w-]+)\.js"/gm)) {
    if (found.has(chunk!)) continue;
    found.add(chunk!);
    loadedWith(`chunks/${chunk}.js`, found);
  }
  return found;
}

const ofNode = [
  "account-secret",
  "base-node",
  "channels",
  "disk",
  "mesh",
  "msgpack",
  "node",
  "node-version",
  "protocol",
  "settings",
  "tables",
  "values",
];

test.skipIf(!existsSync(join(dist, "index.js"))).each([
  ["index.js", ofNode],
  // These two share their own code with `hearsay shell`, and the first with `hearsay rollout wait`.
  ["app.js", [...ofNode, "follow", "options-from-env"]],
  ["cache.js", ["create-cache", ...ofNode]],
  ["client.js", []],
  ["sim.js", ["channels", "mesh", "msgpack", "protocol", "registry", "settings", "sim", "sim-world"]],
  ["testing.js", [...ofNode, "sim-world"]],
  ["rate-limit.js", ofNode],
  ["socket.io.js", ofNode],
  ["dashboard.js", ["agent", "agent-settings", "cli", "client", "http", "mounted", ...ofNode]],
  ["bin.js", []],
  ["chunks/cli.js", ["settings"]],
  ["chunks/follow.js", []],
  ["chunks/client.js", ["account-secret", "msgpack", "node-version", "settings", "tables", "values"]],
])("%s", (file, chunks) => {
  expect([...loadedWith(file)].filter((chunk) => chunk !== "rolldown-runtime").sort()).toEqual(chunks.toSorted());
});

test.skipIf(!existsSync(join(dist, "index.js")))("an agent loads the HTTP server only if it is on", () => {
  expect([...loadedWith("chunks/agent.js")]).not.toContain("http");
});

test.skipIf(!existsSync(join(dist, "index.js")))("nodes and agents use dynamic imports only during their start", () => {
  const libraries = ["index", "app", "cache", "client", "sim", "testing", "rate-limit", "socket.io", "dashboard"];
  const starts = [...libraries, "chunks/agent", "chunks/discovery", "chunks/operations"].map((name) => `${name}.js`);
  const files = new Set(starts.flatMap((file) => [file, ...[...loadedWith(file)].map((name) => `chunks/${name}.js`)]));
  // This chunk loads the commands.
  files.delete("chunks/cli.js");
  const imports = [...files].flatMap(
    (file) => readFileSync(join(dist, file), "utf8").match(/(?<=\bimport\(")[^"]+/g) ?? [],
  );
  expect(imports.sort()).toEqual(["./discovery.js", "./http.js", "./worker-text.js"]);
});

test.skipIf(!existsSync(join(dist, "index.js")))(
  "only the shell contains acorn, and the package has its licence",
  () => {
    const scripts = readdirSync(dist, { recursive: true, encoding: "utf8" }).filter((file) => /\.c?js$/.test(file));
    const parsers = scripts.filter((file) => readFileSync(join(dist, file), "utf8").includes("ecmaVersion"));
    expect(parsers).toEqual([join("chunks", "shell.js")]);
    expect(readFileSync(join(dist, "THIRD-PARTY-LICENSES.txt"), "utf8")).toMatch(
      /^acorn .*\s+MIT License\s+Copyright/m,
    );
  },
);

test.skipIf(!existsSync(join(dist, "index.js")))("only hearsay/app loads the scheduled jobs", () => {
  const files = ["app.js", "index.js", ...[...loadedWith("index.js")].map((name) => `chunks/${name}.js`)];
  expect(files.filter((file) => readFileSync(join(dist, file), "utf8").includes('"job-stuck"'))).toEqual(["app.js"]);
});

test.skipIf(!existsSync(join(dist, "index.js")))("nothing is imported from another package", () => {
  for (const chunk of ["index.js", ...[...loadedWith("index.js")].map((name) => `chunks/${name}.js`)]) {
    const code = readFileSync(join(dist, chunk), "utf8");
    expect(code.match(/^import\b[^\n]* from "(?!node:|\.)[^"]*"/gm) ?? [], chunk).toEqual([]);
  }
});

test.skipIf(!existsSync(join(dist, "index.js")))("types compile without any setting of the program", () => {
  const cwd = join(dist, "../interop/package/install");
  const tsc = join(dist, "../node_modules/typescript/bin/tsc");
  const flags = ["--noEmit", "--ignoreConfig", "--strict", "--skipLibCheck", "false"];
  const { stdout } = spawnSync(process.execPath, [tsc, ...flags, "types.mts", "types.cts"], { cwd, encoding: "utf8" });
  expect(stdout).toBe("");
});

test.skipIf(!existsSync(join(dist, "index.js")))("programs in the clone find it from below any manifest", () => {
  const program = createRequire(join(dist, "../packages/core/src/program.js"));
  expect(program.resolve("hearsay")).toBe(join(dist, "index.cjs"));
  expect(program.resolve("hearsay/client")).toBe(join(dist, "client.cjs"));
  expect(program.resolve("hearsay/sim")).toBe(join(dist, "sim.cjs"));
  expect(program.resolve("hearsay/testing")).toBe(join(dist, "testing.cjs"));
});
