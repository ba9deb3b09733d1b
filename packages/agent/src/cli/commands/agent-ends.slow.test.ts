/** `hearsay agent` with a node of a test pool: its banner, how it ends, and what it tells a service manager. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type HearsayNode, NodeError } from "hearsay";
import { afterAll, afterEach, beforeEach, expect, test, vi } from "vitest";
import { main, program } from "../../../test/composed.ts";
import { AgentPool } from "../../../test/pool.ts";
import { type Run, signal } from "../../../test/running-agents.ts";
import { noteTimers } from "../../../test/sleeps.ts";
import { Agent } from "../../agent/agent.ts";
import { ServiceManager } from "../service-manager.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-agent-ends-"));
afterAll(() => rmSync(folder, { recursive: true }));

let pool: AgentPool;
let node: HearsayNode;
let env: Record<string, string>;
/** Bytes of the output that its reader has not read. */
let unread: number;
async function startPool(): Promise<void> {
  pool = await AgentPool.start("me");
  node = pool.node;
}

beforeEach(async () => {
  await startPool();
  env = {};
  unread = 0;
  vi.spyOn(program, "createNode").mockImplementation(async () => {
    // A further agent of a test needs a new node.
    if (pool.calls.length > 0) await startPool();
    return node;
  });
});
afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

function begin(...flags: string[]): Run {
  const run = { out: "", err: "", code: Promise.resolve(0) };
  const out = (text: string) => void (run.out += text);
  const io = { out, err: (text: string) => void (run.err += text), env, outUnread: () => unread };
  run.code = main(["agent", "-node=me", "-bind=127.0.0.1:7000", "-rpc-addr=127.0.0.1:0", ...flags], io);
  return run;
}

async function start(...flags: string[]): Promise<Run> {
  const run = begin(...flags);
  await expect.poll(() => run.out).toContain("Log data will now stream");
  return run;
}

test("the banner shows the settings in force", async () => {
  const key = Buffer.alloc(16).toString("base64");
  const all = ["-profile=wan", "-label=a\nb", "-isolate", `-encrypt=${key}`, "-snapshot=s", "-disable-compression"];
  const banner = async (...flags: string[]) => {
    const run = await start(...flags);
    signal("SIGTERM");
    expect(await run.code).toBe(1);
    return /running!\n(.*?)\n\n/s
      .exec(run.out)![1]!

      .replace(/(RPC.*:)\d+/, "$1PORT");
  };
  expect(await banner(...all)).toMatchInlineSnapshot(`
    "                      Node name: 'me'
                          Bind addr: '127.0.0.1:7000'
                     Advertise addr: '10.0.0.1:7946'
                           RPC addr: '127.0.0.1:PORT'
                          Encrypted: true
                           Snapshot: true
                            Profile: wan
        Message Compression Enabled: false
                              Label: 'a\\u000ab'
                           Isolated: true"
  `);
  expect(await banner()).toMatchInlineSnapshot(`
    "                      Node name: 'me'
                          Bind addr: '127.0.0.1:7000'
                     Advertise addr: '10.0.0.1:7946'
                           RPC addr: '127.0.0.1:PORT'
                          Encrypted: true (only this account can join)
                           Snapshot: false
                            Profile: lan
        Message Compression Enabled: true"
  `);
});

test("a leave that hangs ends after two broadcast timeouts and 3 s", async () => {
  const run = await start("-broadcast-timeout=4s");
  node.leave = () => new Promise(() => {});
  vi.useFakeTimers({ toFake: ["setTimeout"] });
  signal("SIGINT");
  await vi.advanceTimersByTimeAsync(10_999);
  expect(run.err).toBe("");
  await vi.advanceTimersByTimeAsync(1);
  vi.useRealTimers();
  expect([await run.code, run.err]).toEqual([1, "==> Graceful leave timed out; stopping anyway\n"]);
});

test("nothing keeps the process alive after a leave", async () => {
  const waitingTimers = noteTimers();
  const run = await start("-retry-join=10.0.0.2", "-http-addr=127.0.0.1:0");
  signal("SIGINT");
  expect(await run.code).toBe(0);
  expect(waitingTimers()).toEqual([]);
});

test("a leave that fails", async () => {
  const run = await start();
  node.leave = () => Promise.reject(new Error("no\nway"));
  signal("SIGINT");
  expect([await run.code, run.err]).toEqual([1, "==> Leaving failed: no way\n"]);
  expect(pool.calls.at(-1)).toEqual(["close"]);
});

test("event handlers get 3 s after a leave", async () => {
  const run = await start();
  const finish = vi.spyOn(Agent.prototype, "finish").mockReturnValue(new Promise(() => {}));
  vi.useFakeTimers({ toFake: ["setTimeout"] });
  signal("SIGINT");
  await vi.advanceTimersByTimeAsync(2999);
  expect([finish.mock.calls.length, pool.calls.at(-1)]).toEqual([1, ["leave"]]);
  await vi.advanceTimersByTimeAsync(1);
  vi.useRealTimers();
  expect(await run.code).toBe(0);
});

