/** The cutoff of a first stage in a pool with a gateway of an earlier release. */

import { Capability } from "@hearsay/mesh/peers/capabilities";
import { expect, test } from "vitest";
import { FakeRecords } from "../testing/fake-records.ts";
import { startWithAnyGate } from "../testing/fleet-rollout.ts";
import { StageJudge } from "./stage-judge.ts";

test.each([
  { status: "alive", hasDevices: true, cutoff: 0.01 },
  { status: "left", hasDevices: true, cutoff: 0.01 },
  { status: "failed", hasDevices: true, cutoff: 0.01 },
  { status: "alive", hasDevices: false, cutoff: 1 },
] as const)("old gateway $status, devices $hasDevices: cutoff $cutoff", async ({ status, hasDevices, cutoff }) => {
  const pool = new FakeRecords();
  const records = pool.join("a");
  for (const name of ["a", "b"]) await pool.join(name).report("app", { version: "1", health: "healthy" });
  pool.members.set("old", { name: "old", status, reservedTags: { hs: `10${Capability.devices}` } });
  await startWithAnyGate(records, "2", { stages: [0.01, 1], atLeast: 2 });
  const { plan, marks } = records.rollout("app")!;
  if (hasDevices) await records.writePeriod("app", 60_000, 600_000);
  const judge = new StageJudge("app", { self: "a", records, logger: undefined, meanOf: () => undefined });
  for (const now of [0, 5000]) judge.look(plan, marks, now);
  expect(records.rollout("app")!.marks).toMatchObject({ stage: 0, cutoff });
});
