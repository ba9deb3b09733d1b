/** The roster of large fleets, while gateways restart and devices are replaced, in virtual time. */

import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { hasBegun } from "../protocol/roster.ts";
import { changeRollout, startRollout } from "./operator.ts";
import type { FakeDevice } from "./testing/fake-fleet.ts";
import { operatorOf } from "./testing/fake-records.ts";
import { minute, rollOut } from "./testing/fleet-rollout.ts";

/** The device stays silent until `FakeFleet.start` boots it. */
function powerOff(device: FakeDevice): Promise<never> {
  Object.assign(device, { installed: "2", isBroken: true });
  return new Promise(() => {});
}

test("a good version completes through retries, changing gateways, and 1 % of the devices replaced each hour", async () => {
  const rng = new Rng(1);
  const gateways = ["a", "b", "c"];
  const rebooting: FakeDevice[] = [];
  const size = { gateways, devices: 300, periodMs: 10 * minute };
  const { fleet, status } = await rollOut(size, { stages: [0.3, 1], forMs: 20 * minute }, (device) => {
    if (device.applied.length === 1 && rng.float() < 0.05) throw new Error("the flash memory is busy");
    rebooting.push(device);
    return powerOff(device);
  });
  let minutes = 0;
  while (status().phase === "running" && ++minutes < 300) {
    await fleet.run(minute, 10_000);
    for (const device of rebooting.splice(0)) await fleet.start(Object.assign(device, { isBroken: false }));
    if (minutes % 20 === 0) {
      // A device that vanishes in the middle of an installation cannot be told from a bricked one.
      const idle = fleet.devices.filter(({ saved }) => saved?.report.health === "healthy");
      await fleet.replaceDevice(idle[rng.below(idle.length)]!);
    }
    if (minutes % 25 === 8) {
      const former = gateways.shift()!;
      gateways.push(minutes % 2 === 0 ? `g${minutes}` : former);
      fleet.crashGateway(former, "left");
      fleet.startGateway(gateways.at(-1)!);
    }
  }
  expect(status()).toMatchObject({ phase: "complete" });
  expect(fleet.devices.some(({ applied }) => applied.length > 1)).toBe(true);
});

test.each([1, 3])("all %i canaries fall silent after their success, and the gateway restarts", async (atLeast) => {
  const { fleet, reached, status, untilEnd } = await rollOut({}, { stages: [0.01, 1], atLeast });
  await fleet.until(() => status().devices?.healthy === atLeast);
  await fleet.run(2000);
  for (const device of reached()) device.isBroken = true;
  fleet.crashGateway("a");
  fleet.startGateway("a");
  await untilEnd();
  expect([status().phase, reached().length]).toEqual(["back", atLeast]);
});

test("healthy members pass no stage while the gateway of a bricked device is away", async () => {
  const { fleet, reached, status, untilEnd } = await rollOut({}, { stages: [0.001, 1], atLeast: 2 }, powerOff);
  await fleet.until(() => reached().length === 2);
  fleet.crashGateway("a", "left");
  const judge = await fleet.addHealthyMembers(30, "2");
  for (let i = 0; i < 30; i++) await fleet.run(10_000, 10_000).then(judge);
  expect(status()).toMatchObject({
    stage: 1,
    warnings: [expect.stringContaining("no gateway is alive")],
    devices: { failed: 2 },
  });
  fleet.startGateway("b");
  await untilEnd();
  expect([status().phase, reached().length]).toEqual(["back", 2]);
});

test("the roster follows a sample of a large stage, keeps no device waiting, and goes with its plan", async () => {
  const { fleet, reached, records, roster, status } = await rollOut({ devices: 1500 }, { stages: [0.6, 1] }, powerOff);
  await fleet.run(1.5 * minute, 5000);
  const followed = roster().filter(hasBegun).length;
  expect([reached().length > 800, followed > 350 && followed <= 500, roster().length <= 900]).toEqual([
    true,
    true,
    true,
  ]);
  fleet.crashGateway("a");
  fleet.startGateway("a");
  await fleet.run(6 * minute, 5000);
  expect(status()).toMatchObject({ phase: "back", stage: 1 });
  const { plan } = records.rollout("app")!;
  await startRollout(operatorOf(records), "app", "3", {});
  expect(records.roster("app", plan).size).toBe(0);
});

test("losses that the plan allows roll nothing back while a new gateway learns its devices", async () => {
  let installations = 0;
  const options = { stages: [1], healthy: 0.9, forMs: 10_000 };
  const { fleet, records, status, untilEnd } = await rollOut(
    { devices: 20 },
    options,
    (device) => ++installations <= 2 && powerOff(device),
  );
  await fleet.until(() => installations === 20);
  await changeRollout(operatorOf(records), "app", "pause", undefined);
  await fleet.until(() => status().devices!.failed === 2);
  for (const name of ["b", "c"]) fleet.startGateway(name);
  await changeRollout(operatorOf(records), "app", "resume", undefined);
  await untilEnd();
  expect(status().phase).toBe("complete");
});

test.each([
  ["bricked", "back", powerOff],
  ["healthy", "running", () => {}],
])("%s canaries, while the gate's aggregate has no reading: %s", async (_, phase, install) => {
  const options = { stages: [0.001, 1], atLeast: 2, aggregate: { name: "errors", most: 1 } };
  const { fleet, reached, status } = await rollOut({}, options, install);
  await fleet.run(10 * minute);
  expect([status().phase, reached().length]).toEqual([phase, 2]);
});