test("-replay asks for the old events also without an address to join", async () => {
  const join = vi.spyOn(node, "join");
  const run = await start("-replay");
  signal("SIGTERM");
  await run.code;
  expect(join.mock.calls).toEqual([[[], { replay: true }]]);
});

test("a signal while it joins", async () => {
  node.join = () => new Promise(() => {});
  const run = begin("-join=10.0.0.2");
  await expect.poll(() => run.out).toContain("==> Joining cluster...(replay: false)\n");
  signal("SIGTERM");
  expect(await run.code).toBe(1);
  expect(run.out).toMatch(/==> Caught signal: terminated\n$/);
  expect(pool.calls).toEqual([["join", ["10.0.0.2"]], ["close"]]);
});

test.each([
  ["is read", 0, true],
  ["is not read", 2 ** 30, false],
])("a log that %s", async (_, bytes, isWritten) => {
  const run = await start();
  unread = bytes;
  signal("SIGTERM");
  expect(await run.code).toBe(1);
  expect(run.out.includes("stopping without leaving the pool")).toBe(isWritten);
});

test("a service manager learns when the agent is ready and when it stops", async () => {
  const seen = join(folder, "seen");
  const install = (script: string) =>
    writeFileSync(join(folder, "systemd-notify"), `#!/bin/sh\n${script}`, { mode: 0o755 });
  install(`echo "$*" >> ${seen}`);
  vi.stubEnv("PATH", `${folder}:${process.env.PATH}`);
  env = { NOTIFY_SOCKET: "@/supervisor" };
  const notify = vi.spyOn(ServiceManager.prototype, "notify");
  const run = await start();
  const told = () => readFileSync(seen, { encoding: "utf8", flag: "a+" });
  await expect.poll(told).toBe("READY=1 STATUS=me at 10.0.0.1:7946\n");
  signal("SIGHUP");
  await expect.poll(() => run.out).toContain("configuration reloaded");
  signal("SIGTERM");
  expect(await run.code).toBe(1);
  await expect.poll(told).toMatch(/^READY.*\nSTOPPING=1\n$/);
  expect(notify.mock.calls).toEqual([["READY=1", "STATUS=me at 10.0.0.1:7946"], ["STOPPING=1"]]);
  install("exit 3");
  const other = await start();
  const warning =
    "cannot notify systemd that this agent is ready: systemd-notify exited with code 3; systemd will stop";
  await expect.poll(() => other.out).toContain(warning);
  signal("SIGTERM");
  await other.code;
});

test.each([
  ["when the node is ready", true],
  ["after 20 s if the node is not ready", false],
  ["not at all if the node has ended", true],
])("a service manager learns of the start %s", async (situation, isInTime) => {
  env = { NOTIFY_SOCKET: "@/supervisor" };
  const notify = vi.spyOn(ServiceManager.prototype, "notify").mockResolvedValue();
  const timers = vi.spyOn(globalThis, "setTimeout");
  const hasEnded = situation.includes("ended");
  let settle = () => {};
  const ready = (options?: { signal?: AbortSignal }) =>
    new Promise<void>((resolve, reject) => {
      settle = hasEnded ? () => reject(new NodeError("CLOSED", "closed")) : resolve;
      options?.signal?.addEventListener("abort", reject);
    });
  vi.spyOn(node, "ready").mockImplementation(ready);
  const run = await start();
  expect(notify).not.toHaveBeenCalled();
  if (isInTime) settle();
  else timers.mock.calls.find(([, ms]) => ms === 20_000)![0]();
  await new Promise(setImmediate);
  signal("SIGTERM");
  await run.code;
  const started = hasEnded ? [] : [["READY=1", "STATUS=me at 10.0.0.1:7946"]];
  expect(notify.mock.calls).toEqual([...started, ["STOPPING=1"]]);
  expect(run.out.includes("although this agent is not ready")).toBe(!isInTime);
});

test.each([
  ["BAD_ADDRESS", 78],
  ["ADDRESS_IN_USE", 1],
] as const)(
  "exit code with a service manager, which starts the agent again unless it is 78: %s",
  async (code, exitCode) => {
    const problem = new NodeError(code as "BAD_ADDRESS", "text");
    vi.spyOn(program, "createNode").mockRejectedValue(problem);
    const run = begin();
    expect([await run.code, run.err]).toEqual([1, "==> Failed to start the agent: text\n"]);
    env = { NOTIFY_SOCKET: "@/supervisor" };
    expect(await begin().code).toBe(exitCode);
  },
);

test("exit code when the name belongs to another process", async () => {
  const lose = async () => {
    const run = await start();
    node.emit("name-vote", { responses: 3, matching: 1, keep: false });
    return run.code;
  };
  expect(await lose()).toBe(1);
  vi.stubEnv("PATH", "/nowhere");
  env = { NOTIFY_SOCKET: "@/supervisor" };
  expect(await lose()).toBe(78);
});
