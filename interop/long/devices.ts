/** A fleet of devices that sleep for 20 s of 30 s: `npm test -- --project long devices`. The roll-out has three stages. */
import { it } from "vitest";
import { rollOutToDevices } from "../rollouts/device-fleet.ts";

it("twenty devices install a good version; a bad one is stopped at the two canaries", () =>
  rollOutToDevices({
    devices: 20,
    awake: "10s",
    period: "30s",
    stages: "10%,50%,100%",
    time: "2m",
    isOneByOne: true,
  }));
