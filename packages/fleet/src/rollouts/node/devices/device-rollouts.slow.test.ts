/** Roll-outs of sleeping devices, with several gateways, in virtual time. */

import { realDisk } from "@hearsay/node/disk/disk";
import { expect, test } from "vitest";
import { FakeTime } from "../../../../../node/src/testing/fake-time.ts";
import { decodeDeviceReport, encodeDeviceOrder } from "../../protocol/device-messages.ts";
import type { RolloutStartOptions } from "../model/rollout-api.ts";
import { changeRollout } from "../operator.ts";
import { statusOf } from "../progress/status.ts";
import { type FakeDevice, FakeFleet } from "../testing/fake-fleet.ts";
import { operatorOf, plainDevice } from "../testing/fake-records.ts";
import { startWithAnyGate } from "../testing/fleet-rollout.ts";
import { DeviceRollouts } from "./device-rollouts.ts";
import { stateFiles } from "./state-files.ts";

const periodMs = 30_000;

/** A fleet with three gateways. Version 2 is good, 3 is unhealthy, and 4 breaks the device. */
async function startFleet(devices: number): Promise<FakeFleet> {
  const fleet = new FakeFleet(periodMs, (device: FakeDevice) => ({
    apply(version) {
      device.applied.push(version);
      // The image calls itself otherwise than its publisher.
      device.installed = version === "5" ? "5.0" : version;
      device.isBroken = version === "4";
      return device.isBroken ? new Promise(() => {}) : undefined;
    },
    isHealthy: () => device.installed !== "3",
  }));
  for (const name of ["a", "b", "c"]) fleet.startGateway(name);
  await fleet.addDevices(devices);
  await fleet.run(2 * periodMs);
  return fleet;
}

const begin = (fleet: FakeFleet, version: string, options: RolloutStartOptions = {}) =>
  startWithAnyGate(fleet.records("a"), version, { stages: [0.1, 0.5, 1], forMs: periodMs, atLeast: 2, ...options });
/** The places alone make up the first stage. */
const twoPlaces = { stages: [0.001, 1] };
const having = (fleet: FakeFleet, version: string) =>
  fleet.devices.filter(({ installed }) => installed === version).length;
const status = (fleet: FakeFleet) => statusOf(fleet.records("b"), "app")!;

test("a good version reaches all devices, stage by stage", async () => {
  const fleet = await startFleet(20);
  await begin(fleet, "2");
  const seen = new Set<number>();
  await fleet.until(() => {
    seen.add(having(fleet, "2"));
    return status(fleet).phase === "complete";
  });
  expect(having(fleet, "2")).toBe(20);
  expect(fleet.devices.every(({ applied }) => applied.join() === "2")).toBe(true);
  // The canaries are exactly two.
  expect([...seen].slice(0, 3)).toEqual([0, 1, 2]);
});

test("an unhealthy version is stopped at the canaries, which go back", async () => {
  const fleet = await startFleet(20);
  await begin(fleet, "3", { ...twoPlaces, forMs: 2 * periodMs });
  await fleet.until(() => status(fleet).phase === "back");
  await fleet.run(2 * periodMs);
  expect(having(fleet, "1")).toBe(20);
  expect(fleet.devices.flatMap(({ applied }) => applied.join() || [])).toEqual(["3,1", "3,1"]);
  expect(status(fleet).reason).toBe("2 of 2 devices in stage 1 are unhealthy");
});

test("a version that breaks devices is rolled back, although they only fall silent", async () => {
  const fleet = await startFleet(20);
  await begin(fleet, "4", twoPlaces);
  await fleet.until(() => status(fleet).phase === "back");
  expect(having(fleet, "4")).toBe(2);
  expect(status(fleet)).toMatchObject({ reason: "2 of 2 devices in stage 1 are unhealthy", devices: { away: 2 } });
});

test("a version that breaks devices reaches no others when the gateways restart and forget the broken ones", async () => {
  const fleet = await startFleet(20);
  await begin(fleet, "4", twoPlaces);
  await fleet.until(() => having(fleet, "4") === 2);
  for (const name of ["a", "b", "c"]) {
    fleet.crashGateway(name);
    fleet.startGateway(name);
  }
  await fleet.until(() => status(fleet).phase === "back");
  expect(having(fleet, "4")).toBe(2);
  expect(status(fleet).reason).toBe("2 of 2 devices in stage 1 are unhealthy");
});

test("a gateway that fails delays a roll-out, and no device is counted twice", async () => {
  const fleet = await startFleet(40);
  await begin(fleet, "2");
  await fleet.until(() => status(fleet).stage === 2);
  fleet.crashGateway("c");
  const counted = () => status(fleet).devices!.versions.reduce((sum, { devices }) => sum + devices, 0);
  expect(counted()).toBeLessThan(40);
  await fleet.run(periodMs + 5000);
  expect(counted()).toBe(40);
  fleet.startGateway("c");
  // The others notice it with their next look.
  await fleet.run(5000);
  const most = { devices: 0 };
  await fleet.until(() => {
    most.devices = Math.max(most.devices, counted());
    return status(fleet).phase === "complete";
  });
  expect([most.devices, counted(), having(fleet, "2")]).toEqual([40, 40, 40]);
});

test("a restart of all gateways between two canaries keeps the stage", async () => {
  const fleet = await startFleet(20);
  await begin(fleet, "2", { forMs: 5000 });
  await fleet.until(() => having(fleet, "2") === 1);
  for (const name of ["a", "b", "c"]) {
    fleet.crashGateway(name);
    fleet.startGateway(name);
  }
  await fleet.until(() => having(fleet, "2") === 2);
  expect(status(fleet).stage).toBe(1);
  await fleet.until(() => status(fleet).phase === "complete");
});

