/**
 * A smoke test of the built package under Bun and Deno, whose programs it installs from npm into a temporary folder.
 * The agent's pool is encrypted.
 */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { mayEnd, mendedMs, Pool, statusOf, waitFor } from "../harness.ts";
import { checkLateListeners, expectWrites, runScript } from "../state/ending-script.ts";
import { checkHttp2, checkLateCall, checkOwnError, checkRaisedSignal } from "./run-program.ts";

const run = promisify(execFile);
const work = mkdtempSync(join(tmpdir(), "hearsay-runtimes-"));
const key = Buffer.alloc(32, 7).toString("base64");

/** The packages `bun` and `deno` only find these by an install script. */
const runtimes = [
  {
    name: "Bun",
    from: `@oven/bun-linux-${process.arch.replace("arm64", "aarch64")}`,
    version: "1.5.0",
    line: ["bin/bun"],
    evaluate: "-e",
  },
  {
    name: "Deno",
    from: `@deno/linux-${process.arch}-glibc`,
    version: "2.9.6",
    line: ["deno", "run", "-A"],
    evaluate: "eval",
  },
];
/** No update check, no crash report, and no files outside the temporary folder. */
const quiet = [
  "env",
  "DENO_NO_UPDATE_CHECK=1",
  "DO_NOT_TRACK=1",
  `DENO_DIR=${work}`,
  "BUN_RUNTIME_TRANSPILER_CACHE_PATH=0",
];

/** An ordinary node and two isolated ones in one encrypted pool. It has to end by itself, and to log no error. */
const PROGRAM = `
import { createNode } from ${JSON.stringify(new URL("../../dist/index.js", import.meta.url).href)};
const until = async (condition) => {
  while (!condition()) await new Promise((resolve) => setTimeout(resolve, 20));
};
const logger = { trace() {}, debug() {}, info() {}, warn() {}, error: (_, text) => console.error(text) };
const options = { bind: "127.0.0.1:0", keys: [${JSON.stringify(key)}], profile: "wan", logger };
const a = await createNode({ ...options, name: "a" });
const isolated = (name) => createNode({ ...options, name, isolate: true, seeds: ["127.0.0.1:" + a.port] });
const b = await isolated("b");
await until(() => a.members().length === 2 && b.members().length === 2);
a.on("query", (query) => query.respond("pong"));
for await (const { from, payload } of b.query("ping", "", { timeoutMs: ${mendedMs} })) {
  console.log(from, new TextDecoder().decode(payload));
  break;
}
await b.shared.set("key", "value");
await until(() => a.shared.get("key") === "value");
await b.leave();
await until(() => a.member("b").status === "left");
await (await isolated("c")).close();
await a.close();
console.log("done");`;

/** Creates an isolated node long after the start of its thread, and prints the owners of keys. A paused node names only its peer. */
const LATE_PROGRAM = `
import { setTimeout as sleep } from "node:timers/promises";
import { Worker, isMainThread } from "node:worker_threads";
import { createNode } from ${JSON.stringify(new URL("../../dist/index.js", import.meta.url).href)};
if (isMainThread && process.argv[2] === "a worker thread") {
  await sleep(3000);
  new Worker(new URL(import.meta.url));
} else {
  await sleep(6000);
  const options = { bind: "127.0.0.1:0", insecure: true };
  const peer = await createNode({ ...options, name: "peer" });
  const node = await createNode({ ...options, name: "late", isolate: true, seeds: ["127.0.0.1:" + peer.port] });
  await node.ready();
  const ring = node.ring({});
  await sleep(1000);
  const owners = Array.from({ length: 100 }, (_, i) => ring.owner("key/" + i)?.name);
  console.log(...new Set(owners.sort()));
  await Promise.all([node.close(), peer.close()]);
}`;

beforeAll(async () => {
  writeFileSync(join(work, "late.mjs"), LATE_PROGRAM);
  writeFileSync(join(work, "package.json"), "{}");
  writeFileSync(join(work, "program.mjs"), PROGRAM);
  const packages = runtimes.map(({ from, version }) => `${from}@${version}`);
  const flags = ["--prefix", work, "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error"];
  await run("npm", ["install", ...flags, ...packages], { cwd: work });
});

afterAll(() => rmSync(work, { recursive: true, force: true }));

