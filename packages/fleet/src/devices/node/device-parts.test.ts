/** Tests the options, the schedule and the saved file of a device. */

import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { realDisk } from "@hearsay/node/disk/disk";
import { afterAll, expect, test } from "vitest";
import { errorText, plainText } from "../../../../node/src/testing/plain-text.ts";
import { rolloutDuty } from "../../rollouts/node/devices/device-rollouts.ts";
import { maxScheduleMs } from "../protocol/schedule.ts";
import { readDevice, saveDevice } from "./device-file.ts";
import { checkPower, deviceSettings } from "./device-options.ts";
import { homeGateway } from "./home-gateway.ts";
import { SleepSchedule } from "./sleep-schedule.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-device-parts-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const seeds = ["10.0.0.1"];
const apply = () => {};

test("options", () => {
  const describe = (options: object) => {
    try {
      const { rollouts = {}, ...others } = options as { rollouts?: object };
      const { isNamed, name, bindPort, files, awakeMs, periodMs, power } = deviceSettings({ seeds, ...others });
      rolloutDuty(rollouts, undefined, false);
      const { maxRequests, maxUploads } = files;
      const who = isNamed ? name : "unnamed";
      return plainText([who, bindPort, maxRequests, maxUploads, awakeMs, periodMs, power, Object.keys(rollouts)]);
    } catch (error) {
      return errorText(error);
    }
  };
  const weekMs = 7 * 86_400_000;
  const given: readonly object[] = [
    {},
    { name: "d", bind: "10.0.0.2:80", power: "battery", awakeMs: 100, periodMs: 0 },
    { awakeMs: weekMs, periodMs: weekMs, files: { maxRequests: 5, maxUploads: 0 } },
    { seeds: [] },
    { awakeMs: 99 },
    { awakeMs: weekMs + 1 },
    { awakeMs: 100.5 },
    { periodMs: -1 },
    { periodMs: weekMs + 1 },
    { power: "solar" },
    { tags: {} },
    { files: { folders: "x" } },
    { rollouts: null },
    { rollouts: { "a b": { version: "1", apply } } },
    { rollouts: { app: { version: "1", apply, isHealthy: apply } } },
    { rollouts: { app: { version: "", apply } } },
    { rollouts: { app: { version: 1, apply } } },
    { rollouts: { app: { version: "1" } } },
    { rollouts: { app: { version: "1", apply, isHealthy: 1 } } },
    { rollouts: { app: { version: "1", apply, healthy: apply } } },
  ];
  expect(
    `${given.map((options) => `${plainText(options)}\n  ${describe(options)}`).join("\n")}\n`,
  ).toMatchInlineSnapshot(`
    "{}
      ["unnamed",0,2,"undefined",60000,600000,"mains",[]]
    {"name":"d","bind":"10.0.0.2:80","power":"battery","awakeMs":100,"periodMs":0}
      ["d",80,2,"undefined",100,0,"battery",[]]
    {"awakeMs":604800000,"periodMs":604800000,"files":{"maxRequests":5,"maxUploads":0}}
      ["unnamed",0,5,0,604800000,604800000,"mains",[]]
    {"seeds":[]}
      BAD_OPTION seeds | seeds must contain at least one gateway address, received []
    {"awakeMs":99}
      BAD_OPTION awakeMs | awakeMs must be an integer from 100 to 604800000, received 99
    {"awakeMs":604800001}
      BAD_OPTION awakeMs | awakeMs must be an integer from 100 to 604800000, received 604800001
    {"awakeMs":100.5}
      BAD_OPTION awakeMs | awakeMs must be an integer from 100 to 604800000, received 100.5
    {"periodMs":-1}
      BAD_OPTION periodMs | periodMs must be an integer from 0 to 604800000, received -1
    {"periodMs":604800001}
      BAD_OPTION periodMs | periodMs must be an integer from 0 to 604800000, received 604800001
    {"power":"solar"}
      BAD_OPTION power | power must be mains or battery, received "solar"
    {"tags":{}}
      BAD_OPTION tags | unknown option tags
    {"files":{"folders":"x"}}
      BAD_OPTION files.folders | unknown option files.folders; did you mean files.folder?
    {"rollouts":null}
      BAD_OPTION rollouts | rollouts must be an object, received null
    {"rollouts":{"a b":{"version":"1","apply":"function"}}}
      BAD_OPTION rollouts | rollouts keys must be 1 to 64 characters long (letters, digits, ".", "_" and "-" only), received "a b"
    {"rollouts":{"app":{"version":"1","apply":"function","isHealthy":"function"}}}
      ["unnamed",0,2,"undefined",60000,600000,"mains",["app"]]
    {"rollouts":{"app":{"version":"","apply":"function"}}}
      BAD_OPTION rollouts.app.version | rollouts.app.version must be a string of 1 to 80 bytes, received ""
    {"rollouts":{"app":{"version":1,"apply":"function"}}}
      BAD_OPTION rollouts.app.version | rollouts.app.version must be a string of 1 to 80 bytes, received 1
    {"rollouts":{"app":{"version":"1"}}}
      BAD_OPTION rollouts.app.apply | rollouts.app.apply must be a function, received undefined
    {"rollouts":{"app":{"version":"1","apply":"function","isHealthy":1}}}
      BAD_OPTION rollouts.app.isHealthy | rollouts.app.isHealthy must be a function, received 1
    {"rollouts":{"app":{"version":"1","apply":"function","healthy":"function"}}}
      BAD_OPTION rollouts.app.healthy | unknown option rollouts.app.healthy; did you mean rollouts.app.isHealthy?
    "
  `);
  expect([checkPower("mains"), checkPower("battery")]).toEqual(["mains", "battery"]);
});

