/**
 * Roll-outs to devices with default gates, in virtual time: bad images stop at their canaries, and good images complete.
 * The full tier plays the whole sweep and 100 seeds. `tests/rollouts/default-gates.full.test.ts` has some of the stories with whole nodes.
 */

import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { fullOnly } from "../../../../../tests/tiers.ts";
import type { RolloutStartOptions } from "./model/rollout-api.ts";
import { startRollout } from "./operator.ts";
import { statusOf } from "./progress/status.ts";
import { type FakeDevice, FakeFleet } from "./testing/fake-fleet.ts";
import { operatorOf } from "./testing/fake-records.ts";

const periodMs = 60_000;
const stepMs = 5000;
const never = Number.POSITIVE_INFINITY;

/** The checks that a device passes with the image before it stops for good. A device checks itself once in each wake-up. */
const faults = { "at once": 0, "by leaving": 1, "at wake-up 2": 2, "at wake-up 3": 3 };
type Fault = keyof typeof faults;

/** @param faultOf the fault of the nth installation, from 1 */
async function startFleet(devices: number, gateways: string[], faultOf: (n: number) => Fault | undefined) {
  const checksLeft = new Map<FakeDevice, number>();
  let installations = 0;
  const fleet = new FakeFleet(periodMs, (device) => ({
    apply(version) {
      device.installed = version;
      const fault = version === "2" ? faultOf(++installations) : undefined;
      checksLeft.set(device, fault ? faults[fault] : never);
      device.isBroken = fault === "at once";
      return device.isBroken ? new Promise(() => {}) : undefined;
    },
    isHealthy() {
      checksLeft.set(device, (checksLeft.get(device) ?? never) - 1);
      device.isBroken = checksLeft.get(device) === 0;
      return true;
    },
  }));
  for (const name of gateways) fleet.startGateway(name);
  await fleet.addDevices(devices);
  const run = (periods: number) => fleet.run(periods * periodMs, stepMs);
  await run(1.5);
  const records = fleet.records("desk");
  const status = () => statusOf(records, "app")!;
  return {
    fleet,
    run,
    status,
    installations: () => installations,
    rollOut: (options: RolloutStartOptions = {}) => startRollout(operatorOf(records), "app", "2", options),
    async end(periods = 40) {
      for (let left = periods; left > 0 && status().phase === "running"; left--) await run(1);
      return status();
    },
    /** Restarts each gateway in turn, or replaces it under a new name. */
    async deploy(kind: "restart" | "replacement") {
      for (const [i, name] of gateways.entries()) {
        fleet.crashGateway(name, "left");
        gateways[i] = kind === "restart" ? name : `${name}+`;
        fleet.startGateway(gateways[i]);
        await fleet.run(stepMs, stepMs);
      }
    },
  };
}

interface Story {
  readonly fault: Fault;
  readonly devices: number;
  readonly kind: "restart" | "replacement";
  /** Periods from the start of the roll-out to the deploy of the gateways. */
  readonly at: number;
}

const shortSweep = (Object.keys(faults) as Fault[]).flatMap((fault) =>
  [2, 5].map((at): Story => ({ fault, devices: 20, kind: "restart", at })),
);
const wholeSweep = (Object.keys(faults) as Fault[]).flatMap((fault) =>
  [20, 400].flatMap((devices) => [
    ...[never, 0.5, 1.5, 3, 4.5, 6, 8].map((at): Story => ({ fault, devices, kind: "restart", at })),
    ...[1, 4, 7].map((at): Story => ({ fault, devices, kind: "replacement", at })),
  ]),
);

test.each([...shortSweep, ...fullOnly(...wholeSweep)])(
  "an image that fails $fault reaches only the canaries of $devices devices, with a $kind after $at periods",
  async ({ fault, devices, kind, at }) => {
    const site = await startFleet(devices, kind === "restart" ? ["a"] : ["a", "b", "c"], () => fault);
    await site.rollOut();
    if (at !== never) await site.run(at).then(() => site.deploy(kind));
    const canaries = Math.max(3, devices / 100);
    expect(await site.end()).toMatchObject({ phase: "back", stage: 1, devices: { remaining: canaries } });
    expect(site.installations()).toBe(canaries);
  },
);

