/** A zone restarts its members while another zone is cut off. */
import { createTestPool, type TestNodeOptions, type TestPool } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";
import { scoreOf } from "../../packages/fleet/src/levels/protocol/ranking.ts";

const [oldKey, newKey] = [1, 2].map((byte) => Buffer.alloc(32, byte).toString("base64")) as [string, string];
const all = { scope: "all" } as const;
/** The members of the zone eu. Node 0 is its seed, and its first bridge. */
const eu = [0, 1, 2];
const euNames = ["a", "b", "c"].sort((a, b) => scoreOf(`${b}.eu`, 0) - scoreOf(`${a}.eu`, 0));
const asia = 3;

async function startZones(options: TestNodeOptions = {}, others = ["asia"]): Promise<TestPool> {
  const nodes = ["eu", "eu", "eu", ...others].map((zone, i) => ({
    name: euNames[i] ?? `node-${i}`,
    tags: { zone },
    levels: {},
    ...options,
  }));
  const pool = await createTestPool({ nodes, disk: "memory" });
  onTestFinished(() => pool.close());
  await pool.advance("15s");
  return pool;
}

function lostIn(pool: TestPool, nodes = eu): Promise<string[]> {
  return Promise.all(nodes.map(async (i) => (await pool.nodes[i]!.zones()).lost.join()));
}

async function loseAsia(pool: TestPool): Promise<void> {
  pool.partition([asia]);
  await pool.until(new Promise((resolve) => pool.nodes[1]!.once("zone-lost", resolve)), "3m");
}

async function deploy(pool: TestPool, pause: string, nodes = eu): Promise<void> {
  for (const i of nodes) {
    await pool.until(pool.nodes[i]!.leave());
    await pool.restart(i);
    await pool.advance(pause);
  }
}

function eventsOf(pool: TestPool, node: number): string[] {
  const names: string[] = [];
  pool.nodes[node]!.on("user-event", ({ name }) => names.push(name));
  return names;
}

test("a lost zone blocks a key change after two deploys, and returns after a rotation zone by zone", async () => {
  const pool = await startZones({ keyringFile: "/keys", disk: { "/keys": JSON.stringify([oldKey]) } }, ["asia", "us"]);
  await loseAsia(pool);
  await deploy(pool, "10s");
  await deploy(pool, "2s");
  await pool.advance("10s");
  expect(await lostIn(pool)).toEqual(["asia", "asia", "asia"]);
  for (const i of eu)
    await expect(pool.until(pool.nodes[i]!.keys.install(newKey, all))).rejects.toMatchObject({
      code: "ZONES_NOT_READY",
      message: expect.stringMatching(/asia: cannot be reached; .* zone by zone/),
    });

  const zones = pool.nodes.slice(2);
  for (const step of ["install", "use"] as const)
    for (const { keys } of zones) expect(await pool.until(keys[step](newKey))).toMatchObject({ ok: true });
  for (const { keys } of zones) {
    await expect(pool.until(keys.remove(oldKey))).rejects.toMatchObject({ code: "KEY_IN_USE" });
    expect(await pool.until(keys.remove(oldKey, { force: true }))).toMatchObject({ ok: true });
  }
  pool.heal();
  await pool.until(new Promise((resolve) => pool.nodes[1]!.once("zone-returned", resolve)), "3m");
  await pool.advance("10s");
  expect((await pool.until(pool.nodes[1]!.keys.list(all))).keys).toEqual({ [newKey]: 5 });
});

test.each([0, 3])(
  "with %i chosen bridges, a loss lasts without a gap through a crash of the first bridge",
  async (bridges) => {
    const pool = await startZones({ levels: { bridges } });
    await loseAsia(pool);
    await pool.restart(0);
    for (let i = 0; i < 60; i++) {
      await pool.advance("250ms");
      expect(await lostIn(pool, [1, 2])).toEqual(["asia", "asia"]);
    }
    expect(await lostIn(pool, [0])).toEqual(["asia"]);
  },
);

test("a cut is reported although the only bridge restarts before its verdict", async () => {
  const pool = await startZones({ levels: { bridges: 0 } });
  pool.partition([asia]);
  await deploy(pool, "30s", [0]);
  expect(await lostIn(pool)).toEqual(["asia", "asia", "asia"]);
});

test("new bridges find each other while no seed answers, and the other zone after the cut", async () => {
  const pool = await startZones();
  await pool.until(pool.nodes[0]!.leave());
  pool.partition([asia]);
  for (const i of [1, 2]) await pool.until(pool.nodes[i]!.leave());
  for (const i of [1, 2]) await pool.restart(i);
  await pool.advance("30s");
  expect((await pool.nodes[1]!.zones()).bridges.filter(({ isAlive }) => isAlive)).toHaveLength(2);
  pool.heal();
  await pool.advance("60s");
  expect((await pool.nodes[1]!.zones()).zoneCount).toBe(2);
});

test("deploys neither shorten nor prolong reconnectTimeoutMs", async () => {
  const reconnectTimeoutMs = 120_000;
  const pool = await startZones({ config: { reconnectTimeoutMs } });
  await loseAsia(pool);
  const endsAt = pool.now() + reconnectTimeoutMs;
  await deploy(pool, "10s", [...eu, ...eu]);
  expect(await lostIn(pool)).toEqual(["asia", "asia", "asia"]);
  await pool.advance(endsAt - pool.now());
  expect(await lostIn(pool)).toEqual(["", "", ""]);
  await deploy(pool, "10s");
  expect(await lostIn(pool)).toEqual(["", "", ""]);
});

test("a zone that leaves during the restart of the first bridge does not stay lost", async () => {
  const pool = await startZones();
  // No notice reports the leave, so the restarted bridge inherits the zone.
  pool.partition([0]);
  await pool.until(pool.nodes[asia]!.leave());
  pool.heal();
  await pool.restart(0);
  await pool.advance("40s");
  expect(await lostIn(pool)).toEqual(["", "", ""]);
});

test("an event that has waited in the WAN pool reaches only the processes that are older than the event", async () => {
  const pool = await startZones();
  const older = eventsOf(pool, 1);
  await loseAsia(pool);
  await pool.until(pool.nodes[asia]!.userEvent("before", "", all));
  await pool.advance("5s");
  await pool.restart(2);
  const newer = eventsOf(pool, 2);
  await pool.advance("5s");
  await pool.until(pool.nodes[asia]!.userEvent("after", "", all));
  pool.heal();
  await pool.until(() => older.length === 2, "3m");
  await pool.advance("5s");
  expect([older.sort(), newer]).toEqual([["after", "before"], ["after"]]);
});

test("a bridge forwards an event that has waited in its sender's zone since before the bridge's start", async () => {
  const pool = await startZones({ levels: { bridges: 0 } }, ["asia", "asia"]);
  const older = eventsOf(pool, 1);
  pool.partition([4]);
  await pool.until(() => pool.nodes[4]!.alive().length === 0, "3m");
  await pool.until(pool.nodes[4]!.userEvent("reboot", "", all));
  await pool.advance("5s");
  await deploy(pool, "5s", [0, 2]);
  const newer = [eventsOf(pool, 0), eventsOf(pool, 2)];
  pool.heal();
  await pool.until(() => older.length > 0, "3m");
  await pool.advance("5s");
  expect([older, newer.flat()]).toEqual([["reboot"], []]);
});
