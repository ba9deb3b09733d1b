/** A stage waits until its devices have woken four times with the new version, also if a stored plan has a shorter gate, in virtual time. */

import { expect, test } from "vitest";
import { changeRollout } from "./operator.ts";
import type { FakeDevice, FakeFleet } from "./testing/fake-fleet.ts";
import { operatorOf } from "./testing/fake-records.ts";
import { minute, rollOut } from "./testing/fleet-rollout.ts";

const forMs = 10_000;

/** An image with which the first devices report that they are healthy, and then never wake. */
function neverWakes(devices: number) {
  let installations = 0;
  return (device: FakeDevice) => {
    device.isBroken = ++installations <= devices;
  };
}

function replaceGateway(fleet: FakeFleet, successor: string): void {
  fleet.crashGateway("a", "left");
  fleet.startGateway(successor);
}

const changes: Record<string, (fleet: FakeFleet) => unknown> = {
  stays: () => {},
  restarts: (fleet) => replaceGateway(fleet, "a"),
  "is replaced": (fleet) => replaceGateway(fleet, "b"),
  "gets a neighbour": (fleet) => fleet.startGateway("b"),
  async "restarts twice"(fleet) {
    replaceGateway(fleet, "a");
    await fleet.run(2 * minute);
    replaceGateway(fleet, "a");
  },
};
const images = [
  { canaries: 1, dead: 1, phase: "back" },
  { canaries: 2, dead: 2, phase: "back" },
  { canaries: 6, dead: 3, phase: "back" },
  { canaries: 6, dead: 1, phase: "back" },
  { canaries: 3, dead: 0, phase: "complete" },
];

test.each(Object.keys(changes).flatMap((change) => images.map((image) => ({ ...image, change }))))(
  "$dead of $canaries canaries never wake again, and the gateway $change: $phase",
  async ({ canaries, dead, phase, change }) => {
    const options = { stages: [0.001, 1], atLeast: canaries, forMs: 50_000 };
    const { fleet, reached, status, untilEnd } = await rollOut({ devices: 16 }, options, neverWakes(dead));
    await fleet.until(() => reached().length === canaries);
    await fleet.run(2000);
    await changes[change]!(fleet);
    await untilEnd();
    expect([status().phase, reached().length]).toEqual([phase, phase === "back" ? canaries : 16]);
  },
);

test("a good stage passes four periods after its last installation, and the status names the awaited device", async () => {
  const { fleet, reached, status } = await rollOut({}, { stages: [0.001, 1], atLeast: 3, forMs });
  await fleet.until(() => reached().length === 3);
  await fleet.run(minute - 3000);
  expect(status()).toMatchObject({
    warnings: [],
    findings: { first: [{ state: "pending", text: "has not checked in with 2 for the whole gate yet" }] },
  });
  await fleet.run(3 * minute);
  expect(status().stage).toBe(1);
  await fleet.run(15_000);
  expect(status().stage).toBe(2);
});

test("a gate that lasts until the gateway has forgotten the silent devices still fails", async () => {
  const options = { stages: [0.001, 1], atLeast: 4, forMs: 12 * minute };
  const { status, untilEnd } = await rollOut({}, options, neverWakes(3));
  await untilEnd();
  expect(status()).toMatchObject({ phase: "back", reason: "3 of 4 devices in stage 1 are unhealthy" });
});

test("a roll-out whose devices have all died is halted, and names them", async () => {
  const { fleet, status } = await rollOut({}, { stages: [1] }, neverWakes(10));
  await fleet.run(20 * minute, 5000);
  expect(status()).toMatchObject({
    phase: "running",
    warnings: [expect.stringContaining("too few devices are checking in")],
    devices: { healthy: 0, failed: 10 },
    findings: { count: 10 },
  });
});

test("a long pause does not excuse a canary that never wakes", async () => {
  const { fleet, reached, records, status, untilEnd } = await rollOut({}, { forMs }, neverWakes(1));
  await fleet.until(() => reached().length === 1);
  await changeRollout(operatorOf(records), "app", "pause", undefined);
  await fleet.run(15 * minute, 5000);
  await changeRollout(operatorOf(records), "app", "resume", undefined);
  await untilEnd();
  expect([status().phase, reached().length]).toEqual(["back", 1]);
});

test("a reboot just after the installation is no wake-up, even at a restarted gateway", async () => {
  const { fleet, reached, status, untilEnd } = await rollOut({}, { forMs }, neverWakes(1));
  await fleet.until(() => reached().length === 1);
  await fleet.run(2000);
  await fleet.wake(reached()[0]!);
  replaceGateway(fleet, "a");
  await fleet.wake(reached()[0]!);
  await untilEnd();
  expect([status().phase, reached().length]).toEqual(["back", 1]);
});

test("a sole canary that has woken again and then falls silent is not replaced", async () => {
  const { fleet, reached, status, untilEnd } = await rollOut({}, { stages: [0.1, 1], forMs: 5 * minute });
  await fleet.until(() => reached().length === 1);
  await fleet.run(minute + 5000);
  reached()[0]!.isBroken = true;
  replaceGateway(fleet, "a");
  await untilEnd();
  expect([status().phase, reached().length]).toEqual(["back", 1]);
});

test.each([8, 20])(
  "an outage of all devices for %i periods halts a roll-out before its canary has woken again",
  async (periods) => {
    const { fleet, reached, status, untilEnd } = await rollOut({}, { stages: [0.1, 1], forMs: 2 * minute });
    await fleet.until(() => reached().length === 1);
    for (const device of fleet.devices) device.isBroken = true;
    await fleet.run(5 * minute, 5000);
    expect(status().warnings).toEqual([expect.stringMatching(/is halted.* repair the unresponsive devices/)]);
    await fleet.run((periods - 5) * minute, 5000);
    for (const device of fleet.devices) device.isBroken = false;
    await untilEnd();
    expect(status().phase).toBe("complete");
  },
);

test("devices that keep joining the fleet do not hold a stage for ever", async () => {
  const { fleet, status } = await rollOut({}, { stages: [1], forMs });
  for (let step = 0; step < 45 && status().phase === "running"; step++) {
    await fleet.addDevices(1);
    void fleet.wake(fleet.devices.at(-1)!);
    await fleet.run(20_000);
  }
  expect(status().phase).toBe("complete");
});

test("a device outside the stage that already has the version does not prove a wake-up", async () => {
  const { fleet, reached, status, untilEnd } = await rollOut({}, { stages: [0.1, 1], forMs }, neverWakes(1));
  await fleet.until(() => reached().length === 1);
  const outsider = fleet.devices.find(({ applied }) => applied.length === 0)!;
  outsider.installed = "2";
  outsider.saved = undefined;
  await fleet.start(outsider);
  await untilEnd();
  expect([status().phase, reached().length]).toEqual(["back", 1]);
});
