import { execFileSync } from "node:child_process";
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { VERSION } from "./version.ts";

const root = new URL("../../../", import.meta.url);

test("every manifest has the version that the command prints", () => {
  const packages = readdirSync(new URL("packages/", root)).map((name) => `packages/${name}/package.json`);
  for (const path of ["package.json", ...packages]) {
    const { version, dependencies = {} } = JSON.parse(readFileSync(new URL(path, root), "utf8"));
    const ours = Object.entries(dependencies).filter(([name]) => name.startsWith("@hearsay/"));
    expect({ path, version, ours }).toEqual({ path, version: VERSION, ours: ours.map(([name]) => [name, VERSION]) });
  }
});

test("scripts/version.mjs sets the version in all files, including dependencies between packages", () => {
  const manifests = readdirSync(new URL("packages/", root)).map((name) => `packages/${name}/package.json`);
  const changed = [
    "package.json",
    "package-lock.json",
    "README.md",
    "docs/agent/commands.md",
    "packages/node/src/api/version.ts",
  ];
  const scripts = ["version", "bootstrap", "manifest"].map((name) => `scripts/${name}.mjs`);
  const copy = mkdtempSync(join(tmpdir(), "hearsay-version-"));
  const read = (path: string) => readFileSync(join(copy, path), "utf8");
  const set = (version: string) => execFileSync(process.execPath, [join(copy, "scripts/version.mjs"), version]);
  try {
    for (const path of [...changed, ...manifests, ...scripts]) {
      cpSync(fileURLToPath(new URL(path, root)), join(copy, path));
    }
    const before = [...changed, ...manifests].map(read);
    set("98.7.6");
    for (const path of [...changed, ...manifests]) expect(read(path), path).toContain("98.7.6");
    const { packages } = JSON.parse(read("package-lock.json"));
    for (const path of manifests) {
      for (const { version, dependencies = {} } of [
        JSON.parse(read(path)),
        packages[path.replace("/package.json", "")],
      ]) {
        const ours = Object.keys(dependencies).filter((name) => name.startsWith("@hearsay/"));
        expect([version, ...ours.map((name) => dependencies[name])], path).toEqual(
          Array(1 + ours.length).fill("98.7.6"),
        );
      }
    }
    set(VERSION);
    expect([...changed, ...manifests].map(read)).toEqual(before);
  } finally {
    rmSync(copy, { recursive: true });
  }
});