test("a device wakes up once in each period, at a time that follows from its name", () => {
  const schedule = (name: string, options: object = {}) =>
    new SleepSchedule(name, deviceSettings({ seeds, periodMs: 10_000, awakeMs: 1000, ...options }));
  const device = schedule("d");
  const wait = device.untilWakeMs(1_000_000);
  expect(wait).toBeGreaterThan(0);
  expect(wait).toBeLessThanOrEqual(10_000);
  expect(device.untilWakeMs(1_000_000 + wait)).toBe(10_000);
  expect(device.untilWakeMs(1_000_000 + wait - 1)).toBe(1);
  expect(device.untilWakeMs(1_000_000 + wait + 3)).toBe(9997);
  // The clock of a device can be set to a time before 1970.
  expect(device.untilWakeMs(wait - 2_000_000)).toBe(10_000);
  const times = Array.from({ length: 400 }, (_, i) => schedule(`device-${i}`).untilWakeMs(0));
  for (const from of [0, 2500, 5000, 7500]) {
    const share = times.filter((ms) => ms > from && ms <= from + 2500).length;
    expect(share).toBeGreaterThan(60);
  }
});

test("a device on mains power that is awake for its whole period never sleeps", () => {
  const schedule = (options: object) => new SleepSchedule("d", deviceSettings({ seeds, ...options }));
  expect([
    schedule({ awakeMs: 5000, periodMs: 5000 }).neverSleeps,
    schedule({ awakeMs: 4999, periodMs: 5000 }).neverSleeps,
    schedule({ awakeMs: 5000, periodMs: 5000, power: "battery" }).neverSleeps,
    schedule({ awakeMs: 5000, periodMs: 0 }).neverSleeps,
  ]).toEqual([true, false, false, false]);
  expect(schedule({ awakeMs: 100, periodMs: 0 }).announced).toEqual({
    wokeAt: 0,
    awakeMs: 100,
    periodMs: maxScheduleMs,
  });
  expect(schedule({ awakeMs: 100, periodMs: 200 }).announced.periodMs).toBe(200);
});

test("the file has the times of the wall clock, and leaves out damaged peers", async () => {
  const own = join(folder, "d");
  mkdirSync(own);
  const gateway = { endpoint: { address: "10.0.0.1", port: 7946 }, schedule: undefined };
  const hardware = { serial: "1", cards: [] };
  const device = { endpoint: { address: "::1", port: 1 }, schedule: { wokeAt: 500.4, awakeMs: 10, periodMs: 100 } };
  await saveDevice(own, 1_000_000, { name: "d", port: 5, hardware, peers: [gateway, device] }, realDisk);
  const path = join(own, "device.json");
  const saved = JSON.parse(readFileSync(path, "utf8"));
  expect(saved.peers[1].schedule.wokeAt).toBe(1_000_500);
  // After a restart the monotonic clock begins anew.
  const found = await readDevice(own, 1_000_400, realDisk);
  expect(found).toEqual({
    name: "d",
    port: 5,
    hardware,
    peers: [gateway, { ...device, schedule: { ...device.schedule, wokeAt: 100 } }],
  });

  const good = { endpoint: { address: "10.0.0.9", port: 0 } };
  const damaged = [
    null,
    {},
    { endpoint: { address: "host", port: 1 } },
    { endpoint: { address: "10.0.0.1", port: 65_536 } },
    { endpoint: { address: "10.0.0.1", port: 1.5 } },
    { ...good, schedule: { wokeAt: "1", awakeMs: 1, periodMs: 1 } },
    { ...good, schedule: { wokeAt: 1, awakeMs: 0, periodMs: 1 } },
    { ...good, schedule: { wokeAt: 1, awakeMs: 1, periodMs: 0 } },
  ];
  writeFileSync(path, JSON.stringify({ ...saved, peers: [...damaged, good] }));
  expect((await readDevice(own, 0, realDisk))?.peers).toEqual([{ ...good, schedule: undefined }]);
  for (const change of [{ name: "" }, { name: 5 }, { port: -1 }, { port: 65_536 }, { port: "5" }, { peers: {} }]) {
    writeFileSync(path, JSON.stringify({ ...saved, ...change }));
    expect(await readDevice(own, 0, realDisk)).toBeUndefined();
  }
  expect(await readDevice(join(folder, "missing"), 0, realDisk)).toBeUndefined();
  writeFileSync(path, JSON.stringify({ ...saved, port: 65_535 }));
  expect((await readDevice(own, 0, realDisk))?.port).toBe(65_535);
});

test("only the devices of a gateway that is gone get another home", () => {
  const devices = Array.from({ length: 100 }, (_, i) => `device-${i}`);
  const gateways = ["a", "b", "c"];
  for (const device of devices) {
    const home = homeGateway(device, gateways);
    expect(homeGateway(device, gateways.toReversed())).toBe(home);
    if (home !== "b") expect(homeGateway(device, ["a", "c"])).toBe(home);
  }
  expect(new Set(devices.map((device) => homeGateway(device, gateways))).size).toBe(3);
});
