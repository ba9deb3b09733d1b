/** The roster's limit of shared keys, while gateways add entries that the other gateways have not received. */
import { startRollout } from "@hearsay/fleet/rollouts/node/operator";
import { encodeDeviceReport } from "@hearsay/fleet/rollouts/protocol/device-messages";
import { expect, test } from "vitest";
import { operatorOf } from "../../packages/fleet/src/rollouts/node/testing/fake-records.ts";
import { PlayedGateways } from "./played-gateways.ts";

const report = encodeDeviceReport({ name: "firmware", periodMs: 60_000, report: { version: "1", health: "healthy" } });

/** The gateways have counted three devices, as after a deploy, so the sample's hash draws every device. */
async function inFirstStage() {
  const gateways = new PlayedGateways([0, 0, 0]);
  const checkIn = (devices: number) => {
    for (let i = 0; i < devices; i++) gateways.report(String(i), report);
  };
  const run = async (seconds: number) => {
    for (let i = 0; i < seconds; i++) await gateways.advance(1000);
  };
  checkIn(3);
  await run(15);
  const records = gateways.records(0);
  await startRollout(operatorOf(records), "firmware", "2", { stages: [0.5, 1] });
  await run(15);
  const { plan, marks } = records.rollout("firmware")!;
  expect(marks.stage).toBe(0);
  return { gateways, checkIn, run, beginLastStage: () => records.mark("firmware", plan, "stage-1", 1) };
}

test("three gateways that fill the roster at the same instant stay within 2,000 keys", async () => {
  const { gateways, checkIn, run } = await inFirstStage();
  checkIn(4000);
  await run(1);
  expect(gateways.keys).toBeGreaterThan(900);
  expect(gateways.keys).toBeLessThanOrEqual(2000);
});

test("the roster keeps room for the entries of a gateway that is cut off", async () => {
  const { gateways, checkIn, run, beginLastStage } = await inFirstStage();
  gateways.isolate(2);
  checkIn(1500);
  await run(40);
  await beginLastStage();
  for (let i = 0; i < 3; i++) {
    await run(35);
    checkIn(4000);
  }
  gateways.heal();
  expect(gateways.keys).toBeGreaterThan(1500);
  expect(gateways.keys).toBeLessThanOrEqual(2000);
});
