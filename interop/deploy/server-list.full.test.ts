/** The lists of active servers, while real processes from `dist` stop with `run` and `delayMs`. */
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createNode } from "hearsay";
import { expect, onTestFinished, test } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";
import { mendedMs, Pool, program, runCli, statusOf, waitFor } from "../harness.ts";

type Place = ReturnType<Pool["place"]>;

const key = Buffer.alloc(32, 1).toString("base64");

async function startServer(pool: Pool, { name, address }: Place, seed: string, delayMs: number) {
  const script = join(root, "interop/deploy/web-server.mjs");
  const child = pool.run([process.execPath, script, name, address, seed, key, String(delayMs)]);
  await once(child.stdout!, "data");
  return child;
}

test("three servers restart twice behind a proxy that follows alive(), and no request fails", async () => {
  await using pool = new Pool("proxy");
  await using proxy = await createNode({ name: "proxy", bind: `${pool.place("proxy").address}:0`, keys: [key] });
  const seed = `${proxy.address}:${proxy.port}`;
  const places = [1, 2, 3].map(() => pool.place("web"));
  const start = (place: Place) => startServer(pool, place, seed, 2000);
  const servers = await Promise.all(places.map(start));

  const answered = new Set<string>();
  const failures: unknown[] = [];
  const requests: Promise<unknown>[] = [];
  async function forward() {
    const backends = proxy.alive({ role: "web" });
    const { address, tags } = backends[requests.length % backends.length]!;
    // A slow request keeps a server in the pool after its port has closed.
    const path = requests.length % 5 === 0 ? "slow" : "";
    const response = await fetch(`http://${address}:${tags.http}/${path}`, { method: "POST" });
    answered.add(await response.text());
  }
  const traffic = setInterval(() => requests.push(forward().catch((error) => failures.push(error))), 20);
  onTestFinished(() => clearInterval(traffic));

  for (const i of [0, 1, 2, 0, 1, 2]) {
    servers[i]!.kill("SIGTERM");
    expect(await once(servers[i]!, "exit")).toEqual([0, null]);
    servers[i] = await start(places[i]!);
    await waitFor(() => answered.has(String(servers[i]!.pid)));
  }
  clearInterval(traffic);
  await Promise.all(requests);
  expect(failures).toEqual([]);
});

test("the agent and the recipe omit a stopping server", async () => {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-upstream-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  await using pool = new Pool("upstream");
  const { address } = pool.place("agent");
  const page = readFileSync(join(root, "docs/guides/recipes.md"), "utf8");
  const script = /^#!\/bin\/sh\n[^`]*/m
    .exec(page)![0]
    .replace("hearsay members", `${program("hearsay").join(" ")} members -rpc-addr=${address}:7373`)
    .replace("/etc/nginx/conf.d", folder)
    .replace("nginx -s reload", "");
  writeFileSync(join(folder, "upstream"), script);
  const filter = /-event-handler '(.*)=/.exec(page)![1];
  const flags = [`-event-handler=${filter}=sh ${folder}/upstream`, `-http-addr=${address}:7374`, "-http-token=sesame"];
  const agent = await pool.hearsay({ address, flags, encrypt: key });
  function untilUpstream(...places: Place[]) {
    const read = () => readFileSync(join(folder, "upstream.conf"), { encoding: "utf8", flag: "a+" });
    const expected = String(places.map((place) => place.address));
    return waitFor(() => String(read().match(/[\d.]+(?=:)/g)) === expected, mendedMs, read);
  }

  const [stopping, staying] = [pool.place("isolated"), pool.place("web")];
  const server = await startServer(pool, stopping, agent.gossip, mendedMs);
  await startServer(pool, staying, agent.gossip, 0);
  await untilUpstream(stopping, staying);

  server.kill("SIGTERM");
  await untilUpstream(staying);
  expect(await statusOf(stopping.name, agent)).toBe("alive");
  const onlyStaying = { members: [{ name: staying.name }] };
  const headers = { authorization: "Bearer sesame" };
  expect(await (await fetch(`http://${address}:7374/v1/alive?tag=role=web`, { headers })).json()).toMatchObject(
    onlyStaying,
  );
  const printed = await runCli("hearsay", ["alive", `-rpc-addr=${agent.rpc}`, "-tag=role=web", "-format=json"]);
  expect(JSON.parse(printed)).toMatchObject(onlyStaying);
});
