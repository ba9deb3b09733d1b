/**
 * `hearsay shell` and the script of the manual, from the tarball, beside `deploy/app`.
 * The application is under traffic. A killed shell, too, fails no request and loses no entry.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { io } from "socket.io-client";
import { describe, expect, onTestFinished, test } from "vitest";
import { needs } from "../../tests/needs.ts";
import { isFullTier } from "../../tests/tiers.ts";
import { mendedMs, Pool, waitFor } from "../harness.ts";
import { Projects } from "../package/projects.ts";
import { clientAddress, installApplication, key, Traffic } from "./traffic.ts";

const projects = new Projects();
const ROUNDS = isFullTier ? 20 : 2;
const SHELL = ["node_modules/hearsay/dist/bin.js", "shell"];
const WATCH = 'node.channel("heartbeats")';
const page = readFileSync(new URL("../../docs/guides/scripts.md", import.meta.url), "utf8");

async function openSite(pool: Pool, isProduction: boolean) {
  const cwd = await installApplication(projects);
  writeFileSync(join(cwd, "script.mjs"), /```js\n(.*?)```/s.exec(page)![1]!);
  const { address } = pool.place("host");
  const ofPool = isProduction && { NODE_ENV: "production", HEARSAY_SEEDS: address, HEARSAY_ENCRYPT_KEY: key };
  const env = { ...ofPool, HOST: address, METRICS: `${address}:9464-9479`, COUNT_TIMEOUT_MS: "30000" };
  function start(args: readonly string[], variables = {}, program = process.execPath) {
    const child = spawn(program, args, { cwd, env: { ...env, ...variables } });
    const output = { out: "", err: "" };
    child.stdout.on("data", (text) => (output.out += text));
    child.stderr.on("data", (text) => (output.err += text));
    const ended = once(child, "close").then(([code]) => ({ code, ...output }));
    onTestFinished(async () => {
      child.kill("SIGKILL");
      await ended;
    });
    const until = (text: string) =>
      waitFor(
        () => output.out.includes(text),
        mendedMs,
        () => output.out + output.err,
      );
    return { child, output, ended, until };
  }
  async function serve(port: number) {
    const server = start(["app.mjs"], { PORT: `${port}` });
    await server.until(": ready");
    return server;
  }
  const evaluate = (expression: string) => start([...SHELL, "-e", expression]);
  return { address, url: `http://${address}:8081`, start, serve, evaluate };
}

describe("beside the application", needs("Linux", process.platform === "linux"), () => {
  test("shells and a script fail no request and lose no other entry, and no server warns", async () => {
    await using pool = new Pool("shell");
    const { url, start, serve, evaluate } = await openSite(pool, true);
    const servers = [await serve(8081), await serve(8082), await serve(8083)];
    const report = async (id: number) => (await fetch(`${url}/reports/${id}`)).json();
    const allReports = () => Promise.all(Array.from({ length: 100 }, (_, id) => report(id)));
    const reports = await allReports();
    const expectReloaded = async (id: number) => {
      expect(await report(id)).not.toEqual(reports[id]);
      reports[id] = await report(id);
    };
    using traffic = new Traffic(url);
    await traffic.start(
      Array.from({ length: 12 }, (_, i) => clientAddress(i)),
      3,
      100,
    );

    const [killed, interrupted, unread] = [evaluate(WATCH), evaluate(WATCH), evaluate(WATCH)];
    unread.child.stdout.destroy();
    await Promise.all([killed.until('"value"'), interrupted.until('"value"')]);
    killed.child.kill("SIGKILL");
    interrupted.child.kill("SIGINT");
    for (let id = 0; id < ROUNDS; id++) {
      const shell = evaluate(
        `[node.alive().length, await cache("reports").get("${id}"), await cache("reports").delete("${id}")]`,
      );
      expect(await shell.ended).toEqual({ code: 0, out: `${JSON.stringify([3, reports[id], true])}\n`, err: "" });
      await expectReloaded(id);
    }
    expect([(await interrupted.ended).code, (await unread.ended).code]).toEqual([130, 0]);

    const client = io(url, { transports: ["websocket"], forceNew: true });
    onTestFinished(() => void client.close());
    const heard: unknown[] = [];
    await new Promise((resolve) => client.on("changed", (id) => heard.push(id)).once("welcome", resolve));
    expect(await start(["script.mjs"]).ended).toEqual({ code: 0, out: "", err: "" });
    await waitFor(() => heard.includes("42"));
    await expectReloaded(42);

    await traffic.finish();
    expect(traffic.faults).toEqual([]);
    expect(await allReports()).toEqual(reports);
    for (const server of servers) await server.until("member-failed shell-");
    for (const { child, ended, output } of servers) {
      child.kill("SIGTERM");
      expect(await ended).toMatchObject({ code: 0, err: "" });
      expect(output.out.match(/member-failed/g)).toHaveLength(1);
    }
  });

  test("without variables, a shell finds the project's pool, and leaves it even after an error", async () => {
    await using pool = new Pool("laptop");
    const { start, serve, evaluate } = await openSite(pool, false);
    const server = await serve(8081);
    const piped = start(SHELL);
    piped.child.stdin.write(`const amounts = [7, 100]
      .filter((amount) => amount < 10)
      for (const amount of amounts) await node.counter("n").add(amount)
      setInterval(() => {}, 100);
      [amounts, (await import("node:path")).sep, require("node:path").sep]
      .exit
      await node.counter("n").add(1)\n`);
    expect(await piped.ended).toMatchObject({ code: 0, out: "[ [ 7 ], '/', '/' ]\n" });
    const scoped = start(SHELL);
    scoped.child.stdin.end(`const { setTimeout } = require("node:timers/promises");
      function performance() {}
      await node.shared.set("list", [1]);
      await setTimeout(300);
      assert.deepStrictEqual(node.shared.get("list"), [1]);
      process.exitCode = 3;
      await node.request("nobody", "name").catch((error) => error instanceof Error)`);
    expect(await scoped.ended).toMatchObject({ code: 3, out: "true\n" });
    const add = 'await node.counter("n").add(1)';
    for (const [input, message] of [
      [`await Promise.reject(new Error("rejected"))\n${add}`, "rejected"],
      [`${add}\nnode.members(`, "The input ends in the middle of a statement"],
      [`${add}\nconst = 1\n`, "Line 2: SyntaxError"],
      ['cache("typo")', "No member has a cache named"],
    ] as const) {
      const failing = start(SHELL);
      failing.child.stdin.end(input);
      expect(await failing.ended).toEqual({ code: 1, out: "", err: expect.stringContaining(message) });
    }
    const unawaited = start(SHELL);
    unawaited.child.stdin.end("[1].forEach(async () => missing)");
    expect(await unawaited.ended).toMatchObject({ code: 1, err: expect.stringContaining("missing is not defined") });
    const values = await evaluate('[node.counter("n").value(), new Set([1]), await cache("reports").get("1")];').ended;
    // A test that runs in a container gets the warning of missing seeds.
    expect(values).toEqual({
      code: 0,
      out: "[7,[1],null]\n",
      err: expect.stringMatching(/^(.*cannot find other containers.*\n)?$/),
    });
    const thrown = await evaluate("new Promise(() => setTimeout(() => missing))").ended;
    expect(thrown).toEqual({ code: 1, out: "", err: expect.stringMatching(/missing is not defined\n$/) });
    await waitFor(() => server.output.out.match(/member-leave shell-/g)?.length === 9);
  });

  test("in a terminal, Ctrl-C ends a loop, and Ctrl-D leaves", async () => {
    await using pool = new Pool("terminal");
    const { start, serve } = await openSite(pool, true);
    const server = await serve(8081);
    const command = `exec "${process.execPath}" ${SHELL.join(" ")}`;
    const { child, until, ended } = start(["--quiet", "--return", "--command", command, "/dev/null"], {}, "script");
    await until("hearsay> ");
    child.stdin.write('const { setTimeout } = require("node:timers/promises")\r');
    await until("has already been declared");
    child.stdin.write('console.log("loop" + "ing"); for (;;);\r');
    await until("looping");
    child.stdin.write("\x03");
    await until("interrupted");
    child.stdin.write("\x04");
    expect((await ended).code).toBe(0);
    await server.until("member-leave shell-");
  });

  test("without a pool, the shell fails with the cause in one line, and the script fails", async () => {
    await using pool = new Pool("no-pool");
    const { address, start, serve } = await openSite(pool, true);
    await serve(8081);
    const shell = [...SHELL, "-e", "1"];
    const mistakes = [
      [start(shell, { HEARSAY_ENCRYPT_KEY: Buffer.alloc(32, 2).toString("base64") }), /decrypt-failed/],
      [start([...shell, `-seeds=${address}:7000`]), /:7000.*refused/],
      [start([...shell, `-seeds=${address}:7946`, "-label=other"]), /:7946.*label/],
      [start(shell, { HEARSAY_BIND: `${address}:7100-7103` }), /:7100-7103.*refused/],
    ] as const;
    const script = await start(["script.mjs"], { HEARSAY_BIND: `${address}:7200-7203` }).ended;
    expect(script).toMatchObject({ code: 1, err: expect.stringContaining("is not running") });
    for (const [{ ended, output }, cause] of mistakes) {
      expect(await ended).toEqual({
        code: 1,
        out: "",
        err: expect.stringMatching(/^Could not join a pool within 5 s: .*\n$/),
      });
      expect(output.err).toMatch(cause);
    }
  });
});