test.each([3.5, ...fullOnly(never, 1.5, 6, 8)])(
  "one of three canaries dies after a wake-up, with a restart after %d periods, and stays in the status",
  async (at) => {
    const site = await startFleet(20, ["a"], (n) => (n === 1 ? "at wake-up 2" : undefined));
    await site.rollOut();
    if (at !== never) await site.run(at).then(() => site.deploy("restart"));
    expect(await site.end()).toMatchObject({ phase: "back", reason: "1 of 3 devices in stage 1 are unhealthy" });
    await site.run(11);
    await site.deploy("replacement");
    await site.run(1.5);
    expect([site.installations(), site.status().devices?.remaining]).toEqual([3, 1]);
  },
);

test.each([
  { devices: 30, dead: 3, phase: "complete" },
  { devices: 30, dead: 4, phase: "back" },
  // The roster has all devices of a stage of this size.
  { devices: 130, dead: 20, phase: "back" },
  ...fullOnly({ devices: 400, dead: 40, phase: "complete" }, { devices: 400, dead: 50, phase: "back" }),
])("the last $dead of $devices devices die in the last stage, and the gateway restarts: $phase", async (story) => {
  const { devices, dead, phase } = story;
  const site = await startFleet(devices, ["a"], (n) => (n > devices - dead ? "at wake-up 2" : undefined));
  await site.rollOut({ stages: [1] });
  await site.run(3);
  await site.deploy("restart");
  expect((await site.end()).phase).toBe(phase);
});

test.each([3, ...fullOnly(2, 5)])(
  "a silent canary that its stage has tolerated does not fail the next stage, with a restart after %i periods",
  async (at) => {
    const site = await startFleet(30, ["a"], () => undefined);
    await site.rollOut({ stages: [0.1, 0.3, 1] });
    await site.run(1.5);
    const having = (version: string) => site.fleet.devices.filter(({ installed }) => installed === version);
    for (const device of [having("2")[0]!, ...having("1").slice(0, 3)]) device.isBroken = true;
    await site.run(at - 1.5);
    await site.deploy("restart");
    expect((await site.end()).phase).toBe("complete");
  },
);

test("a last stage that has lost most of its devices stays halted beyond the time of forgetting", async () => {
  const site = await startFleet(6, ["a"], (n) => (n > 2 ? "at wake-up 2" : undefined));
  await site.rollOut({ stages: [1] });
  const warnings = [expect.stringContaining("repair the unresponsive devices")];
  expect(await site.end(25)).toMatchObject({ phase: "running", warnings });
});

test("a gate that cannot see a dead device is refused, and the shortest gate stops a late fault", async () => {
  const site = await startFleet(8, ["a"], () => "at wake-up 3");
  await expect(site.rollOut({ forMs: 239_999 })).rejects.toMatchObject({
    code: "ROLLOUT",
    message: expect.stringContaining("forMs must be at least 240000 (-for=240s), received 239999"),
  });
  await site.rollOut({ forMs: 240_000 });
  expect(await site.end()).toMatchObject({ phase: "back", stage: 1 });
});

test("a good image takes seven periods for each stage at most", async () => {
  const site = await startFleet(50, ["a"], () => undefined);
  await site.rollOut();
  expect(site.status()).toMatchObject({ forMs: 6 * periodMs, atLeast: 3 });
  expect((await site.end(22)).phase).toBe("complete");
});

const seeds = Array.from({ length: 99 }, (_, i) => i + 2);

test.each([1, ...fullOnly(...seeds)])(
  "seed %i: a good image completes through offline devices and deploys",
  async (seed) => {
    const rng = new Rng(seed);
    const site = await startFleet(50, rng.float() < 0.5 ? ["a"] : ["a", "b", "c"], () => undefined);
    site.fleet.devices[rng.below(50)]!.isBroken = true;
    // The time of the start determines the canaries.
    await site.fleet.run(seed, seed);
    await site.run(4 * rng.float());
    await site.rollOut();
    // No pause between two deploys is as long as a stage.
    for (let left = 15; left > 0 && (await site.end(3 + rng.below(4))).phase === "running"; left--)
      await site.deploy(rng.float() < 0.5 ? "restart" : "replacement");
    expect([site.status().phase, site.installations()]).toEqual(["complete", 49]);
  },
);
