/** The model of the firmware experiment agrees with real devices. `interop/long/firmware.ts` has 1,000 of them. */
import { expect, test } from "vitest";
import { defaults, differences, meanOf, playDevices, playModel } from "./firmware-fleet.ts";

test("60 real devices and the model need the same time and bytes, within 20 %", async () => {
  const options = { ...defaults, devices: 60, size: 1_000_000, stages: [0.4, 1], churn: 0 };
  const [model, devices] = [await meanOf(playModel, options, 3), await meanOf(playDevices, options, 3)];
  expect(differences(model, devices)).toEqual([]);
});
