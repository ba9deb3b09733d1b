/** The package under Yarn's Plug'n'Play, which keeps it in a zip file and replaces parts of `node:fs`. */
import { cpSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";
import { findFramework } from "../../scripts/peers.mjs";
import { needs } from "../../tests/needs.ts";
import { Projects, run, serve } from "./projects.ts";

const projects = new Projects();
const YARN = "../node_modules/@yarnpkg/cli-dist/bin/yarn.js";

describe("a project made with Yarn 4", needs("Yarn", findFramework("yarn") !== undefined), () => {
  let folder = "";
  const yarn = (...words: string[]) => run(folder, process.execPath, YARN, ...words);

  beforeAll(async () => {
    folder = await projects.with("yarn");
    rmSync(join(folder, "node_modules"), { recursive: true });
    cpSync(join(root, "interop/package/yarn"), folder, { recursive: true });
    const settings = { enableNetwork: false, enableTelemetry: false, globalFolder: ".yarn/global" };
    writeFileSync(join(folder, ".yarnrc.yml"), JSON.stringify(settings));
    writeFileSync(join(folder, "package.json"), '{ "type": "module" }');
    writeFileSync(join(folder, "yarn.lock"), "");
    await yarn("add", `hearsay@file:${projects.tarball}`);
  });

  test("a node syncs its files, and reads them after a restart, also with isolate", async () => {
    expect(await yarn("node", "--require", "./note-syncs.cjs", "program.mjs")).toContain("starts: 0, files: 0");
    const synced = readFileSync(join(folder, "synced"), "utf8").split("\n").map(Number);
    for (const name of ["state", "snapshot", "identity"])
      expect(synced, name).toContain(statSync(join(folder, name)).ino);
    expect(await yarn("node", "program.mjs", "isolate")).toContain("starts: 1, files: 1");
    expect(await yarn("node", "program.mjs")).toContain("starts: 2, files: 2");
  });

  test("an agent serves the dashboard from the zip file", async () => {
    const flags = ["bind", "rpc-addr", "http-addr"].map((flag) => `-${flag}=127.0.0.1:0`);
    const { url } = await serve(folder, [YARN, "hearsay", "agent", ...flags]);
    const page = await (await fetch(url)).text();
    const script = await fetch(`${url}/${/assets\/[^"]+\.js/.exec(page)}`, { method: "HEAD" });
    expect(script.status).toBe(200);
  });
});
