import { Rng } from "@hearsay/core";
import { expect, it } from "vitest";
import { DeviceRollout } from "./device-rollout.ts";

const minute = 60_000;

function start(failing: number, { loss = 0.02, count = 500 } = {}): DeviceRollout {
  const network = { loss, linkBytes: 125_000, publisherBytes: 12_500_000 };
  const devices = { devices: count, periodMs: 10 * minute, awakeMs: minute, powered: 0.2, churn: 0.01 };
  const options = { ...devices, ...network, size: 3_000_000, stages: [0.05, 1], gateMs: 10 * minute, failing };
  const rollout = new DeviceRollout(options, new Rng(1));
  rollout.fleet.run(options.periodMs);
  rollout.start();
  return rollout;
}

/** The stage after each minute. */
function stages(rollout: DeviceRollout, minutes: number): (number | "back")[] {
  return Array.from({ length: minutes }, () => {
    rollout.step();
    return rollout.marks!.takenBack === undefined ? rollout.marks!.stage : "back";
  });
}

it("gives a good image to all devices, a tenth of the copies from the publisher, and none from devices on battery", () => {
  // The publisher sends some dozens of copies until the devices on mains power take over. A small fleet would measure only those.
  const count = 2000;
  const rollout = start(0, { count });
  const { fleet } = rollout;
  expect(new Set(stages(rollout, 300))).toEqual(new Set([0, 1]));
  expect(rollout.updated).toBeGreaterThan(0.97 * count);
  expect(rollout.marks!.isComplete).toBe(true);
  expect(fleet.publisher.chunkBytes).toBeLessThan(0.1 * count * 3_000_000);
  for (let device = 0; device < count; device++) {
    if (!fleet.isPowered(device)) expect(fleet.sent[device]).toBeLessThan(0.05 * 3_000_000);
  }
});

it("stops a bad image at the first stage, also with 20 % packet loss, and all its devices go back", () => {
  for (const loss of [0.02, 0.2]) {
    const rollout = start(0.2, { loss });
    expect(new Set(stages(rollout, 300))).toEqual(new Set([0, "back"]));
    // A few are replacements of canaries, or are new ones themselves.
    expect(rollout.installed).toBeGreaterThanOrEqual(20);
    expect(rollout.installed).toBeLessThan(35);
    expect(rollout.updated).toBe(0);
  }
});

it("reaches devices without a peer that is awake at the same time", () => {
  const rollout = start(0, { count: 60 });
  stages(rollout, 500);
  expect(rollout.updated).toBeGreaterThanOrEqual(58);
});

it("gives the same course for the same seed", () => {
  const course = () => {
    const rollout = start(0);
    stages(rollout, 60);
    return [rollout.fleet.events, rollout.fleet.complete, rollout.fleet.publisher.sentBytes];
  };
  expect(course()).toEqual(course());
});
