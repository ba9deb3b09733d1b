/** When devices wake up, greet and sleep, in virtual time. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import type { Device } from "../index.ts";
import type { TestPool } from "./api.ts";
import { createTestPool } from "./test-pool.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-sleeping-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** Notes when a device is awake: seconds since the call. */
function follow(pool: TestPool, device: Device): { readonly times: number[][]; readonly awake: () => number[] } {
  const startedAt = pool.now();
  const times: number[][] = [];
  const now = () => (pool.now() - startedAt) / 1000;
  device.on("awake", () => times.push([now()]));
  device.on("asleep", () => times.at(-1)?.push(now()));
  return { times, awake: () => times.map(([from = 0, to = Number.NaN]) => to - from) };
}

test("a device on mains power is awake for its time, one on battery only for its greeting", async () => {
  const pool = await createTestPool({ nodes: [{ devices: true }, {}] });
  const options = { awakeMs: 20_000, periodMs: 60_000 };
  const mains = await pool.addDevice(options);
  const battery = await pool.addDevice({ ...options, power: "battery" });
  expect([mains.name, battery.name, mains.power, battery.power]).toEqual(["device-0", "device-1", "mains", "battery"]);
  await pool.advance("1m");
  const [onMains, onBattery] = [follow(pool, mains), follow(pool, battery)];
  await pool.advance("3m");
  expect(onMains.awake().slice(0, 2).map(Math.round)).toEqual([20, 20]);
  for (const seconds of onBattery.awake().slice(0, 2)) {
    expect(seconds).toBeGreaterThanOrEqual(0.2);
    expect(seconds).toBeLessThan(1);
  }
  for (const { times } of [onMains, onBattery]) {
    const starts = times.map(([from]) => from!);
    expect(starts).toHaveLength(3);
    for (const [i, start] of starts.slice(1).entries()) expect(start - starts[i]!).toBeCloseTo(60, 0);
  }
  expect(mains.stats()).toMatchObject({ wakeUps: expect.any(Number), gateways: 1, drops: {} });
  expect((await pool.until(pool.nodes[1]!.devices())).devices).toBe(2);
  await pool.close();
});

test("a device whose program decides wakes up when it is asked", async () => {
  const pool = await createTestPool({ nodes: [{ devices: true }] });
  const device = await pool.addDevice({ periodMs: 0, awakeMs: 10_000, power: "battery" });
  await pool.advance("5m");
  expect([device.stats().wakeUps, device.isAwake]).toEqual([0, false]);
  const began = pool.now();
  await pool.until(Promise.all([device.wake(), device.wake()]));
  expect([device.stats().wakeUps, device.isAwake]).toEqual([1, false]);
  expect(pool.now() - began).toBeLessThan(1000);
  device.setPower("mains");
  const woken = device.wake();
  await pool.advance("9s");
  expect(device.isAwake).toBe(true);
  device.setPower("battery");
  await pool.until(woken, "500ms");
  const abort = new AbortController();
  device.setPower("mains");
  const aborted = device.wake({ signal: abort.signal });
  abort.abort();
  await expect(aborted).rejects.toMatchObject({ code: "ABORTED", message: "waking up was aborted" });
  await device.close();
  await expect(device.wake()).rejects.toMatchObject({ code: "CLOSED" });
  await expect(device.files()).rejects.toMatchObject({ code: "CLOSED" });
  await pool.close();
});

test("without a gateway a device tries again while it is awake", async () => {
  const pool = await createTestPool({ nodes: [{ devices: true }] });
  const warnings: string[] = [];
  const warn = (_: object, text: string) => void warnings.push(text);
  const logger = { trace() {}, debug() {}, info() {}, warn, error: warn };
  const device = await pool.addDevice({ awakeMs: 60_000, periodMs: 600_000, logger });
  pool.partition([0]);
  await pool.until(() => device.isAwake, "11m");
  await pool.advance("50s");
  expect(device.stats().lastContact).toBeUndefined();
  // An attempt fails after 5 s, and the next one follows after 7 to 13 s.
  expect(warnings.length).toBeGreaterThanOrEqual(1 + Math.floor(45 / 18));
  expect(warnings.length).toBeLessThanOrEqual(1 + Math.floor(45 / 12));
  expect(new Set(warnings)).toEqual(
    new Set([expect.stringMatching(/^no gateway responded; tried .*:7946 \(a gateway is an agent/)]),
  );
  await pool.close();
});

test("a device that never sleeps greets once in each period", async () => {
  const pool = await createTestPool({ nodes: [{ devices: true }] });
  const device = await pool.addDevice({ awakeMs: 30_000, periodMs: 30_000 });
  await pool.advance("10s");
  const { requestsSent } = device.stats();
  await pool.advance("2m");
  expect([device.stats().requestsSent - requestsSent, device.stats().wakeUps]).toEqual([4, 1]);
  await pool.until(device.wake());
  expect([device.stats().requestsSent - requestsSent, device.stats().wakeUps]).toEqual([5, 1]);
  await pool.close();
});
