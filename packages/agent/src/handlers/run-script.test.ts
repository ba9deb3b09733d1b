/** Real commands, run by a real shell. */
import { type ChildProcess, spawn } from "node:child_process";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { getEventListeners, once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import type { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import timers from "node:timers/promises";
import { afterAll, expect, test, vi } from "vitest";
import { needsShell } from "../../../../tests/needs.ts";
import { endProcessGroup } from "./end-process-group.ts";
import { runScript } from "./run-script.ts";

const directory = mkdtempSync(join(tmpdir(), "hearsay-script-"));
afterAll(() => rmSync(directory, { recursive: true }));

type More = { signal?: AbortSignal; timeoutMs?: number };
/** Waits for the whole output, however busy the machine is. */
const run = async (command: string, input = "", more: More = {}) => {
  const base = { environment: { OWN: "x" }, input: Buffer.from(input), graceMs: 600_000 };
  const ran = await runScript(command, { ...base, signal: new AbortController().signal, ...more });
  return { ...ran, output: Buffer.from(ran.output).toString() };
};

/** Returns the process that a call starts, and the result of the call. */
function withChild<T>(start: () => T): readonly [ChildProcess, T] {
  let child: ChildProcess;
  const onChild = (message: unknown) => void ({ process: child } = message as { process: ChildProcess });
  subscribe("child_process", onChild);
  try {
    const result = start();
    return [child!, result];
  } finally {
    unsubscribe("child_process", onChild);
  }
}

/** Resolves when this process has read so much of a command's output. */
const hasOutput = (child: ChildProcess, text: string) =>
  expect.poll(() => (child.stdout as Socket).bytesRead).toBe(text.length);

/** Ends the time that a command's output has after the command. */
const endGrace = async () => {
  await expect.poll(() => vi.getTimerCount()).toBe(1);
  vi.runAllTimers();
};

const contentOf = (file: string) => (existsSync(file) ? readFileSync(file, "utf8") : "");

test("environment, input, output and exit code", needsShell, async () => {
  expect(await run('echo "$OWN $0 $#"; cat; exit 3', "in\n")).toEqual({
    exitCode: 3,
    output: "x /bin/sh 0\nin\n",
    written: 15,
    abandon: undefined,
  });
});

test(
  "stdout and stderr in the order written, and both can be opened by name, as the input can",
  needsShell,
  async () => {
    const { output } = await run(
      "cat /dev/stdin; for i in 1 2 3; do echo o$i; echo e$i >&2; done; echo x > /dev/stderr; echo y >/dev/stdout",
      "in\n",
    );
    expect(output).toBe("in\no1\ne1\no2\ne2\no3\ne3\nx\ny\n");
  },
);

test("keeps the last 8192 bytes of any output", needsShell, async () => {
  const { output, written } = await run("i=0; while [ $i -lt 3000 ]; do echo line-$i; i=$((i+1)); done");
  const all = Array.from({ length: 3000 }, (_, i) => `line-${i}\n`).join("");
  expect(written).toBe(all.length);
  expect(output).toBe(all.slice(-8192));
});

test("a command need not read its input", needsShell, async () => {
  expect(await run("echo done", "x".repeat(500_000))).toMatchObject({ exitCode: 0, output: "done\n" });
  expect(await run("wc -c | tr -d ' '", "x".repeat(500_000))).toMatchObject({ exitCode: 0, output: "500000\n" });
});

test("commands that a shell cannot run, and those that are killed, have exit codes", needsShell, async () => {
  expect((await run("/nowhere/at/all")).exitCode).toBe(127);
  expect((await run("'")).exitCode).toBe(2);
  expect(await run("kill -9 $$")).toMatchObject({ exitCode: 137, output: "" });
});

test("a command that cannot be passed to a process is an error", async () => {
  await expect(run("echo \0")).rejects.toThrow("null bytes");
});

test("on Windows cmd gets the command, the same environment and the input", needsShell, async () => {
  const { platform, env } = process;
  writeFileSync(join(directory, "cmd"), '#!/bin/sh\necho "$1"; exec /bin/sh -c "$2"\n', { mode: 0o755 });
  vi.stubEnv("PATH", `${directory}:${env.PATH}`);
  Object.defineProperty(process, "platform", { value: "win32" });
  try {
    expect(await run('echo "$OWN"; cat; exit 3', "in\n")).toMatchObject({ exitCode: 3, output: "/C\nx\nin\n" });
  } finally {
    Object.defineProperty(process, "platform", { value: platform });
    vi.unstubAllEnvs();
  }
});

/** Creates a file, and shell code that waits until it is removed, by the test or with the directory. */
const gate = (name: string) => {
  const file = join(directory, name);
  writeFileSync(file, "");
  return { wait: `while [ -e ${file} ]; do sleep 0.02; done`, open: () => rmSync(file) };
};

test("a background process that keeps the output open does not delay the result, and goes on", needsShell, async () => {
  const file = join(directory, "left-behind");
  const { wait, open } = gate("left-behind-waits");
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  const [child, running] = withChild(() => run(`echo now; (${wait}; echo later; echo alive > ${file}) &`));
  try {
    await hasOutput(child, "now\n");
    await endGrace();
  } finally {
    vi.useRealTimers();
  }
  const ran = await running;
  expect(ran).toMatchObject({ exitCode: 0, output: "now\n" });
  expect(ran.abandon).toBeTypeOf("function");
  open();
  await expect.poll(() => contentOf(file)).toBe("alive\n");
  ran.abandon!();
});

test("the signal ends the waiting, but not the command", needsShell, async () => {
  const file = join(directory, "goes-on");
  const { wait, open } = gate("goes-on-waits");
  const controller = new AbortController();
  const running = run(`echo started > ${file}; ${wait}; echo still > ${file}`, "", { signal: controller.signal });
  await expect.poll(() => contentOf(file)).toBe("started\n");
  controller.abort(new Error("enough"));
  await expect(running).rejects.toThrow("enough");
  open();
  await expect.poll(() => contentOf(file)).toBe("still\n");
  await expect(run("true", "", { signal: controller.signal })).rejects.toThrow("enough");
});

const isRunning = (pid: number) => {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
};

test("a command that takes too long is ended with its children", needsShell, async () => {
  const file = join(directory, "pids");
  const { wait } = gate("never-opens");
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  const command = `echo begun; (${wait}) & (${wait}) & echo $! $$ > ${file}; wait`;
  const [child, ended] = withChild(() => run(command, "", { timeoutMs: 90_000 }));
  ended.catch(() => {});
  try {
    await hasOutput(child, "begun\n");
    await expect.poll(() => contentOf(file)).toMatch(/ \d+\n/);
    const pids = contentOf(file).trim().split(" ").map(Number);
    expect(pids.map(isRunning)).toEqual([true, true]);
    vi.advanceTimersByTime(90_000);
    vi.useRealTimers();
    await expect(ended).rejects.toThrow("timed out after 1m30s: begun");
    expect(pids.map(isRunning)).toEqual([false, false]);
  } finally {
    vi.useRealTimers();
  }
});

test("on Windows taskkill ends the command with its children", needsShell, async () => {
  const { platform, env } = process;
  const file = join(directory, "killed");
  writeFileSync(join(directory, "taskkill"), `#!/bin/sh\necho "$@" > ${file}\n`, { mode: 0o755 });
  vi.stubEnv("PATH", `${directory}:${env.PATH}`);
  Object.defineProperty(process, "platform", { value: "win32" });
  try {
    await endProcessGroup(4711);
  } finally {
    Object.defineProperty(process, "platform", { value: platform });
    vi.unstubAllEnvs();
  }
  await expect.poll(() => contentOf(file)).toBe("/pid 4711 /T /F\n");
});

test("processes that ignore SIGTERM are killed", needsShell, async () => {
  const child = spawn("/bin/sh", ["-c", 'trap "" TERM; echo ready; while :; do sleep 0.05; done'], { detached: true });
  const exited = once(child, "exit");
  await once(child.stdout, "data");
  await endProcessGroup(child.pid!, 50);
  expect(await exited).toEqual([null, "SIGKILL"]);
});

test("a command has 5 s after SIGTERM", needsShell, async () => {
  vi.useFakeTimers({ toFake: ["performance"] });
  const wait = vi.spyOn(timers, "setTimeout").mockImplementation(async (ms) => void vi.advanceTimersByTime(ms!));
  syncBuiltinESMExports();
  const sent: unknown[] = [];
  const kill = vi.spyOn(process, "kill").mockImplementation((group, signal) => {
    if (sent.at(-1)?.toString().includes("SIGKILL")) throw new Error("ESRCH");
    if (signal !== 0) sent.push(`${signal} to ${group} after ${performance.now()} ms`);
    return true;
  });
  try {
    const began = performance.now();
    await endProcessGroup(4711);
    expect(sent).toEqual([`SIGTERM to -4711 after ${began} ms`, `SIGKILL to -4711 after ${began + 5000} ms`]);
  } finally {
    for (const spy of [kill, wait]) spy.mockRestore();
    syncBuiltinESMExports();
    vi.useRealTimers();
  }
});

type Act = (controller: AbortController) => unknown;

test.each<[what: string, command: (wait: string) => string, act?: Act | undefined, timeoutMs?: number]>([
  ["ends", () => "echo done"],
  ["ends within its time limit", () => "echo done", undefined, 60_000],
  ["fails", () => "exit 3"],
  ["leaves a process with its output behind", (wait) => `(${wait}) &`, endGrace],
  ["is no longer waited for", (wait) => wait, (controller) => controller.abort()],
])("a command that %s leaves no timer, and no listener on the signal", async (_what, command, act, timeoutMs) => {
  const { wait, open } = gate("leftovers");
  const controller = new AbortController();
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  try {
    const more = { signal: controller.signal, ...(timeoutMs === undefined ? {} : { timeoutMs }) };
    const [child, running] = withChild(() => run(command(wait), "", more).catch(() => undefined));
    const closed = once(child, "close");
    await act?.(controller);
    const ran = await running;
    ran?.abandon?.();
    open();
    await closed;
    expect([vi.getTimerCount(), getEventListeners(controller.signal, "abort")]).toEqual([0, []]);
  } finally {
    vi.useRealTimers();
  }
});
