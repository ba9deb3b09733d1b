/**
 * Reloads of `deploy/app` under the real PM2 with the recommended `kill_timeout`, under traffic, while a fourth member is frozen.
 * A real worker can answer late, so counts may be inexact here. The rate limit's `reload.slow.test.ts` asserts exact counts in virtual time.
 * The requests are short, and the blocked clients are random. The metric of fallbacks bounds their admissions, unless the frozen
 * member has owned their counts.
 */
import { randomInt } from "node:crypto";
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { rendezvous } from "hearsay";
import { describe, expect, onTestFailed, onTestFinished, test, vi } from "vitest";
import { findPm2 } from "../../scripts/peers.mjs";
import { needs } from "../../tests/needs.ts";
import { mendedMs, Pool, sleep, waitFor } from "../harness.ts";
import { Projects, run } from "../package/projects.ts";
import { clientAddress, installApplication, key, Traffic } from "./traffic.ts";

// A wait that fails late in a test must end before the test does, so that the error names its line.
vi.setConfig({ testTimeout: 2 * mendedMs });

const pm2 = findPm2();
const projects = new Projects();
const DEPLOYS = Number(process.env.DEPLOYS ?? 5);
const [WORKERS, CLIENTS, BLOCKED] = [3, 60, 80];
const OWN_LEAVE = /^(\S+): member-leave \1$/gm;
/** The frozen member starts first, and so has the first port. */
const FROZEN = `${hostname()}:7946`;
/** The key of a client's count. It names the window and the limit of the application's limiter. */
const keyOf = (client: string) => ` 900000/20 ${client}`;

/** An addition to the application: appends one byte to a file for each fallback, because a worker's metrics end with the worker. */
const fallbackRecorder = `
  import { openSync, writeSync } from "node:fs";
  const file = openSync(new URL("fallbacks", import.meta.url), "a");
  let recorded = 0;
  function recordFallbacks() {
    const [{ value }] = node.metrics().find(({ name }) => name === "hearsay_rate_limit_fallbacks_total").samples;
    writeSync(file, ".".repeat(value - recorded));
    recorded = value;
  }
  process.on("SIGUSR2", () => {
    recordFallbacks();
    console.log("fallbacks recorded");
  });
  process.on("exit", recordFallbacks);
`;

/** Polls often, because a stop follows a join at once. A member that freezes later has inherited further counts. */
async function until(condition: () => boolean): Promise<void> {
  await expect.poll(condition, { interval: 10, timeout: mendedMs }).toBe(true);
}

