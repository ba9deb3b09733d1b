/** Reloads of `deploy/app` under the real PM2 with its default `kill_timeout`, under traffic, while a fourth member is frozen. */
import { existsSync, readFileSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { rendezvous } from "hearsay";
import { describe, expect, onTestFinished, test } from "vitest";
import { findPm2 } from "../../scripts/peers.mjs";
import { needs } from "../../tests/needs.ts";
import { mendedMs, Pool, waitFor } from "../harness.ts";
import { Projects, run } from "../package/projects.ts";
import { clientAddress, installApplication, Traffic } from "./traffic.ts";

const pm2 = findPm2();
const projects = new Projects();
const DEPLOYS = Number(process.env.DEPLOYS ?? 5);
const [WORKERS, CLIENTS] = [3, 60];
const OWN_LEAVE = /^(\S+): member-leave \1$/gm;

/** The frozen member has the first port. Its own counts may suffer, so it is the last choice as the owner of these clients. */
const names = [7946, 7947, 7948, 7949, 7950, 7951].map((port) => `${hostname()}:${port}`);
const blocked = Array.from({ length: 1000 }, (_, i) => clientAddress(i))
  .filter((client) => rendezvous(` 900000 ${client}`, names, names.length).at(-1) === names[0])
  .slice(0, 40);

async function startSite(pool: Pool) {
  const folder = await installApplication(projects);
  const { address } = pool.place("host");
  const place = [`HEARSAY_SEEDS=${address}`, `HOST=${address}`, `METRICS=${address}:9464-9479`];
  const variables = ["-i", `PATH=${process.env.PATH}`, `HOME=${folder}`, ...place];
  const member = pool.run(["env", ...variables, "PORT=8081", process.execPath, join(folder, "app.mjs")]);
  await new Promise((resolve) => member.stdout!.once("data", resolve));

  const command = [...variables, "PM2_DISCRETE_MODE=true", "PM2_DISABLE_VERSION_CHECK=true", process.execPath, pm2!];
  let ofPm2 = "";
  const daemon = pool.run(["env", ...command, "start", join(folder, "pm2.config.cjs"), "--no-daemon"]);
  daemon.stdout!.on("data", (text) => (ofPm2 += text));
  const log = (kind: string) => {
    const path = join(folder, `.pm2/logs/web-${kind}.log`);
    return existsSync(path) ? readFileSync(path, "utf8") : "";
  };
  const count = (pattern: RegExp) => log("out").match(pattern)?.length ?? 0;
  await waitFor(() => count(/: ready/g) === WORKERS);
  const traffic = new Traffic(`http://${address}:8080`);
  onTestFinished(() => traffic[Symbol.dispose]());
  await traffic.start(blocked, CLIENTS, 100);

  async function check(): Promise<void> {
    await traffic.finish();
    const failures = count(/member-failed/g);
    console.log({ ...traffic.counts, failures }, log("error"));
    const stops = DEPLOYS * WORKERS;
    expect(traffic.faults).toEqual([]);
    expect(traffic.counts.notRecovered).toBe(0);
    expect(traffic.counts.recovered).toBeGreaterThanOrEqual(DEPLOYS * CLIENTS);
    expect([...new Set(ofPm2.match(/exited with code.*/g))]).toEqual(["exited with code [0] via signal [SIGINT]"]);
    expect(count(/^(\S+): member-leave (?!\1$)/gm)).toBeGreaterThanOrEqual(stops * WORKERS);
    expect(count(OWN_LEAVE)).toBe(stops);
    expect(count(/member-failed \S+:7946$/gm)).toBe(failures);
  }
  const exits = () => ofPm2.match(/exited with code/g)?.length ?? 0;
  return { member, traffic, count, exits, check, reload: () => run(folder, "env", ...command, "reload", "web") };
}

describe("PM2's reload", needs("PM2 on Linux", pm2 !== undefined && process.platform === "linux"), () => {
  test("a member freezes before each stop: no request is cut, and no session or count is lost", async () => {
    await using pool = new Pool("frozen");
    const { member, traffic, count, exits, check, reload } = await startSite(pool);
    const joins = () => count(/member-join/g);
    const until = (read: () => number, least: number) =>
      expect.poll(read, { interval: 10, timeout: mendedMs }).toBeGreaterThanOrEqual(least);
    for (let deploy = 0; deploy < DEPLOYS; deploy++) {
      const reloading = reload();
      // PM2 replaces two workers, then the third. The member is frozen from the first join of each batch to its last exit.
      for (const stopped of [2, 3]) {
        await until(joins, joins() + 1);
        member.kill("SIGSTOP");
        await until(exits, deploy * WORKERS + stopped);
        member.kill("SIGCONT");
      }
      await reloading;
      await traffic.untilConnected();
    }
    await check();
  });

  test("a member stays frozen, and is declared failed: the same", async () => {
    await using pool = new Pool("failed");
    const { member, traffic, count, check, reload } = await startSite(pool);
    member.kill("SIGSTOP");
    // An outage before the verdict does not recover, as after a crash.
    await waitFor(() => count(/member-failed/g) >= WORKERS);
    for (let deploy = 0; deploy < DEPLOYS; deploy++) {
      await reload();
      await traffic.untilConnected();
    }
    await check();
  });
});
