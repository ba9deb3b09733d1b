/**
 * Packs the build, installs the tarball in empty folders, and runs it on the oldest and newest supported versions of Node.js.
 * `install.full.test.ts` has the other ways to install the package, and the bundlers.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";
import { bringNode, nodeVersions } from "../../scripts/peers.mjs";
import { fullOnly } from "../../tests/tiers.ts";
import { declarations, installIn, limitMs, pack, run, testInstallation } from "./installations.ts";

const work = mkdtempSync(join(tmpdir(), "hearsay install "));

/** Versions of Node.js: the first of each supported range, a late one, and two that are too old. */
const supported = [nodeVersions.oldest, "22.12.0", nodeVersions.fast];
const tooOld = ["18.20.8", ...fullOnly("22.11.0")];

let tarball = "";

beforeAll(async () => {
  tarball = await pack(root, work, "--ignore-scripts");
}, limitMs);

afterAll(() => rmSync(work, { recursive: true, force: true }));

describe("installed from a tarball", () => {
  testInstallation(
    join(work, "from a tarball"),
    () => tarball,
    () => declarations(root),
  );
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
