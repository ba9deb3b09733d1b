// Starts the processes of a demo on loopback, prints their output, and cleans up. Only the demos need this file.
import { type ChildProcess, fork } from "node:child_process";
import { randomBytes, randomInt } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { constants, tmpdir } from "node:os";
import { dirname, extname, join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

const WAIT_LIMIT_MS = 180_000;

// Linux has many loopback addresses, so each demo takes its own.
const host = process.platform === "linux" ? `127.63.${randomInt(256)}.${randomInt(1, 255)}` : "127.0.0.1";
let nextPort = randomInt(10_000, 19_000);

// The variables of a real pool must not reach the demo.
const inherited = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("HEARSAY_")));
const common = { ...inherited, HEARSAY_BIND: `${host}:0`, HEARSAY_ENCRYPT_KEY: randomBytes(32).toString("base64") };

const programs: Program[] = [];
let isFinishing = false;

for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
  process.on(signal, () => finish(128 + constants.signals[signal]));
}
process.on("uncaughtException", (error) => {
  if (!isFinishing) console.error(error);
  void finish(1);
});

/** The temporary working directory of all programs. */
export const folder = mkdtempSync(join(tmpdir(), "hearsay-demo-"));

/** A process of a program that lies beside the demo's script. */
export class Program {
  readonly name: string;
  /** The output since the current step began. */
  lines: string[] = [];
  hasEnded = false;
  readonly ended: Promise<void>;
  readonly #child: ChildProcess;

  constructor(file: string, name: string, variables: Record<string, string>, args: string[] = []) {
    if (isFinishing) throw new Error("the demo has ended");
    const script = process.argv[1];
    const env = { ...common, TMPDIR: folder, HEARSAY_NAME: name, ...variables };
    this.name = name;
    this.#child = fork(join(dirname(script), file + extname(script)), args, { cwd: folder, env, silent: true });
    this.ended = once(this.#child, "close").then(() => {
      this.hasEnded = true;
    });
    for (const input of [this.#child.stdout!, this.#child.stderr!]) {
      createInterface({ input }).on("line", (line) => {
        if (line !== this.lines.at(-1)) console.log(`  ${name.padEnd(9)} | ${line}`);
        this.lines.push(line);
      });
    }
    programs.push(this);
  }

  /** Sends a line to the standard input. */
  type(line: string): void {
    this.#child.stdin!.write(`${line}\n`);
  }

  /** Sends a signal, and waits for the end of the process. */
  kill(signal: NodeJS.Signals): Promise<void> {
    this.#child.kill(signal);
    return this.ended;
  }
}

/** Begins the next step of the demo. */
export function step(title: string): void {
  console.log(`\n${title}`);
  for (const program of programs) program.lines = [];
}

/** Waits until each of the programs has printed the expected line in the current step. */
export async function waitFor(group: Program[], expected: string | RegExp): Promise<void> {
  const matches = (line: string) => (typeof expected === "string" ? line === expected : expected.test(line));
  const deadline = performance.now() + WAIT_LIMIT_MS;
  const wait = async (program: Program) => {
    while (!program.lines.some(matches)) {
      if (program.hasEnded) throw new Error(`${program.name} has ended without printing "${expected}"`);
      if (performance.now() > deadline) throw new Error(`${program.name} has not printed "${expected}" in time`);
      await sleep(50);
    }
  };
  await Promise.all(group.map(wait));
}

/** An unused `host:port` on loopback. */
export async function freeAddress(): Promise<string> {
  const port = nextPort++;
  const server = createServer().listen(port, host);
  try {
    await once(server, "listening");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EADDRINUSE") return freeAddress();
    throw error;
  }
  await once(server.close(), "close");
  return `${host}:${port}`;
}

/** Ends all programs, deletes their files, and exits. */
export async function finish(exitCode = 0): Promise<void> {
  if (isFinishing) return;
  isFinishing = true;
  await Promise.allSettled(programs.map((program) => program.kill("SIGKILL")));
  rmSync(folder, { recursive: true });
  process.exit(exitCode);
}
