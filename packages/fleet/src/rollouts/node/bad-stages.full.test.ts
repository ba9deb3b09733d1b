/** The roster keeps the silent devices of a stage after the gateways have forgotten them. In virtual time. */

import { expect, test } from "vitest";
import { changeRollout } from "./operator.ts";
import { operatorOf } from "./testing/fake-records.ts";
import { minute, rollOut } from "./testing/fleet-rollout.ts";

/** A stage of 12 devices, some of which fall silent after they have woken again. Returns when they have missed twelve check-ins. */
async function withSilentCanaries(silent: number, command?: "pause") {
  const options = { stages: [0.01, 1], atLeast: 12, forMs: 20 * minute };
  const stand = await rollOut({ gateways: ["a", "b", "c"], devices: 48 }, options);
  const { fleet, reached, records } = stand;
  const run = (minutes: number) => fleet.run(minutes * minute, 5000);
  const change = (to: "pause" | "resume") => changeRollout(operatorOf(records), "app", to, undefined);
  await run(4);
  if (command) await change(command);
  for (const device of reached().slice(0, silent)) device.isBroken = true;
  await run(12);
  return { ...stand, run, change };
}

test("a gate of twenty periods rolls back, and the status keeps the devices that still have the version", async () => {
  const { run, status } = await withSilentCanaries(3);
  await run(13);
  expect(status()).toMatchObject({ phase: "back", reason: "3 of 12 devices in stage 1 are unhealthy" });
  expect(status().devices?.remaining).toBe(3);
});

test("a stage that turns bad during a long pause rolls back afterwards", async () => {
  const { run, change, status } = await withSilentCanaries(3, "pause");
  await change("resume");
  await run(21);
  expect(status()).toMatchObject({ phase: "back", stage: 1 });
});

test("the other gateways keep their evidence when one gateway restarts", async () => {
  const { fleet, run, status } = await withSilentCanaries(9);
  fleet.crashGateway("a");
  await run(0.5);
  fleet.startGateway("a");
  await run(16);
  expect(status()).toMatchObject({ phase: "back", stage: 1 });
});

test("a bad stage passes if its devices return", async () => {
  const { fleet, run, status } = await withSilentCanaries(3);
  for (const device of fleet.devices) device.isBroken = false;
  await run(22);
  expect(status()).toMatchObject({ phase: "running", stage: 2 });
});