describe.each(runtimes)("$name", ({ name, from, evaluate, line: [binary, ...words] }) => {
  /** Starts a script. Resolves `ended` to its exit code. */
  function start(pool: Pool, ...args: readonly string[]) {
    const child = pool.run([...quiet, join(work, "node_modules", from, binary!), ...words, ...args]);
    const started = { child, output: "", ended: once(child, "close").then(([code]) => code) };
    for (const stream of [child.stdout!, child.stderr!]) stream.on("data", (text) => (started.output += text));
    return started;
  }

  const runtime = [...quiet, join(work, "node_modules", from, binary!), evaluate];
  test("run lets open requests finish, also beside a library that raises the signal", () =>
    checkRaisedSignal({ runtime }));
  test("run lets open HTTP/2 requests finish", () => checkHttp2({ runtime, kind: "node:http2" }));
  test("run outlasts a late call", () => checkLateCall("a timer", { runtime }));
  test("the program's own rejection still ends a stop", () => checkOwnError("Promise.reject(error)", { runtime }));

  describe.each([false, true])("the end of a script (isolate: %s)", (isolate) => {
    const setup = { runtime: [...quiet, join(work, "node_modules", from, binary!), ...words], options: { isolate } };
    const onDeno = <T>(...rows: T[]) => (name === "Deno" ? rows : []);
    const fail = 'const fail = () => { throw new Error("planned"); };';

    test.each([
      "await write(); fail();",
      "setTimeout(() => write() && fail());",
      'await write(); Promise.reject(new Error("planned"));',
      ...onDeno("await write(); Deno.exit(1);", 'addEventListener("unload", write); Deno.exit(1);'),
    ])("the writes leave: %s", async (source) => {
      const { code, errors, server } = await runScript(`${fail} ${source}`, setup);
      expect([code, errors]).toEqual([1, expect.not.stringContaining("HearsayWarning")]);
      await expectWrites(server);
    });

    test("the writes of late listeners of exit are logged and sent", () => checkLateListeners(setup));

    test.each([
      'process.on("uncaughtException", () => {}); setTimeout(fail);',
      'process.once("uncaughtException", () => {}); setTimeout(fail);',
      'process.on("unhandledRejection", () => {}); sleep(1).then(fail);',
      ...onDeno(
        'process.once("uncaughtException", () => {}); sleep(1).then(fail);',
        'addEventListener("error", (event) => event.preventDefault()); setTimeout(fail);',
        'addEventListener("unhandledrejection", (event) => event.preventDefault()); sleep(1).then(fail);',
      ),
    ])("a handled error is no exit: %s", async (handled) => {
      const source = `${fail} ${handled} for (const ms of [300, 300]) await sleep(ms).then(write); process.exit();`;
      const { code, errors, server } = await runScript(source, { ...setup, hasStateFile: true });
      expect({ code, errors }).toEqual({ code: 0, errors: "" });
      await expectWrites(server, 2n);
    });
  });

  test.concurrent.for(["the main thread", "a worker thread"])(
    "an isolated node that %s creates late owns keys",
    async (thread, { expect }) => {
      await using pool = new Pool("runtime");
      const program = start(pool, join(work, "late.mjs"), thread);
      mayEnd(program.child);
      expect([await program.ended, program.output]).toEqual([0, "late peer\n"]);
    },
  );

  test.concurrent("runs the library, also in a worker thread, and ends without an error", async ({ expect }) => {
    await using pool = new Pool("runtime");
    const program = start(pool, join(work, "program.mjs"));
    mayEnd(program.child);
    expect(await program.ended, program.output).toBe(0);
    expect(program.output).toBe("a pong\ndone\n");
  });

  test.concurrent("runs an agent that joins one under Node.js, and leaves on a signal", async ({ expect }) => {
    await using pool = new Pool("runtime");
    const peer = await pool.hearsay({ encrypt: key });
    const { name, address } = pool.place("guest");
    const flags = [`-node=${name}`, `-bind=${address}`, `-rpc-addr=${address}:7373`, `-encrypt=${key}`];
    const bin = fileURLToPath(new URL("../../dist/bin.js", import.meta.url));
    const agent = start(pool, bin, "agent", ...flags, `-retry-join=${peer.gossip}`);
    const until = (status: string) =>
      waitFor(
        async () => (await statusOf(name, peer)) === status,
        mendedMs,
        () => agent.output,
      );
    await until("alive");
    agent.child.kill("SIGINT");
    expect(await agent.ended, agent.output).toBe(0);
    await until("left");
  });
});
