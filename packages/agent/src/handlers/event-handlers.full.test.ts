/** Handlers with real commands: their order, their queues, their answers. */
import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Logger } from "hearsay";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { memberRecord } from "../../test/members.ts";
import { AgentPool } from "../../test/pool.ts";
import type { AgentEvent } from "../agent-event.ts";
import { parseHandlerSpec } from "../config/handler-spec.ts";
import { EventHandlers } from "./event-handlers.ts";

let directory: string;
let lines: string[];
let open: EventHandlers[];
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "hearsay-handlers-"));
  writeFileSync(path("busy"), "");
  [lines, open] = [[], []];
  // Commands get all the time that they need, however busy the machine is.
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
});
afterEach(() => {
  for (const handlers of open) handlers.close();
  vi.useRealTimers();
  rmSync(directory, { recursive: true });
});

const at = (level: string) => (_fields: object, message: string) => void lines.push(`${level} ${message}`);
const log: Logger = { trace: at("TRACE"), debug: at("DEBUG"), info: at("INFO"), warn: at("WARN"), error: at("ERR") };
const path = (name: string) => join(directory, name);
const content = (name: string) => (existsSync(path(name)) ? readFileSync(path(name), "utf8") : "");

/** Shell words that wait until the file `busy` is removed: by the test, or with its directory. */
const busy = () => `while [ -e ${path("busy")} ]; do sleep 0.02; done`;

function start(...specs: string[]): EventHandlers {
  const handlers = new EventHandlers(specs.map(parseHandlerSpec), () => memberRecord("me"), log, {});
  open.push(handlers);
  return handlers;
}

const user = (name: string, lTime = 1): AgentEvent => ({
  kind: "user",
  event: { name, lTime, coalesce: false, payload: new Uint8Array(0) },
});

test("each handler gets its events in order, one at a time, and does not wait for others", async () => {
  const handlers = start(`user=${busy()}`, `echo $SERF_USER_EVENT >> ${path("seen")}`);
  for (const name of ["a", "b", "c"]) handlers.handle(user(name));
  await expect.poll(() => content("seen")).toBe("a\nb\nc\n");
  rmSync(path("busy"));
  await handlers.idle();
});

test("one run for each event, however many parts of the filter match", async () => {
  const handlers = start(`user,user:deploy=echo x >> ${path("seen")}`);
  handlers.handle(user("deploy"));
  await handlers.idle();
  expect(content("seen")).toBe("x\n");
});

test("the output of a command answers a query; without output, or after a failure, there is no answer", async () => {
  const pool = await AgentPool.start("me");
  const { node } = pool;
  pool.queryMs = 0;
  const handlers = start(
    "query:load=echo 0.42",
    "query:fails=echo no; exit 1",
    "query:silent=true",
    "query:raw=printf '\\000\\377'",
    "query:short=printf x",
  );
  node.on("query", (query) => handlers.handle({ kind: "query", query }));
  const calls = ["load", "fails", "silent", "raw", "short"].map((name) => node.query(name, "", { timeout: 600_000 }));
  await pool.settle();
  await handlers.idle();
  await pool.settle();
  const answers = await Promise.all(
    calls.map(async (call) => {
      call.close();
      const all: string[] = [];
      for await (const { payload } of call) all.push(Buffer.from(payload).toString("hex"));
      return all;
    }),
  );
  expect(answers).toEqual([["302e34320a"], [], [], ["00ff"], ["78"]]);
  expect(lines).toContain("ERR Error invoking script 'echo no; exit 1': exit status 1: no");
});

test.each([
  ["echo 'no balancer' >&2; echo there; exit 3", "exit status 3: no balancer there"],
  ["exit 4", "exit status 4"],
  ["seq 1000; exit 5", /^exit status 5: ….{280,300} 1000$/],
])("a failed command says why, once a minute: %s", async (command, expected) => {
  const handlers = start(`user=${command}`);
  for (let i = 0; i < 3; i++) handlers.handle(user(`deploy ${i}`));
  await handlers.idle();
  const opening = `Error invoking script '${command}': `;
  const errors = lines.filter((line) => line.startsWith("ERR")).map((line) => line.slice(`ERR ${opening}`.length));
  expect(errors).toEqual([typeof expected === "string" ? expected : expect.stringMatching(expected)]);
  expect(lines.filter((line) => line.startsWith(`DEBUG ${opening}`))).toHaveLength(2);
});

