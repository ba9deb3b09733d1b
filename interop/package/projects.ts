/** Projects of users in a temporary folder. They have the tarball of the current build, and packages from the cache of peers. */

import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { request } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, onTestFinished } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";
import { findFramework } from "../../scripts/peers.mjs";
import { loopback } from "../../tests/loopback.ts";
import { fullOnly } from "../../tests/tiers.ts";
import { mayEnd, watch } from "../children.ts";

export const hasFrameworks = findFramework("nestjs") !== undefined && findFramework("jest-29") !== undefined;

/** Versions of Jest, and the forms of its tests. */
export const jestRuns = [
  [29, "CommonJS"],
  ...fullOnly([29, "ES modules"], [30, "CommonJS"]),
  [30, "ES modules"],
] as const;

/** Without the settings of the npm and the vitest that run these tests. */
const inherited = Object.entries(process.env).filter(
  ([name]) => !/^(npm_(?!config_(cafile|registry|userconfig))|NODE_ENV$)/i.test(name),
);
const env = {
  ...Object.fromEntries(inherited),
  NO_COLOR: "1",
  NEXT_TELEMETRY_DISABLED: "1",
  // For the examples.
  HEARSAY_BIND: `${loopback}:7946-7949`,
  HEARSAY_ENCRYPT_KEY: Buffer.alloc(32, 1).toString("base64"),
  HEARSAY_SEEDS: loopback,
  PORT: "0",
};

/** Packs before the tests of a file, and removes all projects after them. */
export class Projects {
  tarball = "";
  #work = "";

  constructor() {
    beforeAll(async () => {
      this.#work = mkdtempSync(join(tmpdir(), "hearsay-projects-"));
      await run(root, "npm", "pack", "--ignore-scripts", "--pack-destination", this.#work);
      this.tarball = join(this.#work, readdirSync(this.#work)[0]!);
    });
    afterAll(() => rmSync(this.#work, { recursive: true, force: true }));
  }

  /** A project that finds the packages of these frameworks in its parent folders. The last framework is the nearest. */
  async with(...frameworks: Parameters<typeof findFramework>[0][]): Promise<string> {
    let folder = mkdtempSync(join(this.#work, "project-"));
    for (const name of frameworks) {
      symlinkSync(join(findFramework(name)!, "node_modules"), join(folder, "node_modules"));
      folder = join(folder, name);
      mkdirSync(folder);
    }
    const installed = join(folder, "node_modules/hearsay");
    mkdirSync(installed, { recursive: true });
    await run(installed, "tar", "-xzf", this.tarball, "--strip-components=1");
    writeFileSync(join(folder, "package.json"), "{}");
    return folder;
  }

  /** Installs the tarball with npm, and the project's dependencies and these packages from the registry. */
  async install(folder: string, ...packages: readonly string[]): Promise<void> {
    await run(folder, "npm", "install", "--ignore-scripts", "--no-audit", "--no-fund", this.tarball, ...packages);
  }

  /** Runs the tests in the folder `jest`, and returns Jest's report. */
  async jest(version: 29 | 30, form: "CommonJS" | "ES modules", node = process.execPath): Promise<string> {
    const folder = await (version === 29 ? this.with("nestjs", "jest-29") : this.with("nestjs"));
    const isCommonJs = form === "CommonJS";
    const specs = join(root, "interop/package/jest");
    for (const name of readdirSync(specs))
      cpSync(join(specs, name), join(folder, isCommonJs ? name.replace(/mjs$/, "ts") : name));
    const compilerOptions = { module: "commonjs", target: "es2022", isolatedModules: true, esModuleInterop: true };
    writeFileSync(join(folder, "tsconfig.json"), JSON.stringify({ compilerOptions }));
    const transform = isCommonJs ? { "\\.(t|j)s$": "ts-jest" } : {};
    const jest = { testRegex: "\\.spec\\.", transform, testTimeout: 120_000 };
    writeFileSync(join(folder, "package.json"), JSON.stringify({ jest }));
    return runJest(folder, node, ...(isCommonJs ? [] : ["--experimental-vm-modules"]));
  }
}

/** Runs the Jest of a project. Jest has to end by itself, so a socket or a thread that stays open fails the test. */
export function runJest(folder: string, node: string, ...flags: readonly string[]): Promise<string> {
  const options = ["--runInBand", "--no-watchman", "--cacheDirectory", join(folder, "node_modules/.cache")];
  return run(folder, node, ...flags, "../node_modules/jest/bin/jest.js", ...options);
}

/** Resolves to all output. Rejects with it, unless the exit code is 0. */
export function run(cwd: string, command: string, ...args: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile(command, args, { cwd, env, timeout: 280_000, maxBuffer: 64 * 1024 * 1024 }, (error, stdout, stderr) => {
      if (error === null) resolve(stdout + stderr);
      else reject(new Error(`${command} ${args.join(" ")} ended with ${error.code}: ${stdout}${stderr}`));
    });
  });
}

export interface Server {
  readonly url: string;
  readonly process: ChildProcess;
  output(): string;
  /** The sorted statuses of the members in the answer to a `GET`. */
  statuses(path: string): Promise<string[]>;
}

/** Starts a server of an example, and waits until it has printed its URL. Its processes end with the test. */
export async function serve(
  cwd: string,
  args: readonly string[],
  variables = {},
  node = process.execPath,
): Promise<Server> {
  const child = watch(spawn(node, args, { cwd, env: { ...env, ...variables }, detached: true }));
  const closed = once(child, "close");
  onTestFinished(async () => {
    mayEnd(child);
    if (child.exitCode === null && child.signalCode === null) process.kill(-child.pid!, "SIGKILL");
    await closed;
  });
  let output = "";
  const url = await new Promise<string>((resolve, reject) => {
    const collect = (data: Buffer) => {
      output += data;
      const found = /http:\/\/127[\d.]+:\d+(?=\s)/.exec(output);
      if (found) resolve(found[0]);
    };
    child.stdout.on("data", collect);
    child.stderr.on("data", collect);
    void closed.then(() => reject(new Error(`the server has ended: ${output}`)));
  });
  const statuses = async (path: string) => {
    const members: { status: string }[] = await (await fetch(url + path)).json();
    return members.map(({ status }) => status).sort();
  };
  return { url, process: child, output: () => output, statuses };
}

/** Sends a `POST` whose body ends a second after the server has closed its port on a signal. Resolves to the text of the answer. */
export async function postAcrossSignal(server: Server, path: string, signal: NodeJS.Signals): Promise<string> {
  const open = request(server.url + path, { method: "POST", agent: false, headers: { expect: "100-continue" } });
  const stop = async () => {
    await once(open, "continue");
    server.process.kill(signal);
    const probe = () => fetch(server.url, { method: "HEAD" }).catch((error) => error.cause?.code);
    await expect.poll(probe).toBe("ECONNREFUSED");
    await sleep(1000);
    open.end("late");
  };
  const [[response]] = await Promise.all([once(open, "response"), stop()]);
  return text(response);
}