test("a device that does not return is no obstacle, unless it had the new version only just", async () => {
  const fleet = await startFleet(20);
  // Neither canary nor broken: its battery is empty.
  const empty = fleet.devices.slice(0, 2);
  for (const device of empty) device.isBroken = true;
  await begin(fleet, "2", { stages: [0.5, 1] });
  await fleet.until(() => status(fleet).phase === "complete");
  expect(having(fleet, "2")).toBe(18);
  await fleet.run(10 * periodMs);
  expect(status(fleet).devices).toMatchObject({ away: 0, versions: [{ version: "2", devices: 18, healthy: 18 }] });
  for (const device of empty) device.isBroken = false;
  await fleet.until(() => having(fleet, "2") === 20);
});

test("pause, stop and back reach the devices", async () => {
  const fleet = await startFleet(10);
  const change = (kind: "pause" | "resume" | "stop" | "back") =>
    changeRollout(operatorOf(fleet.records("c")), "app", kind, undefined);
  await begin(fleet, "2", { stages: [0.1, 1], forMs: 1000 });
  await fleet.until(() => having(fleet, "2") > 1);
  await change("pause");
  const paused = having(fleet, "2");
  await fleet.run(2 * periodMs);
  expect(having(fleet, "2")).toBe(paused);
  await change("resume");
  await fleet.until(() => having(fleet, "2") > paused);
  await change("stop");
  const stopped = having(fleet, "2");
  await fleet.run(2 * periodMs);
  expect(having(fleet, "2")).toBe(stopped);
  await change("back");
  await fleet.run(2 * periodMs);
  expect(having(fleet, "1")).toBe(10);
});

test("a device that restarts into the new version has installed it; with the old one, it has failed", async () => {
  const fleet = await startFleet(10);
  await begin(fleet, "4", { stages: [0.2, 1], forMs: 20 * periodMs });
  await fleet.until(() => having(fleet, "4") === 2);
  const [good, bad] = fleet.devices.filter(({ isBroken }) => isBroken) as [FakeDevice, FakeDevice];
  bad.installed = "1";
  for (const device of [good, bad]) {
    device.isBroken = false;
    await fleet.start(device);
  }
  await fleet.until(() => status(fleet).devices!.healthy === 1 && status(fleet).devices!.unhealthy === 1);
  const problem = "4: the device restarted but is still on 1";
  expect(status(fleet).devices!.problems).toEqual([{ device: bad.name, problem }]);
  // It waits for a wake-up before it tries again, also if it restarts at each one.
  const before = bad.applied.length;
  for (let wakeUps = 0; bad.applied.length === before; wakeUps++) {
    expect(wakeUps).toBeLessThan(4);
    await fleet.start(bad);
    await fleet.run(periodMs);
  }
});

test("an image with another version than the published one is rolled back, and not installed at each restart", async () => {
  const fleet = await startFleet(10);
  await begin(fleet, "5", { stages: [0.2, 1], forMs: 2 * periodMs });
  for (let wakeUps = 0; wakeUps < 12; wakeUps++) {
    for (const device of fleet.devices) await fleet.start(device);
    await fleet.run(periodMs);
  }
  expect(status(fleet)).toMatchObject({ phase: "back", stage: 1 });
  // One attempt more, as after each failure.
  expect(fleet.devices.flatMap(({ applied }) => applied.join() || [])).toEqual(["5,5,1", "5,5,1"]);
});

test("orders of several wake-ups that meet install a version once", async () => {
  const applied: string[] = [];
  let answer = (_: boolean) => {};
  const isHealthy = () => new Promise<boolean>((resolve) => void (answer = resolve));
  const rollouts = await DeviceRollouts.open(
    { app: { version: "1", apply: (version) => applied.push(version), isHealthy } },
    {
      ...plainDevice(new FakeTime()),
      periodMs,
      time: new FakeTime(),
      logger: undefined,
      files: stateFiles(undefined, realDisk),
      fetch: async () => "",
    },
  );
  const order = { id: "x", isRunning: true, isNew: true, isFile: false, timeoutMs: 1000 };
  const wanted = encodeDeviceOrder({ ...order, version: "2" });
  const context = { exchange: async () => wanted, signal: new AbortController().signal };
  const wakeUps = [encodeDeviceOrder(order), wanted, wanted, wanted].map((one) => rollouts.onOrders(one, context));
  let done = false;
  void Promise.all(wakeUps).then(() => (done = true));
  while (!done) {
    answer(true);
    await new Promise((resolve) => setImmediate(resolve));
  }
  expect(applied).toEqual(["2"]);
  expect(["1", "2", "3"].map((version) => rollouts.needs("app", version))).toEqual([true, true, false]);
});

test("a large file, which takes many wake-ups, keeps no other roll-out waiting", async () => {
  const installed = new Promise<string>((resolve) => {
    const fetch = () => new Promise<string>(() => {});
    const context = {
      ...plainDevice(new FakeTime()),
      periodMs,
      time: new FakeTime(),
      logger: undefined,
      files: stateFiles(undefined, realDisk),
      fetch,
    };
    const options = { version: "1", apply: resolve };
    const order = { id: "x", version: "2", isRunning: true, isNew: true, timeoutMs: 1000 };
    const exchange = async (report: Uint8Array) =>
      encodeDeviceOrder({ ...order, isFile: decodeDeviceReport(report)!.name === "large" });
    void DeviceRollouts.open({ large: options, small: options }, context).then(async (rollouts) => {
      await rollouts.onOrders(await exchange(rollouts.report()), { exchange, signal: new AbortController().signal });
    });
  });
  expect(await installed).toBe("2");
});
