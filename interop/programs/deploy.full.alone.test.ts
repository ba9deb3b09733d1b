/**
 * `pm2 reload` with PM2's default `kill_timeout`, on two hosts with three workers each, under ring requests and rate limit hits.
 * A reload from the last release has no fault either.
 */
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { describe, expect, onTestFinished, test } from "vitest";
import { findPm2 } from "../../scripts/peers.mjs";
import { released } from "../../scripts/released.mjs";
import { isFullTier } from "../../tests/tiers.ts";
import { canNetns, Pool, waitFor } from "../harness.ts";
import { type Host, Network } from "../network.ts";

const pm2 = findPm2();
const script = fileURLToPath(new URL("deploy-worker.mjs", import.meta.url));
const present = fileURLToPath(new URL("../../dist", import.meta.url));
const WORKERS = 6;
const RELOADS = isFullTier ? 10 : 2;

async function deploy(pool: Pool, { hosts }: Network, firstBuild: string) {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-deploy-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const write = (name: string, text: string) => writeFileSync(join(folder, name), text);
  const env = { DEPLOY: folder, SEEDS: hosts.map(({ address }) => address).join() };
  // On a busy machine PM2 must not stop an old worker before the new one is ready.
  const app = {
    name: "app",
    script,
    env,
    exec_mode: "cluster",
    instances: 3,
    wait_ready: true,
    listen_timeout: 60_000,
    // These parts of PM2 only slow down each start.
    pmx: false,
    vizion: false,
    source_map_support: false,
  };
  write("pm2.json", JSON.stringify({ apps: [app] }));
  write("build", firstBuild);
  write("log", "");
  const settings = ["PM2_DISCRETE_MODE=true", "PM2_DISABLE_VERSION_CHECK=true"];
  const command = (host: Host) => [
    "env",
    // Node.js would parse these certificates at each start.
    "--unset=NODE_EXTRA_CA_CERTS",
    `PM2_HOME=${join(folder, host.address)}`,
    ...settings,
    process.execPath,
    pm2!,
  ];
  let output = "";
  for (const [i, host] of hosts.entries()) {
    // Other tests must not use up the time that PM2 gives a worker for its leave.
    const named = ["nice", "-n", "-8", "unshare", "--uts", "sh", "-c", `hostname host-${i} && exec "$@"`, "sh"];
    const child = pool.run([
      ...host.enter,
      ...named,
      ...command(host),
      "start",
      join(folder, "pm2.json"),
      "--no-daemon",
    ]);
    for (const stream of [child.stdout!, child.stderr!]) stream.on("data", (data) => (output += data));
  }
  /** The rest of each line of the log that begins with this word. */
  const logged = (word: string) =>
    Array.from(
      readFileSync(join(folder, "log"), "utf8").matchAll(new RegExp(`^${word} (.*)\n`, "gm")),
      (line) => line[1]!,
    );
  const until = (isMet: () => boolean) => waitFor(isMet, 60_000, () => output);
  const running = () => logged("ready").slice(-WORKERS);
  const untilComplete = () =>
    until(() => running().filter((pid) => logged(`others ${pid}`).at(-1) === `${WORKERS - 1}`).length === WORKERS);
  await untilComplete();
  return {
    logged,
    /** The steps of each stopped worker that has not left, the times of all others, and PM2's output. */
    describeStops() {
      const stopped = logged("ready").slice(0, -WORKERS);
      const stepsOf = (pid: string) =>
        logged(`stopping ${pid}`).join("\n  ") || "has got no signal, or was killed before its first report";
      const missing = stopped.filter((pid) => logged(`left ${pid}`).length === 0);
      const times = stopped.flatMap((pid) => logged(`left ${pid}`)).map(Number.parseFloat);
      return [
        ...missing.map((pid) => `worker ${pid} has not left:\n  ${stepsOf(pid)}`),
        `ms from the signal to the end of the leave: ${times.sort((a, b) => a - b).join(" ")}`,
        `PM2's output:\n${output}`,
      ].join("\n");
    },
    async reload(build: string) {
      write("build", build);
      // The hosts share this machine's cores, so the starts on one host would use up the time for the leaves on the other.
      for (const host of hosts) {
        const [program, ...args] = [...host.enter, ...command(host), "reload", "app"];
        await promisify(execFile)(program!, args);
      }
    },
    /** Blocks the steady clients, and hits each quiet client once. Returns the distinct counts of the quiet ones. */
    async block() {
      await untilComplete();
      const before = logged("quiet").length;
      process.kill(Number(running()[0]), "SIGUSR2");
      await until(() => logged("quiet").length > before);
      write("blocked", "");
      return logged("quiet").at(-1)!;
    },
    repeatedHandlers: () =>
      logged("ran")
        .sort()
        .filter((id, i, ids) => id === ids[i - 1]),
  };
}

describe.skipIf(!canNetns || pm2 === undefined)("a deploy under PM2", () => {
  test.each([
    [`${RELOADS} reloads`, RELOADS, false],
    ["the reload from the last release", 1, true],
  ])(
    "%s: no ring request fails, no handler runs twice, and no blocked client passes",
    async (_, reloads, isUpgrade) => {
      const first = isUpgrade ? join(await released(), "dist") : present;
      await using network = new Network(2);
      await using pool = new Pool("deploy");
      const { logged, describeStops, reload, block, repeatedHandlers } = await deploy(pool, network, first);
      expect(await block()).toBe("1");
      for (let i = 0; i < reloads; i++) await reload(present);
      const ends = [logged("ready").length, logged("left").length];
      expect(ends, `PM2 has killed or restarted a worker\n${describeStops()}`).toEqual([
        (reloads + 1) * WORKERS,
        reloads * WORKERS,
      ]);
      expect(await block(), `counts are lost; the leaves:\n${logged("left").join("\n")}`).toBe("2");
      expect([logged("failed"), logged("member-failed"), repeatedHandlers()]).toEqual([[], [], []]);
      expect(logged("passed")).toEqual([]);
      expect(Math.min(logged("ran").length, logged("hits").length)).toBeGreaterThan(reloads * WORKERS);
    },
  );
});