test("a second answer, and one that is too long, are only logged", async () => {
  const pool = await AgentPool.start("me");
  const { node } = pool;
  pool.queryMs = 0;
  const handlers = start("query:twice=echo first", "query:twice=echo second", "query:long=yes | head -c 2000");
  node.on("query", (query) => handlers.handle({ kind: "query", query }));
  for (const name of ["twice", "long"]) node.query(name, "", { timeout: 600_000 });
  await pool.settle();
  await handlers.idle();
  expect(lines.filter((line) => line.startsWith("WARN")).sort()).toEqual([
    "WARN Failed to respond to query 'query: long': response exceeds limit of 1024 bytes",
    "WARN Failed to respond to query 'query: twice': response already sent",
  ]);
});

test("slow runs and long outputs cause warnings", async () => {
  const command = `${busy()}; yes | head -c 10000`;
  const handlers = start(command);
  handlers.handle(user("a"));
  vi.advanceTimersByTime(999);
  expect(lines).toEqual([]);
  vi.advanceTimersByTime(1);
  rmSync(path("busy"));
  await handlers.idle();
  expect(lines.slice(0, 2)).toEqual([
    `WARN Script '${command}' slow, execution exceeding 1s`,
    `WARN Script '${command}' generated 10000 bytes of output, truncated to 8192`,
  ]);
});

test("a run that was not slow leaves no timer that would call it slow", async () => {
  const handlers = start("true", "exit 1");
  handlers.handle(user("a"));
  await handlers.idle();
  expect(vi.getTimerCount()).toBe(0);
});

test("repeated problems of a handler cause one warning", async () => {
  const handlers = start("yes | head -c 10000");
  for (const name of ["a", "b", "c"]) handlers.handle(user(name));
  await handlers.idle();
  expect(lines.filter((line) => line.startsWith("WARN"))).toHaveLength(1);
});

test("the log contains the end of a command's output", async () => {
  const handlers = start("printf x; head -c 1000 /dev/zero | tr '\\0' y");
  handlers.handle(user("a"));
  await handlers.idle();
  expect(lines).toEqual([`DEBUG Event 'user' script output: …${"y".repeat(1000)}`]);
});

test("an event name that cannot be an environment variable fails one run, but not the handler", async () => {
  const handlers = start(`echo $SERF_USER_EVENT >> ${path("seen")}`);
  handlers.handle(user("a\0b"));
  handlers.handle(user("c"));
  await handlers.idle();
  expect(lines.filter((line) => line.startsWith("ERR"))).toEqual([expect.stringContaining("null bytes")]);
  expect(content("seen")).toBe("c\n");
});

test("a queue holds 16,384 small events, in addition to the one that runs", () => {
  const handlers = start(busy());
  for (let i = 0; i <= 16_384; i++) handlers.handle(user(String(i)));
  expect([handlers.lost, handlers.waiting, lines]).toEqual([0, 16_384, []]);
  handlers.handle(user("one more"));
  expect(handlers.lost).toBe(1);
});

test("a slow handler loses its oldest events; they are counted and logged once", async () => {
  const handlers = start(`*=${busy()}; echo $SERF_USER_EVENT >> ${path("seen")}`);
  const payload = new Uint8Array(4 * 1024 * 1024);
  for (const name of ["runs", "lost", "lost", "a", "b", "c"]) {
    handlers.handle({ kind: "user", event: { name, lTime: 1, coalesce: false, payload } });
  }
  expect(handlers.lost).toBe(2);
  expect(lines.filter((line) => line.includes("too slow: 3 events are queued"))).toHaveLength(1);
  rmSync(path("busy"));
  await handlers.idle();
  expect(content("seen")).toBe("runs\na\nb\nc\n");
});

test("events about many members count as much as long payloads", () => {
  const handlers = start(busy());
  const members = Array(100_000).fill(memberRecord("a"));
  for (let i = 0; i < 4; i++) handlers.handle({ kind: "member-join", members });
  // One runs, and two fit into the queue.
  expect(handlers.lost).toBe(1);
});

