/** Devices and gateways with real sockets on loopback, and real folders. */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test, vi } from "vitest";
import { closedAddress } from "../../../../../tests/loopback.ts";
import { until } from "../../../../node/src/testing/fake-machine.ts";
import { variants } from "../../../../node/src/testing/variants.ts";
import type { PoolFile } from "../../files/node/file-api.ts";
import { createDevice } from "../../rollouts/node/devices/create-device.ts";
import { deviceStand } from "../../rollouts/node/testing/device-stand.ts";
import { DeviceLink } from "../protocol/device-link.ts";

const { addressOf, device, fileOf, folderOf, gateway, hasContent, keys } = deviceStand();

test.each(variants)("a device fetches a file from a gateway $where", async ({ create, isolate, missing }) => {
  if (missing) return;
  const { path, content } = fileOf(3.5);
  const a = await gateway("a", { isolate }, create);
  await a.publishFile(path, { name: "firmware", version: "1" });
  const d = await device("d", [addressOf(a)], { power: "battery" });
  const file = await d.fetchFile("firmware");
  expect(file).toMatchObject({ name: "firmware", version: "1", state: "complete", publisher: "a" });
  expect(hasContent(file, content)).toBe(true);
  expect(a.alive()).toEqual([]);
});

test("a device on battery sleeps when it has nothing to do, and learns of a new version when it wakes up", async () => {
  const a = await gateway("a");
  await a.publishFile(fileOf(1).path, { name: "firmware", version: "1" });
  const d = await device("d", [addressOf(a)], { power: "battery", periodMs: 3_600_000 });
  await d.fetchFile("firmware");
  await until(() => !d.isAwake);
  await a.publishFile(fileOf(2).path, { name: "firmware", version: "2" });
  let latest: PoolFile;
  do {
    const woken = d.wake();
    latest = await d.fetchFile("firmware");
    await woken;
  } while (latest.version !== "2");
  expect((await d.files()).map(({ version, state }) => `${version} ${state}`)).toEqual(["1 complete", "2 complete"]);
  const refused = expect(d.fetchFile("unknown")).rejects.toMatchObject({ code: "UNKNOWN_FILE" });
  await d.wake();
  await refused;
});

test("a file that takes several periods survives restarts and the absence of all gateways", async () => {
  const { path, content } = fileOf(6);
  const slow = { files: { folder: folderOf("a"), uploadRate: 2 * 1024 * 1024 } };
  const a = await gateway("a", slow);
  await a.publishFile(path, { name: "firmware", version: "1" });
  const options = { awakeMs: 200, periodMs: 300, power: "battery" } as const;
  let d = await device("d", [addressOf(a)], options);
  const begun = new Promise<PoolFile>((resolve) => d.once("file-progress", resolve));
  d.fetchFile("firmware", { version: "1" }).catch(() => {});
  expect((await begun).state).toBe("fetching");
  await d.close();
  const bind = addressOf(a);
  await a.close();
  d = await device("d", [bind], options);
  const fetched = d.fetchFile("firmware", { version: "1" });
  const { wakeUps } = d.stats();
  await until(() => d.stats().wakeUps > wakeUps + 1);
  await gateway("a", { ...slow, bind });
  expect(hasContent(await fetched, content)).toBe(true);
});

test("a device repairs its damaged copy, also from a gateway whose copy is damaged", async () => {
  const { path, content } = fileOf(2);
  const a = await gateway("a");
  await a.publishFile(path, { name: "firmware", version: "1" });
  const d = await device("d", [addressOf(a)]);
  const copy = await d.fetchFile("firmware", { pin: true });
  const damage = (file: PoolFile) => writeFileSync(file.path!, "ZZZZ", { flag: "r+" });
  damage(copy);
  expect(hasContent(await d.fetchFile("firmware"), content)).toBe(true);
  for (const file of [copy, ...(await a.files())]) damage(file);
  const fetching = d.fetchFile("firmware");
  await expect.poll(async () => (await a.files())[0]!.state).toBe("fetching");
  await a.publishFile(path, { name: "firmware", version: "1" });
  expect(hasContent(await fetching, content)).toBe(true);
});

