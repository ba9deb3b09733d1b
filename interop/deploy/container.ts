/** Runs the images of `deploy` without a container engine: its command as process 1 of a PID namespace, in a sandbox. */
import { type ChildProcess, execFile } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { canNetns, mayEnd, mendedMs, type Pool, waitFor } from "../harness.ts";
import type { Host } from "../network.ts";
import { execLine, Sandbox } from "./sandbox.ts";

export const canRunImage = canNetns && existsSync("/usr/bin/tini");

const dockerfile = readFileSync(fileURLToPath(new URL("../../deploy/Dockerfile", import.meta.url)), "utf8");
const instruction = (name: string): string => new RegExp(`^${name} (.*)$`, "m").exec(dockerfile)![1]!;
const entrypoint: readonly string[] = JSON.parse(instruction("ENTRYPOINT"));
const imageEnv = Object.fromEntries([instruction("ENV").split("=")]);
export const healthCheck: readonly string[] = ["sh", "-c", instruction("HEALTHCHECK CMD")];

export class Container implements Disposable {
  readonly host: Host;
  readonly #sandbox: Sandbox;
  /** Resolves to the exit code, when `output` is complete. */
  ended: Promise<number> = Promise.resolve(0);
  output = "";
  /** The id of process 1, as seen from outside. Undefined unless the container runs. */
  #pid: number | undefined;
  #starter: ChildProcess | undefined;
  #env: Readonly<Record<string, string>> = {};

  /** @param config content of a file in /etc/hearsay */
  constructor(host: Host, hostname: string, config: object = {}) {
    this.host = host;
    this.#sandbox = new Sandbox(host, hostname);
    this.#sandbox.write("etc/hearsay/agent.json", JSON.stringify(config));
  }

  /** Writes a file of the container. @param path without a leading slash */
  write(path: string, text: string): void {
    this.#sandbox.write(path, text);
  }

  /** Path of a file of the container, seen from outside. */
  path(inside: string): string {
    return join(this.#sandbox.root, inside);
  }

  /** Lets the container resolve a name. */
  addHost(name: string, addresses: readonly string[]): void {
    this.#sandbox.write("etc/hosts", addresses.map((address) => `${address} ${name}\n`).join(""));
    // Without this line the C library returns only the first address.
    this.#sandbox.write("etc/host.conf", "multi on\n");
  }

  /** Starts the agent's image. @param args arguments after the image's own */
  run(pool: Pool, args: readonly string[]): Promise<void> {
    return this.start(pool, [...entrypoint, ...args], imageEnv);
  }

  /** Starts a command as process 1. Resolves when the process exists or has ended: a short command fits between two polls. */
  async start(pool: Pool, command: readonly string[], env: Readonly<Record<string, string>>): Promise<void> {
    const starter = pool.run(this.#sandbox.line(command, { isInit: true, env }));
    this.#starter = starter;
    this.#env = env;
    for (const stream of [starter.stdout!, starter.stderr!]) stream.on("data", (text) => (this.output += text));
    let hasEnded = false;
    this.ended = once(starter, "close").then(([code]) => {
      hasEnded = true;
      this.#pid = undefined;
      return code;
    });
    const hasStarted = () => {
      if (hasEnded) return true;
      this.#pid = childrenOf(starter.pid!)[0]?.pid;
      return this.#pid !== undefined;
    };
    await waitFor(hasStarted, mendedMs, () => this.output);
  }

  /** Runs a command that ends by itself as process 1. Resolves to its exit code. */
  async runToEnd(pool: Pool, command: readonly string[], env: Readonly<Record<string, string>>): Promise<number> {
    const started = this.start(pool, command, env);
    if (this.#starter) mayEnd(this.#starter);
    await started;
    return this.ended;
  }

  get #init(): number {
    if (this.#pid === undefined) throw new Error(`the container is not running:\n${this.output}`);
    return this.#pid;
  }

  /** Runs a command in the container, like `docker exec`. Rejects if it fails. */
  async exec(command: readonly string[]): Promise<string> {
    const [program, ...args] = execLine(this.#init, command, this.#env);
    return (await promisify(execFile)(program!, args)).stdout;
  }

  /** States of the processes whose parent is process 1, one letter each. `Z` is a zombie. */
  get childStates(): string {
    return childrenOf(this.#init)
      .map(({ state }) => state)
      .join("");
  }

  /** @param signal default: that of the image, which `docker stop` and Kubernetes send */
  stop(signal = instruction("STOPSIGNAL")): void {
    process.kill(this.#init, signal);
    mayEnd(this.#starter!);
  }

  [Symbol.dispose](): void {
    this.#sandbox[Symbol.dispose]();
  }
}

/** By proc_pid_stat(5). */
function childrenOf(parent: number): { readonly pid: number; readonly state: string }[] {
  return readdirSync("/proc").flatMap((name) => {
    if (!/^\d+$/.test(name)) return [];
    try {
      const [, state, its] = /\) (\S) (\d+)/.exec(readFileSync(`/proc/${name}/stat`, "utf8")) ?? [];
      return state !== undefined && its === `${parent}` ? [{ pid: Number(name), state }] : [];
    } catch {
      return []; // The process has ended and was reaped.
    }
  });
}