async function startSite(pool: Pool) {
  const folder = await installApplication(projects);
  const config = join(folder, "pm2.config.cjs");
  const app = join(folder, "app.mjs");
  appendFileSync(app, fallbackRecorder);
  const { address } = pool.place("host");
  const place = [`HEARSAY_SEEDS=${address}`, `HOST=${address}`, `METRICS=${address}:9464-9479`];
  const variables = ["-i", `PATH=${process.env.PATH}`, `HOME=${folder}`, `HEARSAY_ENCRYPT_KEY=${key}`, ...place];
  const member = pool.run(["env", ...variables, "PORT=8081", process.execPath, app]);
  await new Promise((resolve) => member.stdout!.once("data", resolve));

  const command = [...variables, "PM2_DISCRETE_MODE=true", "PM2_DISABLE_VERSION_CHECK=true", process.execPath, pm2!];
  let ofPm2 = "";
  const daemon = pool.run(["env", ...command, "start", config, "--no-daemon"]);
  daemon.stdout!.on("data", (text) => (ofPm2 += text));
  const log = (kind: string) => {
    const path = join(folder, `.pm2/logs/web-${kind}.log`);
    return existsSync(path) ? readFileSync(path, "utf8") : "";
  };
  onTestFailed(() => console.log(ofPm2));
  const count = (pattern: RegExp) => log("out").match(pattern)?.length ?? 0;
  await waitFor(() => count(/: ready/g) === WORKERS);
  const traffic = new Traffic(`http://${address}:8080`);
  onTestFinished(() => traffic[Symbol.dispose]());
  const addresses = Array.from({ length: 1000 }, (_, i) => clientAddress(i));
  const blocked = Array.from({ length: BLOCKED }, () => addresses.splice(randomInt(addresses.length), 1)[0]!);
  await traffic.start(blocked, CLIENTS, 100);

  /** The clients whose counts the member has owned while it ran. Only these may pass the limit without a fallback. */
  const ownClients = new Set<string>();
  function noteOwnClients(): void {
    const names = new Set([FROZEN]);
    for (const [, name, event] of log("out").matchAll(/^(\S+): (ready|member-leave \1)$/gm))
      names[event === "ready" ? "add" : "delete"](name!);
    for (const client of blocked) if (rendezvous(keyOf(client), [...names], 1)[0] === FROZEN) ownClients.add(client);
  }
  noteOwnClients();

  const admissionsOf = (clients: readonly string[]) =>
    traffic.faults.filter((fault) => clients.some((client) => fault === `blocked client ${client}: 200`));
  const extraAdmissions = (clients: readonly string[]) =>
    admissionsOf(clients.filter((client) => !ownClients.has(client))).length;

  /** The sum of the metric over all workers, past and present. */
  async function fallbacks(): Promise<number> {
    const records = count(/fallbacks recorded/g) + WORKERS;
    await run(folder, "env", ...command, "sendSignal", "SIGUSR2", "web");
    await until(() => count(/fallbacks recorded/g) === records);
    return readFileSync(join(folder, "fallbacks")).length;
  }

  async function check(): Promise<void> {
    const fallbacksInDeploys = await fallbacks();
    await traffic.finish();
    const failures = count(/member-failed/g);
    const stopsBeforeVerdict = log("out").split("member-failed")[0]!.match(OWN_LEAVE)?.length ?? 0;
    const ofLimit = { ownClients: ownClients.size, extraAdmissions: extraAdmissions(blocked), fallbacksInDeploys };
    console.log({ ...traffic.counts, failures, stopsBeforeVerdict, ...ofLimit }, log("error"));
    const stops = DEPLOYS * WORKERS;
    const admissions = new Set(admissionsOf(blocked));
    expect.soft(traffic.faults.filter((fault) => !admissions.has(fault))).toEqual([]);
    expect.soft(traffic.counts.notRecovered).toBe(0);
    expect.soft(traffic.counts.recovered).toBeGreaterThanOrEqual(DEPLOYS * CLIENTS);
    expect([...new Set(ofPm2.match(/exited with code.*/g))]).toEqual(["exited with code [0] via signal [SIGINT]"]);
    expect(count(/^(\S+): member-leave (?!\1$)/gm)).toBeGreaterThanOrEqual(stops * WORKERS);
    expect(count(OWN_LEAVE)).toBe(stops);
    expect(count(/member-failed \S+:7946$/gm)).toBe(failures);
    const allFallbacks = await fallbacks();
    expect(allFallbacks).toBeGreaterThanOrEqual(extraAdmissions(blocked));
    // The quiet clients return after the last deploy, so an earlier fallback does not excuse the loss of their counts.
    expect(allFallbacks - fallbacksInDeploys).toBeGreaterThanOrEqual(extraAdmissions(traffic.quiet));
  }
  // Without a daemon, PM2 prints each line of its log twice.
  const exits = () => ofPm2.match(/PM2 log: .* exited with code/g)?.length ?? 0;
  return {
    member,
    traffic,
    count,
    exits,
    noteOwnClients,
    check,
    reload: () => run(folder, "env", ...command, "reload", "web"),
  };
}

describe("PM2's reload", needs("PM2 on Linux", pm2 !== undefined && process.platform === "linux"), () => {
  test("a member freezes before each stop: no request is cut, no session is lost, and the other counts survive", async () => {
    await using pool = new Pool("frozen");
    const { member, traffic, count, exits, noteOwnClients, check, reload } = await startSite(pool);
    const joins = () => count(/member-join/g);
    for (let deploy = 0; deploy < DEPLOYS; deploy++) {
      const reloading = reload();
      // PM2 replaces two workers, then the third. The member is frozen from the first join of each batch to its last exit.
      for (const stopped of [2, 3]) {
        const [joinsBefore, workers] = [joins(), (deploy + 1) * WORKERS + stopped];
        // The third worker starts at the first exit, so it may have joined before the second one.
        await until(() => joins() > joinsBefore || count(/: ready/g) >= workers);
        member.kill("SIGSTOP");
        await until(() => exits() >= deploy * WORKERS + stopped);
        member.kill("SIGCONT");
        noteOwnClients();
      }
      await reloading;
      await traffic.untilConnected();
    }
    await check();
  });

  test.each(["before", "around", "after"])(
    "a member stays frozen, and deploys begin %s the verdict",
    async (moment) => {
      await using pool = new Pool(moment);
      const { member, traffic, count, check, reload } = await startSite(pool);
      const verdict = () => waitFor(() => count(/member-failed/g) > 0);
      const joins = count(/member-join/g);
      // A worker can take seconds to start, so only a freeze after its join leaves time for stops before the verdict.
      if (moment === "before") void until(() => count(/member-join/g) > joins).then(() => member.kill("SIGSTOP"));
      else member.kill("SIGSTOP");
      if (moment === "around") await sleep(randomInt(1000, 4000));
      if (moment === "after") await verdict();
      for (let deploy = 0; deploy < DEPLOYS; deploy++) {
        await reload();
        await traffic.untilConnected();
        await verdict();
      }
      await check();
    },
  );
});