test("a device takes an earlier version that is published again as the latest", async () => {
  const a = await gateway("a");
  const d = await device("d", [addressOf(a)], { periodMs: 200, awakeMs: 100 });
  const paths = { good: fileOf(0.5).path, mistake: fileOf(1).path };
  for (const version of ["good", "mistake", "good"] as const) {
    await a.publishFile(paths[version], { name: "firmware", version });
    await expect.poll(async () => (await d.fetchFile("firmware")).version).toBe(version);
  }
});

test("a device without space says so", async () => {
  const a = await gateway("a");
  await a.publishFile(fileOf(2).path, { name: "firmware", version: "1" });
  const files = { folder: folderOf("d"), maxBytes: 1000 };
  const d = await device("d", [addressOf(a)], { files });
  await expect(d.fetchFile("firmware")).rejects.toMatchObject({ code: "FILE_STORAGE" });
});

test("a device keeps its name, and begins anew with a damaged file", async () => {
  const a = await gateway("a");
  const files = { folder: folderOf("unnamed") };
  const start = async () => {
    const made = await createDevice({ seeds: [addressOf(a)], keys, files, periodMs: 0, power: "battery" });
    await made.wake();
    await made.close();
    return { name: made.name, contact: made.stats().lastContact };
  };
  const { name } = await start();
  expect((await start()).name).toBe(name);
  const path = join(files.folder, "device.json");
  const saved = JSON.parse(readFileSync(path, "utf8"));
  const peers = [{}, null, { endpoint: { address: "x", port: 1 } }, { endpoint: saved.peers[0].endpoint, schedule: 1 }];
  for (const damaged of [
    "",
    "null",
    "{",
    "[]",
    JSON.stringify({ ...saved, peers }),
    JSON.stringify({ name, port: -1 }),
  ]) {
    writeFileSync(path, damaged);
    expect((await start()).contact, damaged).toBeDefined();
  }
});

test("a device that is unplugged sleeps as soon as it has nothing to do", async () => {
  const a = await gateway("a");
  const d = await device("d", [addressOf(a)], { awakeMs: 600_000, periodMs: 3_600_000 });
  await until(() => d.stats().lastContact !== undefined);
  expect(d.isAwake).toBe(true);
  d.setPower("battery");
  await until(() => !d.isAwake);
});

test("a gateway without space for a file says so once, not to each device that asks", async () => {
  const lines: string[] = [];
  const log = (_fields: object, line: string) => void lines.push(line);
  const logger = { trace() {}, debug() {}, info() {}, warn: log, error: log };
  const a = await gateway("a", { logger, files: { folder: folderOf("small"), maxBytes: 1000 } });
  const b = await gateway("b", { devices: false, seeds: [addressOf(a)] });
  await b.publishFile(fileOf(1).path, { name: "firmware", version: "1" });
  const devices = await Promise.all(["d", "e", "f"].map((name) => device(name, [addressOf(a)])));
  for (const one of devices) one.fetchFile("firmware").catch(() => {});
  const reports = () => lines.filter((line) => line.includes("does not have room")).length;
  await until(() => reports() > 0);
  const before = devices.map((one) => one.stats().requestsSent);
  await until(() => devices.every((one, index) => one.stats().requestsSent > before[index]! + 3));
  expect(reports()).toBe(1);
});

test("a device that never sleeps goes on after an internal error", async () => {
  const a = await gateway("a");
  const failing = vi.spyOn(DeviceLink.prototype, "handleStreamReply").mockImplementationOnce(() => {
    throw new Error("a bug");
  });
  const lasting = await device("lasting", [addressOf(a)], { awakeMs: 1000, periodMs: 1000 });
  await until(() => lasting.stats().lastContact !== undefined, "a contact");
  expect(failing.mock.results[0]).toMatchObject({ type: "throw" });
  failing.mockRestore();
});

test("a close ends a call at each of its steps", async () => {
  const address = await closedAddress();
  for (let steps = 0; steps < 30; steps++) {
    const one = await device("closing", [address], { power: "battery" });
    const file = one.fetchFile("firmware");
    file.catch(() => {});
    for (let step = 0; step < steps; step++) await Promise.resolve();
    await one.close();
    await expect(file).rejects.toMatchObject({ code: "CLOSED" });
  }
});
