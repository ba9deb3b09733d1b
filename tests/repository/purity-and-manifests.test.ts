/**
 * Rules of the repository that the compiler cannot check: what pure code must not use, and that each import is in the package's
 * manifest. (npm workspaces hoist dependencies, so a missing entry would go unnoticed.)
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { builtinModules } from "node:module";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { describe, expect, it } from "vitest";
import { allSources, isPure, type Source } from "./sources.ts";

const root = fileURLToPath(new URL("../..", import.meta.url));

/** Clocks, randomness and the environment: everything that could make the same input give another output. */
const ambient =
  /\b(Date\.now|new Date\(\s*\)|Math\.random|performance\.|process\.|setTimeout|setInterval|setImmediate|queueMicrotask|globalThis|crypto\.|Buffer\.)/;

const packages = readdirSync(join(root, "packages")).filter((name) =>
  existsSync(join(root, "packages", name, "package.json")),
);

describe.each(packages)("packages/%s", (name) => {
  const manifest = JSON.parse(readFileSync(join(root, "packages", name, "package.json"), "utf8"));
  const sources = allSources.filter(({ path }) => path.startsWith(`${name}/`));

  it("imports other packages by name, not by path", () => {
    const wrong = sources.filter(({ imports }) =>
      imports.some(({ text, file }) => text.startsWith(".") && file?.split("/")[0] !== name),
    );
    expect(wrong.map(({ path }) => path)).toEqual([]);
  });

  it("lists all its imports in its manifest", () => {
    const declared = new Set([...Object.keys(manifest.dependencies ?? {}), manifest.name]);
    const wrong = offences(sources, (target) => isForeign(target) && !declared.has(packageName(target)));
    expect(wrong).toEqual([]);
  });
});

it("pure code uses no module of Node.js, no library, no clock and no randomness of its own", () => {
  const pure = allSources.filter(({ path }) => isPure(path));
  expect(pure.length).toBeGreaterThan(300);
  const modules = offences(pure, (target) => !/^(\.|@hearsay\/)/.test(target));
  const words = pure.flatMap(
    ({ path, code }) =>
      ambient
        .exec(code)
        ?.slice(1)
        .map((word) => `${path}: ${word}`) ?? [],
  );
  expect([...modules, ...words]).toEqual([]);
});

describe("the repository", () => {
  it("has a lock file without registry addresses", () => {
    const lock = JSON.parse(readFileSync(join(root, "package-lock.json"), "utf8"));
    const entries = Object.entries(lock.packages as Record<string, { resolved?: string }>);
    expect(entries.filter(([, entry]) => entry.resolved?.includes("://")).map(([name]) => name)).toEqual([]);
  });

  it("locks the optional packages of other platforms, too: npm ci refuses a lock file without them", () => {
    const lock = JSON.parse(readFileSync(join(root, "package-lock.json"), "utf8"));
    const entries = Object.values(lock.packages as Record<string, { optionalDependencies?: Record<string, string> }>);
    const optional = entries.flatMap((entry) => Object.keys(entry.optionalDependencies ?? {}));
    expect(optional.filter((name) => lock.packages[`node_modules/${name}`] === undefined)).toEqual([]);
  });

  it("has only optional peer dependencies, and tests the minor version of Socket.IO that it requires", () => {
    const manifest = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
    const required = Object.keys(manifest.peerDependencies).filter(
      (name) => !manifest.peerDependenciesMeta[name]?.optional,
    );
    expect(required).toEqual([]);
    expect(manifest.peerDependencies["socket.io"]).toBe(manifest.devDependencies["socket.io"].replace(/\d+$/, "0"));
  });

  it("works in a folder whose name has spaces: the pathname of a URL is not a file path", () => {
    const wrong = walk(root).filter((path) =>
      /import\.meta\.url\)\.pathname/.test(readFileSync(join(root, path), "utf8")),
    );
    expect(wrong).toEqual([]);
  });

  it("dials no reserved port in tests: another program may listen there (`closedAddress` in tests/loopback.ts has a closed one)", () => {
    const reserved = /\b127(\.\d+){3}:[1-9]\d{0,2}\b/;
    expect(walk(root).filter((path) => reserved.test(readFileSync(join(root, path), "utf8")))).toEqual([]);
  });

  it("refers to nothing outside itself", () => {
    const outside = ["..", "shared"].join("/");
    const wrong = walk(root).filter((path) => readFileSync(join(root, path), "utf8").includes(outside));
    expect(wrong).toEqual([]);
  });
});

function offences(sources: readonly Source[], isWrong: (target: string) => boolean): string[] {
  return sources.flatMap(({ path, imports }) =>
    imports.filter(({ text }) => isWrong(text)).map(({ text }) => `${path}: ${text}`),
  );
}

function isForeign(target: string): boolean {
  return !target.startsWith(".") && !target.startsWith("node:") && !builtinModules.includes(target);
}

function packageName(target: string): string {
  const parts = target.split("/");
  return target.startsWith("@") ? parts.slice(0, 2).join("/") : parts[0]!;
}

/** The text files of the repository, without installed, generated and recorded ones. */
function walk(top: string, under = ""): string[] {
  const skipped = ["node_modules", "dist", ".git", ".cache", "coverage", "vectors", "bench/results"];
  return readdirSync(join(top, under), { withFileTypes: true }).flatMap((entry) => {
    const path = under ? `${under}/${entry.name}` : entry.name;
    if (skipped.includes(entry.name) || skipped.includes(path)) return [];
    if (entry.isDirectory()) return walk(top, path);
    return entry.isFile() && /\.(ts|mjs|js|json|md|go|yml|sh)$|\/run$/.test(path) ? [path] : [];
  });
}
