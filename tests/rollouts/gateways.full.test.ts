/** The installations and images of a roll-out outlast gateways and publishers. Time is virtual, and disks are in memory. */
import type { Device, RolloutStartOptions } from "hearsay";
import { createTestPool, type TestNodeOptions, type TestPool } from "hearsay/testing";
import { expect, test } from "vitest";
import { valueFor } from "../node-swarm/checker.ts";

const gateway = (files = {}): TestNodeOptions => ({
  devices: true,
  stateFile: "/state",
  files: { folder: "/files", ...files },
});

/** Adds a device for each version. Returns the installed versions. */
async function addDevices(pool: TestPool, first: readonly string[], bricks = () => false): Promise<string[]> {
  const versions = [...first];
  for (const i of versions.keys()) {
    const apply = (version: string) => {
      versions[i] = version;
      if (bricks()) pool.crash(device, { powerCut: true });
    };
    const rollouts = { firmware: { version: () => versions[i]!, apply } };
    const device = await pool.addDevice({ periodMs: 20_000, awakeMs: 15_000, power: "battery", rollouts });
  }
  await pool.advance("35s");
  return versions;
}

async function publish(pool: TestPool, node: number, version: string, bytes = 1000, name = "firmware") {
  pool.disk(node).write("/image", valueFor(Number(version), bytes));
  await pool.until(pool.nodes[node]!.publishFile("/image", { name, version }));
}

const start = (pool: TestPool, node: number, options?: RolloutStartOptions) =>
  pool.until(pool.nodes[node]!.rollouts.start("firmware", "3", { stages: [1], forMs: 80_000, atLeast: 1, ...options }));
const statusAt = async (pool: TestPool, node: number) => (await pool.nodes[node]!.rollouts.status("firmware"))!;
const heldBy = async (pool: TestPool, node: number) =>
  (await pool.nodes[node]!.files()).flatMap(({ state, version }) => (state === "complete" ? version : []));

test.each([
  ["its state file", [gateway()]],
  ["another member", [{ devices: true }, {}]],
])("a gateway that loses power together with a canary learns of the installation from %s", async (_, nodes) => {
  await using pool = await createTestPool({ disk: "memory", nodes });
  let installations = 0;
  await addDevices(pool, [..."111111"], () => {
    if (++installations === 2) pool.crash(0, { powerCut: true });
    return installations === 2;
  });
  await start(pool, 0, { stages: [0.001, 1], atLeast: 2 });
  await pool.until(() => installations === 2);
  await pool.restart(0);
  await pool.advance("50s");
  expect(await statusAt(pool, 0)).toMatchObject({
    devices: { healthy: 1, pending: 1 },
  });
  await pool.advance("110s");
  expect(await statusAt(pool, 0)).toMatchObject({ phase: "back", reason: "1 of 2 devices in stage 1 are unhealthy" });
});

test("each device rolls back to its own version, after the publisher has left and the gateway was replaced", async () => {
  await using pool = await createTestPool({ disk: "memory", nodes: [gateway(), {}] });
  for (const version of "0123") await publish(pool, 1, version);
  const versions = await addDevices(pool, [..."122"]);
  await start(pool, 1);
  await pool.until(() => versions.includes("3"));
  await pool.until(pool.nodes[1]!.leave());
  await pool.advance("130s");
  const successor = await pool.add(gateway());
  await pool.advance("25s");
  expect(await heldBy(pool, 2)).toEqual([..."123"]);
  await pool.until(pool.nodes[0]!.leave());
  expect(await statusAt(pool, 2)).toMatchObject({ phase: "complete", warnings: [] });
  await pool.until(successor.rollouts.back("firmware"));
  await pool.until(() => versions.join("") === "122", "2m");
});

test("a roll-out does not start without the image for its rollback, unless the devices keep their own", async () => {
  await using pool = await createTestPool({ disk: "memory", nodes: [gateway()] });
  await publish(pool, 0, "3");
  const versions = await addDevices(pool, ["1"]);
  await expect(start(pool, 0)).rejects.toThrow(
    /version 1 of the file firmware, which is required.*requireFiles: false/,
  );
  await start(pool, 0, { requireFiles: false });
  await pool.until(() => versions.includes("3"));
});

test("a device with an unpublished version waits during the roll-out, and gets the version of a complete one", async () => {
  await using pool = await createTestPool({ disk: "memory", nodes: [gateway()] });
  for (const version of "23") await publish(pool, 0, version);
  await addDevices(pool, ["2"]);
  await start(pool, 0);
  const early = await addDevices(pool, ["1"]);
  const warning = expect.stringContaining("version 1 of the file firmware, which is required for rollback");
  expect([early, (await statusAt(pool, 0)).warnings]).toEqual([["1"], [warning]]);
  await publish(pool, 0, "1");
  await pool.advance("130s");
  expect(await statusAt(pool, 0)).toMatchObject({ phase: "complete" });
  expect(await addDevices(pool, ["0"])).toEqual(["3"]);
});

