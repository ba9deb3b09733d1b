/**
 * Rolling deploys of `deploy/app` behind the real nginx, under traffic: five with `FULL=true`, otherwise one without time limits.
 * The application is installed from the tarball, and each server is marked `down` before its stop. Every Socket.IO client recovers,
 * and no blocked client passes the rate limit.
 */
import { once } from "node:events";
import { join } from "node:path";
import { expect, test } from "vitest";
import { findHttpPeers } from "../../scripts/peers.mjs";
import { needs } from "../../tests/needs.ts";
import { isFullTier } from "../../tests/tiers.ts";
import { mendedMs, Pool, sleep, waitFor } from "../harness.ts";
import { Projects } from "../package/projects.ts";
import { Nginx } from "./nginx.ts";
import { clientAddress, installApplication, key, Traffic } from "./traffic.ts";

const { nginx } = findHttpPeers();
const projects = new Projects();
const [DEPLOYS, CLIENTS, BLOCKED] = isFullTier ? [5, 60, 40] : [1, 9, 12];
const patience = isFullTier ? [] : ["STOP_TIMEOUT_MS=120000", "COUNT_TIMEOUT_MS=30000"];
const PORTS = [8081, 8082, 8083];
const needsNginx = needs("nginx on Linux", Boolean(nginx) && process.platform === "linux");

test("a deploy cuts no request of 2 s, loses no session or count, and each stop is a leave", needsNginx, async () => {
  const folder = await installApplication(projects);
  await using pool = new Pool("rolling");
  const { address } = pool.place("host");
  let [output, errors] = ["", ""];
  const start = async (port: number) => {
    const place = [`HEARSAY_SEEDS=${address}`, `HOST=${address}`, `PORT=${port}`, `METRICS=${address}:9464-9479`];
    const variables = ["NODE_ENV=production", "PROXIES=1", `HEARSAY_ENCRYPT_KEY=${key}`, ...place, ...patience];
    const child = pool.run(["env", ...variables, process.execPath, join(folder, "app.mjs")]);
    child.stdout!.on("data", (text) => (output += text));
    child.stderr!.on("data", (text) => (errors += text));
    await untilReady(`http://${address}:${port}`);
    return child;
  };
  const servers = [];
  for (const port of PORTS) servers.push(await start(port));

  const proxy = new Nginx(nginx!, folder, address);
  await untilReady(`http://${address}:8080`, () => proxy.errors);

  using traffic = new Traffic(`http://${address}:8080`);
  const blocked = Array.from({ length: BLOCKED }, (_, i) => clientAddress(i));
  await traffic.start(blocked, CLIENTS, 2000);
  const leavesSeen = () => output.match(/^(\S+): member-leave (?!\1$)/gm)?.length;
  for (let stops = 1; stops <= DEPLOYS * PORTS.length; stops++) {
    const i = stops % PORTS.length;
    await sleep(500);
    // The step of docs/production/container-platforms.md. The requests of 2 s and the WebSockets stay open.
    await proxy.reload(PORTS[i]);
    const signalledAt = performance.now();
    servers[i]!.kill("SIGTERM");
    const end = await once(servers[i]!, "close");
    if (isFullTier) console.log(`stop ${stops}: ${Math.round(performance.now() - signalledAt)} ms`, traffic.counts);
    expect(end, errors + output).toEqual([0, null]);
    await expect.poll(leavesSeen, { timeout: mendedMs }).toBe(2 * stops);
    // The new process gets requests as soon as its port is open.
    await proxy.reload();
    servers[i] = await start(PORTS[i]!);
    await traffic.untilConnected();
  }
  await traffic.finish();

  if (isFullTier) console.log(traffic.counts);
  expect([traffic.faults, traffic.counts.notRecovered, errors], proxy.errors + output).toEqual([[], 0, ""]);
  expect(traffic.counts.recovered).toBeGreaterThanOrEqual(DEPLOYS * CLIENTS);
  expect(output).not.toContain("member-failed");
});

function untilReady(url: string, explain?: () => string): Promise<unknown> {
  return waitFor(async () => (await fetch(`${url}/readyz`).catch(() => undefined))?.ok === true, mendedMs, explain);
}
