/**
 * Supervises the child processes of interop tests. A child that ends unexpectedly fails its test at once, with its output. A child
 * that a hook has started belongs to the whole file, so its end fails the running tests and all later ones.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
// In vitest 4.1, `TestRunner.setTestFn` is an alias of `getFn` and sets nothing.
import { getFn, setFn } from "@vitest/runner";
import { beforeEach } from "vitest";

/** The length of the output that an error quotes, in characters. */
const QUOTED = 10_000;
/** How long an error waits for the last output. A grandchild can keep the pipes open. */
const DRAIN_MS = 500;
/** A child has to survive these signals. */
const HARMLESS_SIGNALS: readonly unknown[] = [0, "SIGSTOP", "SIGCONT", "SIGHUP", "SIGUSR1", "SIGUSR2"];

/** The owners of children. The unexpected end of a child aborts its owner. */
const file = new AbortController();
const currentTest = new AsyncLocalStorage<AbortController>();
const running = new Map<ChildProcess, AbortController>();
const allowedToEnd = new WeakSet<ChildProcess>();

beforeEach(({ task }) => {
  const body = getFn(task);
  setFn(task, () => supervised(body));
});
process.on("exit", () => {
  for (const child of running.keys()) child.kill("SIGKILL");
});
// If vitest is killed, its workers keep running unless they exit by themselves.
process.on("disconnect", () => process.exit(1));

/** Runs the body of a test. If a child ends unexpectedly, kills the body's other children and rejects, whatever the body awaits. */
export async function supervised(body: () => unknown): Promise<void> {
  file.signal.throwIfAborted();
  const test = new AbortController();
  const abort = () => test.abort(file.signal.reason);
  file.signal.addEventListener("abort", abort);
  const aborted = new Promise((_, reject) => test.signal.addEventListener("abort", () => reject(test.signal.reason)));
  try {
    await Promise.race([aborted, currentTest.run(test, async () => body())]);
  } finally {
    file.signal.removeEventListener("abort", abort);
    if (test.signal.aborted) for (const [child, owner] of running) if (owner === test) child.kill("SIGKILL");
  }
}

/** Throws if a child of the calling test or hook has ended unexpectedly, so that the caller disposes of its resources. */
export function checkChildren(): void {
  (currentTest.getStore() ?? file).signal.throwIfAborted();
}

/** Declares the end of a child as expected. `child.kill` does the same, for the signals that end a process. */
export function mayEnd<Child extends ChildProcess>(child: Child): Child {
  allowedToEnd.add(child);
  return child;
}

/** Supervises a child. Its output starts to flow, so the caller has to attach its own readers in the same turn. */
export function watch<Child extends ChildProcess>(child: Child, name = child.spawnargs.join(" ")): Child {
  const owner = currentTest.getStore() ?? file;
  running.set(child, owner);
  let output = "";
  for (const stream of [child.stdout, child.stderr])
    stream?.on("data", (text) => (output = (output + text).slice(-QUOTED)));
  const kill = child.kill.bind(child);
  child.kill = (signal) => {
    if (!HARMLESS_SIGNALS.includes(signal)) mayEnd(child);
    return kill(signal);
  };
  child.on("error", (error) => owner.abort(error));
  child.on("close", () => running.delete(child));
  child.on("exit", (code, signal) => {
    if (allowedToEnd.has(child)) return;
    const fail = () => owner.abort(new Error(`a child ended unexpectedly with ${signal ?? code}: ${name}\n${output}`));
    child.prependListener("close", fail);
    setTimeout(fail, DRAIN_MS);
  });
  return child;
}

/** With `setpriv`, the kernel kills the child when this process ends for any reason. */
const withParent =
  spawnSync("setpriv", ["--pdeathsig", "KILL", "true"]).status === 0 ? ["setpriv", "--pdeathsig", "KILL"] : [];

/** Starts a supervised program that is killed when this process ends. Its stdin, stdout and stderr are pipes. */
export function launch(line: readonly string[], variables: Readonly<Record<string, string>> = {}): ChildProcess {
  checkChildren();
  const [command, ...args] = [...withParent, ...line];
  const env = { ...process.env, ...variables };
  return watch(spawn(command!, args, { env, stdio: ["pipe", "pipe", "pipe"] }), line.join(" "));
}
