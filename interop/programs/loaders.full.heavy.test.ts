/** The tarball in Jest on the oldest and newest supported Node.js, and in programs for bundlers that both import and require it. */
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";
import { hasFrameworks, jestRuns, Projects, run } from "../package/projects.ts";

const projects = new Projects();

describe.skipIf(!hasFrameworks).each(["20.19.0", "22.12.0", "26.10.0"])("Node.js %s", (nodeVersion) => {
  const name = `node-${process.platform}-${process.arch}`;
  let node: string;
  beforeAll(async () => {
    const folder = await projects.with();
    await projects.install(folder, `${name}@${nodeVersion}`);
    node = join(folder, "node_modules", name, "bin/node");
  });

  test.each(jestRuns)("Jest %i runs tests that are %s", async (version, form) => {
    expect(await projects.jest(version, form, node)).toMatch(/^Tests: +10 passed, 10 total$/m);
  });
});

describe("bundlers", () => {
  const tools = [
    "esbuild@0.28.2",
    "rollup@4",
    "@rollup/plugin-node-resolve@16",
    "@rollup/plugin-commonjs@28",
    "webpack@5",
  ];
  let folder: string;
  beforeAll(async () => {
    folder = await projects.with();
    await projects.install(folder, ...tools);
    writeFileSync(join(folder, "required.cjs"), 'exports.required = require("hearsay").createNode;');
    const main = `
      import { createNode } from "hearsay";
      import { required } from "./required.cjs";
      console.log(typeof createNode, createNode === required);`;
    writeFileSync(join(folder, "main.mjs"), main);
  });

  /** Scripts that bundle `main.mjs` into `out/main.cjs`. */
  const scripts = {
    esbuild: `require("esbuild").buildSync({ entryPoints: ["main.mjs"], outfile: "out/main.cjs", bundle: true, platform: "node" })`,
    rollup: `
      const plugins = [require("@rollup/plugin-node-resolve")({ exportConditions: ["node"] }), require("@rollup/plugin-commonjs")()];
      require("rollup").rollup({ input: "main.mjs", plugins, external: /^node:/ })
        .then((bundle) => bundle.write({ file: "out/main.cjs", format: "cjs", inlineDynamicImports: true }))`,
    webpack: `
      const output = { path: process.cwd() + "/out", filename: "main.cjs" };
      require("webpack")({ entry: "./main.mjs", target: "node20", mode: "none", output }, (error, stats) => {
        if (error || stats.hasErrors()) throw error ?? new Error(stats.toString("errors-only"));
      })`,
  };

  test.each(Object.entries(scripts))("%s gives import and require one copy", async (_bundler, script) => {
    await run(folder, process.execPath, "-e", script);
    expect(await run(folder, process.execPath, "out/main.cjs")).toBe("function true\n");
  });

  test("a bundle of the CommonJS build contains the worker's text", async () => {
    cpSync(join(root, "interop/package/install/program.cjs"), join(folder, "program.cjs"));
    const flags = ["--bundle", "--platform=node", "--conditions=custom", "--outfile=program.out.cjs"];
    await run(folder, "npx", "esbuild", "program.cjs", ...flags);
    expect(await run(folder, process.execPath, "program.out.cjs")).toBe("members: a\n");
  });
});
