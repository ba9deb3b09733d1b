/** Good versions complete with the default plan while 1 % of the devices are replaced each hour, in virtual time. */

import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { minute, rollOut } from "./testing/fleet-rollout.ts";

const cases = [10, 60].flatMap((minutes) => [false, true].map((restarts) => ({ minutes, restarts })));

test.each(cases)(
  "period of $minutes minutes, gateway restarts in each stage: $restarts",
  { timeout: 600_000 },
  async ({ minutes, restarts }) => {
    const rng = new Rng(1);
    const { fleet, status } = await rollOut(
      { devices: 500, periodMs: minutes * minute },
      { forMs: 6 * minutes * minute, atLeast: 3 },
    );
    let stage = 0;
    let restartAt = 0;
    for (let passed = 0; passed < 40 * minutes && status().phase === "running"; passed++) {
      if (status().stage > stage) restartAt = passed + minutes;
      stage = status().stage;
      if (restarts && passed === restartAt) {
        fleet.crashGateway("a");
        fleet.startGateway("a");
      }
      for (const device of fleet.devices) if (rng.float() < 0.01 / 60) await fleet.replaceDevice(device);
      await fleet.run(minute, 5000);
    }
    expect(status()).toMatchObject({ phase: "complete" });
  },
);
