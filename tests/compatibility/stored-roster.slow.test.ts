/**
 * Later versions must continue a roll-out to devices from its roster. The folder `mid-course` of each archive has the state file of a gateway
 * in the second of three stages, its status, and the versions of its twenty devices: see `write-samples.mjs`.
 */
import { createTestPool, type TestPool } from "hearsay/testing";
import { describe, expect, test } from "vitest";
import { storedFile, versionsSince } from "./samples.ts";

describe.each(versionsSince("0.15.0"))("%s", (release) => {
  const stored = (name: string) => storedFile(release, `mid-course/${name}`);
  const versions: Record<string, string> = JSON.parse(stored("versions.json").toString());
  const devicesWith = (version: string) => Object.keys(versions).filter((name) => versions[name] === version);

  /** Starts the gateway from the stored file, an hour later by its clock. */
  async function reopen() {
    const pool = await createTestPool({
      disk: "memory",
      nodes: [{ name: "gateway", devices: true, stateFile: "/state" }],
    });
    pool.crash(0);
    pool.setClock(0, "1h");
    pool.disk(0).write("/state", stored("state"));
    await pool.restart(0);
    return pool;
  }

  /** Adds the devices with their stored versions, and runs the roll-out to its end. Returns the versions that each device has applied. */
  async function finish(pool: TestPool, names: readonly string[]) {
    const applied: Record<string, string[]> = {};
    for (const name of names) {
      applied[name] = [];
      const firmware = { version: versions[name]!, apply: (version: string) => void applied[name]!.push(version) };
      await pool.addDevice({ name, periodMs: 60_000, awakeMs: 5000, power: "battery", rollouts: { firmware } });
    }
    for (let left = 20; left > 0 && (await statusOf(pool)).phase === "running"; left--) await pool.advance("1m");
    return applied;
  }

  const statusOf = async (pool: TestPool) => (await pool.nodes[0]!.rollouts.status("firmware"))!;

  test("the gateway has the plan, the stage and each device that has installed, before any check-in", async () => {
    await using pool = await reopen();
    const { version, from, phase, time, stages, stage, forMs, atLeast } = JSON.parse(stored("status.json").toString());
    const status = await statusOf(pool);
    expect(status).toMatchObject({ version, from, phase, time: new Date(time), stages, stage, forMs, atLeast });
    expect(status.findings?.first.map(({ name }) => name).sort()).toEqual(devicesWith("2").sort());
  });

  test("the roll-out completes, and each remaining device installs once", async () => {
    await using pool = await reopen();
    const applied = await finish(pool, Object.keys(versions));
    expect(await statusOf(pool)).toMatchObject({ phase: "complete", warnings: [] });
    for (const name of devicesWith("1")) expect(applied[name], name).toEqual(["2"]);
    for (const name of devicesWith("2")) expect(applied[name], name).toEqual([]);
  });

  test("the roll-out is rolled back if the devices that have installed never return", async () => {
    await using pool = await reopen();
    await finish(pool, devicesWith("1"));
    const reason = expect.stringMatching(`^${devicesWith("2").length} of \\d+ devices in stage 2 are unhealthy`);
    expect(await statusOf(pool)).toMatchObject({ phase: "back", reason });
  });
});
