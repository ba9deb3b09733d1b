/** Tests that each entry point of the built package loads only the code that it needs. */
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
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

test.skipIf(!existsSync(join(dist, "index.js"))).each([
  ["index.js", ["msgpack", "node", "node-version", "protocol", "settings"]],
  // These two share their own code with `hearsay shell`.
  ["app.js", ["msgpack", "node", "node-version", "options-from-env", "protocol", "settings"]],
  ["cache.js", ["create-cache", "msgpack", "node", "node-version", "protocol", "settings"]],
  ["client.js", []],
  ["sim.js", ["content", "msgpack", "protocol", "registry", "settings", "sim"]],
  ["testing.js", ["msgpack", "node", "node-version", "protocol", "settings", "sim"]],
  ["rate-limit.js", ["msgpack", "node", "node-version", "protocol", "settings"]],
  ["socket.io.js", ["msgpack", "node", "node-version", "protocol", "settings"]],
  [
    "dashboard.js",
    ["agent", "agent-settings", "cli", "client", "http", "msgpack", "node", "node-version", "protocol", "settings"],
  ],
  ["bin.js", []],
  ["chunks/cli.js", ["settings"]],
  ["chunks/client.js", ["msgpack", "node-version"]],
])("%s", (file, chunks) => {
  expect([...loadedWith(file)].filter((chunk) => chunk !== "rolldown-runtime").sort()).toEqual(chunks);
});

test.skipIf(!existsSync(join(dist, "index.js")))(
  "an agent loads the HTTP server, and that the OpenAPI document, on demand",
  () => {
    expect([...loadedWith("chunks/agent.js")]).not.toContain("http");
    expect([...loadedWith("chunks/http.js")]).not.toContain("openapi");
  },
);

test.skipIf(!existsSync(join(dist, "index.js")))("the library loads nothing of the agent, on demand neither", () => {
  const found = loadedWith("index.js");
  for (const chunk of found) {
    const code = readFileSync(join(dist, `chunks/${chunk}.js`), "utf8");
    // A set also visits what is added meanwhile.
    for (const [, demanded] of code.matchAll(/\bimport\("\.\/([\w-]+)\.js"\)/g)) {
      found.add(demanded!);
      loadedWith(`chunks/${demanded}.js`, found);
    }
  }
  expect([...found]).toContain("file-service");
  expect([...found].filter((chunk) => /^(agent|cli|client|http|sim|discovery)$/.test(chunk))).toEqual([]);
});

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