test("no device installs while the image for its rollback is on its way to the gateway", async () => {
  await using pool = await createTestPool({ disk: "memory", nodes: [gateway({ downloadRate: 30_000 }), {}] });
  await publish(pool, 1, "1", 2_000_000);
  await publish(pool, 0, "3");
  const versions = await addDevices(pool, ["1"]);
  await start(pool, 1);
  await pool.until(() => versions.includes("3"), "3m");
  expect(await heldBy(pool, 0)).toContain("1");
});

test("a lost image for the rollback holds the devices, and the status names the image until it is published again", async () => {
  await using pool = await createTestPool({ disk: "memory", nodes: [gateway(), {}, {}] });
  await publish(pool, 1, "1");
  await publish(pool, 2, "3");
  const versions = await addDevices(pool, ["1"]);
  pool.crash(1);
  await start(pool, 2);
  await pool.advance("2m");
  const warning = expect.stringContaining("no live gateway holds the file firmware 1, which is required for rollback");
  expect(await statusAt(pool, 2)).toMatchObject({ phase: "running", warnings: [warning] });
  expect(versions).toEqual(["1"]);
  await publish(pool, 2, "1");
  // The gateway repeats a failed download after a minute, looks for images every 5 s, and the device wakes every 20 s.
  await pool.advance("90s");
  expect([(await statusAt(pool, 2)).warnings, versions]).toEqual([[], ["3"]]);
  await pool.advance("2m");
  pool.crash(0);
  await pool.advance("20s");
  expect((await statusAt(pool, 2)).warnings).toEqual([expect.stringContaining("firmware 3:"), warning]);
});

test("images stay within maxBytes, evict no other image, and give way to no other file", async () => {
  await using pool = await createTestPool({ disk: "memory", nodes: [gateway({ maxBytes: 3500 }), {}] });
  for (const version of "0123") await publish(pool, 1, version);
  await publish(pool, 1, "9", 1000, "maps");
  await addDevices(pool, [..."0122"]);
  await pool.until(pool.nodes[0]!.fetchFile("maps"));
  await start(pool, 1);
  for (let look = 0; look < 3; look++) {
    await pool.advance("15s");
    expect(await heldBy(pool, 0)).toEqual([..."023"]);
  }
  await expect(pool.until(pool.nodes[0]!.fetchFile("maps"))).rejects.toMatchObject({ code: "FILE_STORAGE" });
  expect((await statusAt(pool, 1)).warnings).toEqual([expect.stringContaining("holds the file firmware 1,")]);
});

test("devices without a period pass their stage with a healthy check-in after the whole gate", async () => {
  await using pool = await createTestPool({ nodes: [{ devices: true }] });
  const device = await pool.addDevice({
    periodMs: 0,
    power: "battery",
    rollouts: { firmware: { version: "1", apply() {} } },
  });
  await pool.until(device.wake());
  await start(pool, 0, { forMs: 1000 });
  await pool.advance("10s");
  await pool.until(device.wake());
  await pool.advance("1m");
  expect(await statusAt(pool, 0)).toMatchObject({ phase: "running", findings: { count: 1 } });
  await pool.until(device.wake());
  await pool.advance("5s");
  expect(await statusAt(pool, 0)).toMatchObject({ phase: "complete" });
});

test("a stage waits for a canary without a period that sleeps through a gateway's restart", async () => {
  await using pool = await createTestPool({ nodes: [{}, { devices: true }, {}] });
  const outdated = new Set<Device>();
  for (let i = 0; i < 3; i++) {
    const rollouts = { firmware: { version: "1", apply: (): void => void outdated.delete(device) } };
    const device: Device = await pool.addDevice({ periodMs: 0, awakeMs: 5000, power: "battery", rollouts });
    outdated.add(device);
  }
  await pool.addDevice({ periodMs: 10_000, awakeMs: 3000, power: "battery" });
  const devices = [...outdated];
  const wakeOutdated = async () => {
    for (const device of outdated) await pool.until(device.wake());
    await pool.advance("15s");
  };
  await wakeOutdated();
  await start(pool, 0, { stages: [0.3, 1], forMs: 60_000 });
  await pool.advance("15s");
  await wakeOutdated();
  expect(outdated.size).toBe(2);
  pool.crash(1);
  await pool.restart(1);
  for (let round = 0; round < 8; round++) await wakeOutdated();
  expect(outdated.size).toBe(2);
  for (let round = 0; round < 12; round++) {
    for (const device of devices) await pool.until(device.wake());
    await pool.advance("15s");
  }
  expect(await statusAt(pool, 0)).toMatchObject({ phase: "complete" });
});