test("replace: new handlers get the next event, old ones finish their queue, unchanged ones keep their order", async () => {
  const wait = busy();
  const stays = `${wait}; echo stays $SERF_USER_EVENT >> ${path("seen")}`;
  const goes = `${wait}; echo goes $SERF_USER_EVENT >> ${path("gone")}`;
  const handlers = start(stays, goes);
  handlers.handle(user("a"));
  handlers.handle(user("b"));
  handlers.replace([`echo new $SERF_USER_EVENT >> ${path("new")}`, stays].map(parseHandlerSpec));
  handlers.handle(user("c"));
  rmSync(path("busy"));
  await handlers.idle();
  expect([content("seen"), content("gone"), content("new")]).toEqual([
    "stays a\nstays b\nstays c\n",
    "goes a\ngoes b\n",
    "new c\n",
  ]);
  expect(handlers.specs.map(({ command }) => command.slice(0, 8))).toEqual(["echo new", "while [ "]);
});

test("replace: the same command with another filter is another handler", async () => {
  const command = `echo $SERF_USER_EVENT >> ${path("seen")}`;
  const handlers = start(`user:a=${command}`);
  handlers.replace([parseHandlerSpec(`user:b=${command}`)]);
  for (const name of ["a", "b"]) handlers.handle(user(name));
  await handlers.idle();
  expect(content("seen")).toBe("b\n");
});

test("close drops the queue and does not wait", async () => {
  const handlers = start(`${busy()}; echo $SERF_USER_EVENT >> ${path("seen")}`);
  handlers.handle(user("a"));
  handlers.handle(user("b"));
  handlers.close();
  await handlers.idle();
  handlers.handle(user("c"));
  // The running command continues.
  rmSync(path("busy"));
  await expect.poll(() => content("seen")).toBe("a\n");
  expect(lines).toEqual(["WARN 1 event was dropped because its event handler was still busy"]);
});

test("outputs that background processes keep open: at most 64, and none after close", async () => {
  // A command has ended half a second after its exit, although its output is open.
  vi.useRealTimers();
  // Pipes of earlier tests may close meanwhile, so only new ones count.
  const handles = () => (process as unknown as { _getActiveHandles(): object[] })._getActiveHandles();
  const earlier = new Set(handles());
  const pipes = () => handles().filter((handle) => !earlier.has(handle) && handle.constructor.name === "Socket").length;
  // The processes wait to open a named pipe, which needs no CPU time.
  execFileSync("mkfifo", [path("pipe")]);
  const handlers = start(...Array.from({ length: 65 }, (_, i) => `: ${i}; (: < ${path("pipe")}) &`));
  handlers.handle(user("a"));
  await handlers.idle();
  await expect.poll(pipes).toBe(64);
  handlers.close();
  await expect.poll(pipes).toBe(0);
  writeFileSync(path("pipe"), "");
});

test("a failure that goes on is logged again after a minute, with the number of failures", async () => {
  const handlers = start("user=exit 4");
  const fail = async (count: number) => {
    for (let i = 0; i < count; i++) handlers.handle(user("deploy"));
    await handlers.idle();
    return lines.filter((line) => line.startsWith("ERR")).map((line) => line.replace(/^.*?: /, ""));
  };
  expect(await fail(3)).toEqual(["exit status 4"]);
  vi.advanceTimersByTime(59_999);
  expect(await fail(1)).toHaveLength(1);
  vi.advanceTimersByTime(1);
  expect((await fail(1)).slice(1)).toEqual(["exit status 4 (4 times since last logged)"]);
});

test.each([
  ["EMFILE", "spawn: out of file descriptors; raise the open file limit (ulimit -n)"],
  ["ENFILE", "spawn: out of file descriptors; raise the open file limit (ulimit -n)"],
  ["EAGAIN", "spawn: too many processes; raise the process limit (ulimit -u)"],
  ["ENOMEM", "spawn"],
])("a command that cannot be started, with the remedy: %s", async (code, message) => {
  const run = vi.spyOn(await import("./run-script.ts"), "runScript");
  run.mockRejectedValue(Object.assign(new Error("spawn"), { code }));
  try {
    const handlers = start("user=x");
    handlers.handle(user("a"));
    await handlers.idle();
    expect(lines).toEqual([`ERR Error invoking script 'x': ${message}`]);
  } finally {
    run.mockRestore();
  }
});

test("events that wait for a replaced handler are counted until it has processed them", async () => {
  const handlers = start(`user=${busy()}`);
  for (const name of ["a", "b", "c"]) handlers.handle(user(name));
  handlers.replace([]);
  expect([handlers.waiting, handlers.specs]).toEqual([2, []]);
  rmSync(path("busy"));
  await handlers.idle();
  expect(handlers.waiting).toBe(0);
});
