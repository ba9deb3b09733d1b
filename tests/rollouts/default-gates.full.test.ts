/** Default gates with whole nodes and devices. `packages/fleet/src/rollouts/node/default-gates.full.test.ts` has the whole sweep. */
import { expect, test } from "vitest";
import { fullOnly } from "../tiers.ts";
import { DefaultFleet } from "./default-fleet.ts";

test.each([
  { fault: "at wake-up 2", devices: 8, change: "restartGateways", at: 4 } as const,
  ...fullOnly(
    { fault: "at once", devices: 20, change: "restartGateways", at: 2 },
    { fault: "by leaving", devices: 20, change: "replaceGateways", at: 1 },
    { fault: "at wake-up 3", devices: 20, change: "replaceGateways", at: 4 },
    { fault: "at wake-up 2", devices: 400, change: "restartGateways", at: 5 },
  ),
])(
  "an image that fails $fault, $devices devices, $change after $at periods",
  async ({ fault, devices, change, at }) => {
    await using fleet = await DefaultFleet.start({ devices, fault });
    await fleet.rollOut();
    await fleet.run(at);
    await fleet[change]();
    const canaries = Math.max(3, devices / 100);
    expect(await fleet.end()).toMatchObject({ phase: "back", stage: 1, devices: { remaining: canaries } });
    expect(fleet.installations).toBe(canaries);
  },
);

const deploys = ["restartGateways", "replaceGateways", "restartGateways"] as const;
/** The only gateway's successor has no living seed, so it cannot join after a restart. The last test has that history. */
const withoutLastRestart = ["restartGateways", "restartGateways", "replaceGateways"] as const;

test.each(fullOnly(1, 3))(
  "a good image completes with an offline device and deploys of %i gateways",
  async (gateways) => {
    await using fleet = await DefaultFleet.start({ devices: 50, gateways });
    fleet.pool.crash(fleet.devices[0]!, { powerCut: true });
    await fleet.rollOut();
    for (const change of gateways === 1 ? withoutLastRestart : deploys) {
      await fleet.run(5);
      await fleet[change]();
    }
    expect([(await fleet.end(20)).phase, fleet.installations]).toEqual(["complete", 49]);
  },
);

test("a gateway that has not joined gives no orders, and so rolls no good image back", async () => {
  await using fleet = await DefaultFleet.start({ devices: 10 });
  await fleet.rollOut();
  // The canaries take their places.
  await fleet.run(2);
  await fleet.replaceGateways();
  await fleet.restartGateways();
  expect(fleet.pool.nodes[1]!.health().reasons).toMatchObject([{ code: "joining" }]);
  expect([(await fleet.end(20)).phase, fleet.installations]).toEqual(["running", 3]);

  await fleet.pool.add({});
  expect([(await fleet.end()).phase, fleet.installations]).toEqual(["complete", 10]);
});
