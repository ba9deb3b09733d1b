/** Devices that sleep most of the time install a good version. A bad one is stopped at the canary. `long/devices.ts` has more of them. */
import { it } from "vitest";
import { rollOutToDevices } from "./device-fleet.ts";

it("five devices, awake for one second in two", () =>
  rollOutToDevices({ devices: 5, awake: "1s", period: "2s", stages: "100%", time: "8s" }));
