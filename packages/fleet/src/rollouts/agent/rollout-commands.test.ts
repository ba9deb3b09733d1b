/** What the command of `-rollout` gets, and what its answers mean. */
import { syncBuiltinESMExports } from "node:module";
import timers from "node:timers/promises";
import { NodeError, type RolloutOptions } from "hearsay";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { needsShell } from "../../../../../tests/needs.ts";
import { startNode } from "../../../../agent/test/pool.ts";
import { withoutWaits } from "../../../../agent/test/sleeps.ts";
import { commandOptions, takePart } from "./rollout-handlers.ts";

// Commands get all the time that they need, however busy the machine is.
beforeEach(() => void vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] }));
afterEach(() => vi.useRealTimers());

const { signal } = new AbortController();
const print =
  'echo "$HEARSAY_ROLLOUT $HEARSAY_ROLLOUT_NAME $SERF_SELF_NAME $HEARSAY_VERSION<$HEARSAY_BEFORE $HEARSAY_FILE"';
const versionOf = (options: RolloutOptions) => (options.version as () => Promise<string>)();

test("standard error is no part of the version, but of an error", needsShell, async () => {
  const version = (command: string) => versionOf(commandOptions(() => "me", "app", command, signal));
  expect(await version("echo 'it'\\''s a warning' >&2; echo 1; echo another > /dev/stderr")).toBe("1");
  await expect(version("echo missing >&2; echo half; exit 2")).rejects.toThrow(/^exit status 2: missing half$/);
});

test("its variables; the version is what it prints", needsShell, async () => {
  let name = "me";
  const options = commandOptions(() => name, "app", print, signal);
  expect(await versionOf(options)).toBe("version app me <");
  name = "renamed";
  const given = { before: "1", file: "/f", timeoutMs: 60_000, signal };
  expect(await options.apply("2", given as never)).toBe("apply app renamed 2<1 /f");
});

test("its time limits: a minute, and that of the roll-out for an installation", needsShell, async () => {
  const run = vi.spyOn(await import("@hearsay/agent/handlers/run-script"), "runScript");
  try {
    const options = commandOptions(() => "me", "app", "true", signal);
    await versionOf(options);
    await options.apply("2", { before: "1", timeoutMs: 600_000, signal } as never);
    await options.isHealthy!();
    expect(run.mock.calls.map(([, { timeoutMs }]) => timeoutMs)).toEqual([60_000, 600_000, 60_000]);
  } finally {
    run.mockRestore();
  }
});

test("its exit status says whether the version works", needsShell, async () => {
  const command = (check: string) => `[ $HEARSAY_ROLLOUT = check ] || exit 0; ${check}`;
  const health = async (check: string) => commandOptions(() => "me", "app", command(check), signal).isHealthy!();
  expect(await health("echo fine")).toBe(true);
  await expect(health("exit 4")).rejects.toThrow(/^exit status 4$/);
  await expect(health("echo no; echo answer; exit 4")).rejects.toThrow(/^exit status 4: no answer$/);
});

test("a member without replicated state does not try again", async () => {
  const waits: number[] = [];
  using _ = withoutWaits(waits);
  const lines: string[] = [];
  const log = { error: (_: object, line: string) => void lines.push(line) } as never;
  const node = await startNode({ name: "me", state: false });
  takePart(node, { app: "echo 1" }, log, signal);
  await expect
    .poll(() => lines)
    .toEqual([expect.stringMatching(/^-rollout app: .*replicated state(?!.*trying again)/)]);
  await new Promise(setImmediate);
  expect(waits).toEqual([]);
});

test("other members try again every 30 s until the command prints a version", async () => {
  const waits: number[] = [];
  using _ = withoutWaits(waits);
  const lines: string[] = [];
  const log = { error: (_fields: object, line: string) => void lines.push(line) } as never;
  const node = await startNode("me");
  let version: string | undefined;
  let attempts = 0;
  node.rollout = async (_name?: string, options?: RolloutOptions): Promise<never> => {
    if (++attempts < 3) throw attempts === 1 ? new Error("not yet") : new NodeError("TIMED_OUT", "not yet");
    version = await versionOf(options!);
    return undefined as never;
  };
  takePart(node, { app: "echo 1" }, log, signal);
  await expect.poll(() => version).toBe("1");
  expect(lines).toEqual(Array(2).fill("-rollout app: not yet; trying again in 30 s"));
  expect(waits).toEqual([30_000, 30_000]);
});

test("the wait before the next attempt ends with the agent", async () => {
  const wait = vi.spyOn(timers, "setTimeout").mockReturnValue(new Promise(() => {}));
  syncBuiltinESMExports();
  try {
    const node = await startNode("me");
    node.rollout = () => Promise.reject(new Error("not yet"));
    takePart(node, { app: "exit 3" }, { error() {} } as never, signal);
    await expect.poll(() => wait.mock.calls).toEqual([[30_000, undefined, { signal }]]);
  } finally {
    wait.mockRestore();
    syncBuiltinESMExports();
  }
});
