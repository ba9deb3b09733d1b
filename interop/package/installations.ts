/** Installations of the package in empty folders, and the tests that each installation must pass. */
import { execFile } from "node:child_process";
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";

export const limitMs = 600_000;
const quiet = ["--no-audit", "--no-fund", "--loglevel=error"];

/** Packs a checkout into a folder, and returns the path of the tarball. */
export async function pack(checkout: string, folder: string, ...flags: readonly string[]): Promise<string> {
  await run(checkout, "npm", "pack", "--pack-destination", folder, ...flags);
  return join(folder, readdirSync(folder).find((name) => name.endsWith(".tgz")) ?? "no tarball");
}

/**
 * Defines the tests of one installation.
 * @param source returns the argument of `npm install`
 * @param packedTypes returns the declarations that the installation must have
 */
export function testInstallation(
  folder: string,
  source: () => string,
  packedTypes: () => Record<string, string>,
): void {
  test("installs", { timeout: limitMs }, async () => {
    await installIn(folder, source());
    // Only this package is installed, because it has no dependencies.
    expect(readdirSync(join(folder, "node_modules")).filter((name) => !name.startsWith("."))).toEqual(["hearsay"]);
    expect(declarations(join(folder, "node_modules/hearsay"))).toEqual(packedTypes());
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

  test.each(["node16", "node10"])("has types for TypeScript 5.4, resolved as %s", async (resolution) => {
    const types = join(folder, "node_modules/@types");
    symlinkSync(join(root, "node_modules/@types"), types);
    try {
      const modules = resolution === "node10" ? ["--module", "commonjs"] : ["--module", "node16"];
      const files = resolution === "node10" ? ["types.cts"] : ["types.cts", "types.mts"];
      const flags = ["--noEmit", "--strict", "--target", "es2022", "--moduleResolution", resolution, ...modules];
      const tsc = join(root, "node_modules/typescript-5.4/bin/tsc");
      const libraries = resolution === "node16" ? "--skipDefaultLibCheck" : "--skipLibCheck";
      expect(await run(folder, process.execPath, tsc, ...flags, libraries, ...files)).toBe("");
    } finally {
      rmSync(types);
    }
  });
}

/** The text of each declaration file of a package, by its name. */
export function declarations(folder: string): Record<string, string> {
  const names = readdirSync(join(folder, "dist")).filter((name) => /\.d\.c?ts$/.test(name));
  return Object.fromEntries(names.map((name) => [name, readFileSync(join(folder, "dist", name), "utf8")]));
}

export async function installIn(folder: string, ...packages: readonly string[]): Promise<void> {
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, "package.json"), "{}");
  cpSync(join(root, "interop/package/install"), folder, { recursive: true });
  await run(folder, "npm", "install", ...quiet, ...packages);
}

/** Resolves to the standard output. Rejects with the exit code and standard error. */
export function run(cwd: string, command: string, ...args: readonly string[]): Promise<string> {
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
