// @ts-check
/**
 * Prepares a clone: checks the version of Node.js and installs the packages of package-lock.json. Needs only Node.js and npm,
 * and takes a few milliseconds when everything is installed. `npm start` and `npm test` run it first.
 */
import { spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, readFileSync, realpathSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { restoreManifest } from "./manifest.mjs";

export const root = fileURLToPath(new URL("..", import.meta.url));

/** Replaces the backslashes of a Windows path. @param {string} path */
export const withSlashes = (path) => path.replaceAll("\\", "/");

/** A failure that is printed as one line, without a stack. */
export class SetupError extends Error {}

/** Installs if node_modules is missing or belongs to another package-lock.json. Throws SetupError. */
export async function bootstrap() {
  checkNode();
  restoreManifest(root);
  const lockFile = join(root, "package-lock.json");
  const modules = join(root, "node_modules");
  const marker = join(modules, ".hearsay-lock");
  const wanted = createHash("sha256").update(readFileSync(lockFile)).digest("hex");
  // When a user installs this folder as a package, npm removes the development dependencies but keeps the marker.
  const hasTools = existsSync(join(modules, "typescript/package.json"));
  if (hasTools && existsSync(marker) && readFileSync(marker, "utf8") === wanted) return;
  if (hasTools && !existsSync(marker) && installedByHand(lockFile, modules)) {
    writeFileSync(marker, wanted);
    return;
  }
  const started = Date.now();
  process.stderr.write("hearsay: installing packages ... ");
  const flags = ["--include=dev", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error"];
  const { code, output } = await run("npm", ["ci", ...flags], { env: ownEnvironment() });
  if (code !== 0) {
    process.stderr.write("failed\n");
    throw new SetupError(`npm ci failed (exit ${code}):\n${output.trim()}`);
  }
  writeFileSync(marker, wanted);
  process.stderr.write(`done (${((Date.now() - started) / 1000).toFixed(1)} s)\n`);
}

/**
 * Runs a program to its end and keeps what it prints. Never rejects: a program that cannot be started has code 127.
 * @param {string} command
 * @param {readonly string[]} args
 * @param {import("node:child_process").SpawnOptions} [options]
 * @returns {Promise<{ code: number, output: string }>}
 */
export function run(command, args, options = {}) {
  return new Promise((resolve) => {
    const child = spawn(command, args, {
      cwd: root,
      stdio: ["ignore", "pipe", "pipe"],
      // On Windows, npm is a script, which needs a shell.
      shell: process.platform === "win32" && command === "npm",
      ...options,
    });
    let output = "";
    child.stdout?.on("data", (chunk) => (output += chunk));
    child.stderr?.on("data", (chunk) => (output += chunk));
    child.on("error", (error) => resolve({ code: 127, output: error.message }));
    child.on("close", (code) => resolve({ code: code ?? 128, output }));
  });
}

/** Runs the main part of a script. Prints a SetupError as one line, any other error with its stack. Exit code 1 for both.
 *  @param {() => Promise<number | undefined>} main returns the exit code */
export async function runMain(main) {
  try {
    process.exitCode = (await main()) ?? 0;
  } catch (error) {
    console.error(error instanceof SetupError ? `hearsay: ${error.message}` : error);
    process.exitCode = 1;
  }
}

/** Whether a module is the program itself. @param {string} url `import.meta.url` of the module */
export function isMain(url) {
  return process.argv[1] !== undefined && fileURLToPath(url) === realpathSync(process.argv[1]);
}

/** Repeats the rule of `unsupportedNode`, because this runs before the package is built. */
function checkNode() {
  const [major = 0, minor = 0] = process.versions.node.split(".").map(Number);
  if (major > 22 || (major === 22 && minor >= 12) || (major === 20 && minor >= 19)) return;
  throw new SetupError(
    `Node.js 20.19 or 22.12 or newer is required; found ${process.versions.node} (${process.execPath})`,
  );
}

/**
 * The environment without the settings of an npm that runs this as its `prepare` script. Those may ask for a global
 * installation, another folder, or no development dependencies. Settings for access to the registry are kept.
 */
function ownEnvironment() {
  const kept =
    /^npm_config_(registry|userconfig|globalconfig|cache|cafile|ca|strict_ssl|https?_?proxy|proxy|noproxy|offline|prefer_offline)$/i;
  const names = Object.keys(process.env).filter((name) => !/^npm_/i.test(name) || kept.test(name));
  return Object.fromEntries(names.map((name) => [name, process.env[name]]));
}

/** Whether npm was run by hand after the last change of the lock file. The installation is then up to date.
 *  @param {string} lockFile
 *  @param {string} modules */
function installedByHand(lockFile, modules) {
  const own = join(modules, ".package-lock.json");
  return existsSync(own) && statSync(own).mtimeMs >= statSync(lockFile).mtimeMs;
}

if (isMain(import.meta.url)) await runMain(() => bootstrap().then(() => 0));
