/** Key rotations in a pool with devices, in virtual time. */
import { expect, onTestFinished, test } from "vitest";
import { recordingLogger } from "../../../node/src/testing/recording-logger.ts";
import type { Device } from "../index.ts";
import { createTestPool } from "./test-pool.ts";

const keyOf = (byte: number) => Buffer.alloc(32, byte).toString("base64");
const [old, fresh] = [keyOf(1), keyOf(2)];
const force = { force: true };
const refusal = (text: string) => ({ code: "KEY_IN_USE", message: expect.stringContaining(text) });
const schedule = { periodMs: 20_000, awakeMs: 5000, power: "battery" } as const;

/** Two gateways, the operator's member, and a device for each list of keys. */
async function site(...keysOfDevices: string[][]) {
  const { logger, lines } = recordingLogger();
  const gateway = { devices: true, keys: [old] };
  const pool = await createTestPool({ disk: "memory", nodes: [gateway, gateway, { keys: [old], logger }] });
  onTestFinished(() => pool.close());
  const devices: Device[] = [];
  for (const keys of keysOfDevices) devices.push(await pool.addDevice({ ...schedule, keys }));
  await pool.advance("1m");
  const { keys } = pool.nodes[2]!;
  return {
    pool,
    count: async () => (await pool.until(keys.list())).devices,
    inContact: () => devices.map((device) => pool.now() - Number(device.stats().lastContact) < 30_000),
    warnings: () => lines.map(({ message }) => message).filter((message) => message.includes("locked out")),
    async step(operation: "install" | "use" | "remove", key: string, options = {}) {
      const result = await pool.until(keys[operation](key, options));
      await pool.advance("1m");
      return result;
    },
  };
}

test("a device checks in while any of its keys is installed, and only a forced removal locks it out", async () => {
  const { count, inContact, step, warnings } = await site([old], [old, fresh], [fresh, old], [fresh]);
  expect(inContact()).toEqual([true, true, true, false]);
  expect(await count()).toEqual({ keys: { [old]: 3 }, incomplete: [] });
  expect((await step("remove", old, force)).ok).toBe(false);
  for (const operation of ["install", "use"] as const) {
    expect(await step(operation, fresh)).not.toHaveProperty("devices");
    expect(inContact()).toEqual([true, true, true, true]);
    expect(await count()).toEqual({ keys: { [old]: 2, [fresh]: 2 }, incomplete: [] });
  }
  await expect(step("remove", old)).rejects.toMatchObject(refusal("2 devices last checked in with this key"));
  expect(await count()).toEqual({ keys: { [old]: 2, [fresh]: 2 }, incomplete: [] });
  expect(await step("remove", old, force)).toMatchObject({ ok: true, devices: { keys: { [old]: 2 } } });
  expect(warnings()).toEqual([expect.stringContaining("2 devices last used the removed key.")]);
  expect(inContact()).toEqual([false, true, true, true]);
  expect((await count())?.keys).toEqual({ [fresh]: 3 });
  await step("install", old);
  expect(inContact()).toEqual([true, true, true, true]);
});

test("a rotation in the documented order is quiet", async () => {
  const { inContact, step, warnings } = await site([fresh, old]);
  await step("install", fresh);
  await step("use", fresh);
  expect((await step("remove", old)).devices).toEqual({ keys: {}, incomplete: [] });
  expect([inContact(), warnings()]).toEqual([[true], []]);
});

test("while gateways crash, restart and join, the count is exact or says that it is incomplete", async () => {
  const { pool, count } = await site(...Array.from({ length: 12 }, () => [old]));
  const exact = { keys: { [old]: 12 }, incomplete: [] };
  for (const change of [() => pool.crash(0), () => pool.restart(0), () => pool.add({ devices: true, keys: [old] })]) {
    await change();
    const reasons: string[] = [];
    for (let i = 0; i < 20; i++) {
      const counted = (await count())!;
      if (counted.incomplete.length === 0) expect(counted).toEqual(exact);
      reasons.push(...counted.incomplete);
      await pool.advance("3s");
    }
    expect(reasons).toContainEqual(expect.stringContaining("to discover its devices"));
    expect(await count()).toEqual(exact);
  }
});

test("a removal is refused while all gateways are down", async () => {
  const { pool, step, warnings } = await site([old]);
  pool.crash(0);
  pool.crash(1);
  await step("install", fresh);
  await step("use", fresh);
  await expect(step("remove", old)).rejects.toMatchObject(refusal("no gateway is alive"));
  expect((await step("remove", old, force)).ok).toBe(true);
  expect(warnings()).toEqual([expect.stringContaining("incomplete: no gateway is alive")]);
});

test.each([
  ["server", [fresh, old], [old]],
  ["requester", [old], [fresh, old]],
])("devices share a file if only the %s has the new key", async (_, serverKeys, keys) => {
  const { pool, step } = await site();
  await step("install", fresh);
  pool.disk(0).write("/image", "content");
  await pool.until(pool.nodes[0]!.publishFile("/image"));
  const server = await pool.addDevice({ keys: serverKeys, periodMs: 20_000, awakeMs: 20_000 });
  await pool.until(server.fetchFile("image"));
  // The requester stays awake until both gateways have timed out.
  const requester = await pool.addDevice({ ...schedule, keys, periodMs: 30_000, awakeMs: 25_000 });
  await pool.advance("1m");
  pool.partition([0, 1, 2]);
  expect((await pool.until(requester.fetchFile("image"), "5m")).state).toBe("complete");
});

test("a device with a short period is awaited right after the restart of all gateways", async () => {
  const { pool, step } = await site([fresh, old]);
  await pool.addDevice({ ...schedule, keys: [old], periodMs: 20_000 });
  await pool.advance("1s");
  for (const gateway of [0, 1]) pool.crash(gateway);
  for (const gateway of [0, 1]) await pool.restart(gateway);
  await expect(step("remove", old)).rejects.toMatchObject(refusal("to discover its devices"));
});

test.each([1, 7])("a device that wakes every %i days is awaited after its gateway's restart", async (days) => {
  const { pool, step } = await site([fresh, old]);
  await pool.addDevice({ ...schedule, keys: [old], periodMs: days * 86_400_000 });
  await step("install", fresh);
  for (const gateway of [0, 1]) pool.crash(gateway);
  for (const gateway of [0, 1]) await pool.restart(gateway);
  await pool.advance("1m");
  await step("install", fresh);
  await step("use", fresh);
  await expect(step("remove", old)).rejects.toMatchObject(refusal("to discover its devices"));
});
