/** Gateways forget no device while a stage is bad, and forget silent devices at all other times. In virtual time. */

import { expect, test } from "vitest";
import { changeRollout, startRollout } from "./operator.ts";
import { operatorOf } from "./testing/fake-records.ts";
import { minute, rollOut } from "./testing/fleet-rollout.ts";

/** A stage of 12 devices, some of which fall silent after they have woken again. Returns when they have missed twelve check-ins. */
async function withSilentCanaries(silent: number, command?: "pause") {
  const options = { stages: [0.25, 1], forMs: 20 * minute };
  const stand = await rollOut({ gateways: ["a", "b", "c"], devices: 48 }, options);
  const { fleet, reached, records } = stand;
  const run = (minutes: number) => fleet.run(minutes * minute, 5000);
  const change = (to: "pause" | "resume") => changeRollout(operatorOf(records), "app", to, undefined);
  await run(4);
  if (command) await change(command);
  for (const device of reached().slice(0, silent)) device.isBroken = true;
  await run(12);
  const remembered = () => records.gateways().reduce((sum, { count }) => sum + count.away, 0);
  return { ...stand, run, change, remembered };
}

test("a gate of twenty periods rolls back, and the gateways keep the devices that still have the version", async () => {
  const { run, status, remembered } = await withSilentCanaries(3);
  await run(13);
  expect(status()).toMatchObject({ phase: "back", reason: "3 of 12 devices in stage 1 are unhealthy" });
  expect(remembered()).toBe(3);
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

test("a gateway that misses the other counts for a while keeps its evidence", async () => {
  const { fleet, run, remembered } = await withSilentCanaries(3);
  for (const name of ["b", "c"]) fleet.setStatus(name, "failed");
  await run(2);
  for (const name of ["b", "c"]) fleet.setStatus(name, "alive");
  await run(1);
  expect(remembered()).toBe(3);
});

test("a bad stage passes if its devices return", async () => {
  const { fleet, run, status } = await withSilentCanaries(3);
  for (const device of fleet.devices) device.isBroken = false;
  await run(22);
  expect(status()).toMatchObject({ phase: "running", stage: 2 });
});

test("the silent devices that a stage tolerates are forgotten", async () => {
  const { fleet, reached, records } = await rollOut({ devices: 48 }, { stages: [1], forMs: 20 * minute });
  await fleet.run(4 * minute, 5000);
  for (const device of reached().slice(0, 2)) device.isBroken = true;
  await fleet.run(12 * minute, 5000);
  expect(records.gateways()[0]!.count).toMatchObject({ away: 0, rollouts: { app: { rollout: { silent: 0 } } } });
});

test("a bad stage ends with its roll-out, also at a gateway that misses the other counts", async () => {
  const { fleet, records, run } = await withSilentCanaries(9);
  const rememberedByA = () => records.gateways().find(({ name }) => name === "a")!.count.away;
  expect(rememberedByA()).toBeGreaterThan(0);
  await changeRollout(operatorOf(records), "app", "back", undefined);
  await startRollout(operatorOf(records), "app", "3", { stages: [0.25, 1], forMs: 20 * minute });
  for (const name of ["b", "c"]) fleet.setStatus(name, "failed");
  await run(1);
  expect(rememberedByA()).toBe(0);
});
