/** The program of `examples/workers` as four workers on each of two hosts, under node:cluster and under PM2. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { describe, expect, onTestFinished, test } from "vitest";
import { findPm2 } from "../../scripts/peers.mjs";
import { canNetns, Pool, waitFor } from "../harness.ts";
import { type Host, Network } from "../network.ts";

const folder = fileURLToPath(new URL("../../examples/workers/", import.meta.url));
const pm2 = findPm2();
const key = Buffer.alloc(32, 1).toString("base64");

/** Runs a command on each host, which gets a host name of its own, and reads the lines of the workers. */
function start(pool: Pool, { hosts }: Network, command: (host: Host) => readonly string[], logs?: string[]) {
  let printed = "";
  // PM2 prints some lines of its logs, too.
  const output = () => logs?.map((log) => (existsSync(log) ? readFileSync(log, "utf8") : "")).join("") ?? printed;
  const children = hosts.map((host, i) => {
    const named = ["unshare", "--uts", "sh", "-c", `hostname host-${i} && exec "$@"`, "sh"];
    const seeds = `HEARSAY_SEEDS=${hosts.map(({ address }) => address)}`;
    const child = pool.run([...host.enter, ...named, "env", seeds, `HEARSAY_ENCRYPT_KEY=${key}`, ...command(host)]);
    for (const stream of [child.stdout!, child.stderr!]) stream.on("data", (data) => (printed += data));
    return child;
  });
  const lines = () => [...output().matchAll(/(host-\d:\d+): ([\w-]+) ?(\S*); (\d+) others/g)];
  /** Waits until so many workers have printed last that they know all the others. A worker that has left has no line after that. */
  const untilPoolOf = async (count: number) => {
    const complete = () => {
      const latest = new Map<string, number>();
      for (const [, name, event, about, others] of lines())
        if (event === "member-leave" && about === name) latest.set(name!, -1);
        else if (event === "ready" || latest.get(name!) !== -1) latest.set(name!, Number(others));
      return [...latest.keys()].filter((name) => latest.get(name) === count - 1).sort();
    };
    await waitFor(() => complete().length === count, 60_000, output);
    return complete();
  };
  const count = (event: string) => lines().filter((line) => line[2] === event).length;
  return { children, untilPoolOf, count, output };
}

const firstNames = [0, 1].flatMap((host) => [7946, 7947, 7948, 7949].map((port) => `host-${host}:${port}`));

describe.skipIf(!canNetns)("one program as four workers on each of two hosts", () => {
  test("under node:cluster they form one pool, and leave it", async () => {
    await using network = new Network(2);
    await using pool = new Pool("cluster");
    const workers = start(pool, network, () => [process.execPath, `${folder}cluster.mjs`]);
    expect(await workers.untilPoolOf(8)).toEqual(firstNames);
    const [, second] = workers.children;
    second!.kill();
    // The workers hold the pipes of their primary until they have left.
    expect(await once(second!, "close")).toEqual([null, "SIGTERM"]);
    expect(await workers.untilPoolOf(4)).toEqual(firstNames.slice(0, 4));
    expect(workers.count("member-failed")).toBe(0);
  });

  test("`worker.disconnect()` makes a worker leave the pool and end", async () => {
    await using network = new Network(1);
    await using pool = new Pool("disconnect");
    const primary = `
      const cluster = require("node:cluster");
      cluster.setupPrimary({ exec: process.argv[1], execArgv: [], args: [] });
      const [first] = [cluster.fork(), cluster.fork()];
      process.on("SIGUSR2", () => first.disconnect());
      first.on("exit", (code) => console.log("exit code", code));`;
    const workers = start(pool, network, () => [process.execPath, "-e", primary, `${folder}app.mjs`]);
    await workers.untilPoolOf(2);
    workers.children[0]!.kill("SIGUSR2");
    await waitFor(() => workers.output().includes("exit code 0"), 60_000, workers.output);
    await workers.untilPoolOf(1);
    expect(workers.count("member-failed")).toBe(0);
  });

  test.skipIf(pm2 === undefined)(
    "under PM2 they form one pool, and `pm2 reload` restarts each worker once",
    async () => {
      const homes = mkdtempSync(join(tmpdir(), "hearsay-pm2-"));
      onTestFinished(() => rmSync(homes, { recursive: true, force: true }));
      await using network = new Network(2);
      await using pool = new Pool("pm2");
      const settings = ["PM2_DISCRETE_MODE=true", "PM2_DISABLE_VERSION_CHECK=true"];
      // A busy machine must not make PM2 kill a worker, or give up on one. restarts.full.test.ts has the time of a leave.
      settings.push("PM2_KILL_TIMEOUT=30000", "PM2_GRACEFUL_LISTEN_TIMEOUT=60000");
      const line = (host: Host) => [`PM2_HOME=${join(homes, host.address)}`, ...settings, process.execPath, pm2!];
      const ask = async (host: Host, ...args: string[]) => {
        const [program, ...rest] = [...host.enter, "env", ...line(host), ...args];
        return (await promisify(execFile)(program!, rest)).stdout;
      };
      const logs = network.hosts.flatMap(({ address }) =>
        ["out", "error"].map((kind) => join(homes, address, `logs/app-${kind}.log`)),
      );
      const workers = start(
        pool,
        network,
        (host) => [...line(host), "start", `${folder}pm2.config.cjs`, "--no-daemon"],
        logs,
      );
      expect(await workers.untilPoolOf(8)).toEqual(firstNames);

      await Promise.all(network.hosts.map((host) => ask(host, "reload", "app")));
      await waitFor(() => workers.count("ready") >= 16, 60_000, workers.output);
      await workers.untilPoolOf(8);
      for (const host of network.hosts) {
        const list = JSON.parse(await ask(host, "jlist")) as { pm2_env: { status: string; restart_time: number } }[];
        expect(list.map(({ pm2_env }) => `${pm2_env.status} ${pm2_env.restart_time}`)).toEqual(
          Array(4).fill("online 1"),
        );
      }
      expect([workers.count("ready"), workers.count("member-failed")], workers.output()).toEqual([16, 0]);
    },
  );
});
