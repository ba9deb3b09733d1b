// A device that sleeps most of the time. Once per period it checks in with a gateway, and installs new firmware.
// Guide: docs/fleets/sleeping-devices.md
import { createDevice } from "hearsay";
import { bootedVersion, flashAndReboot, passesSelfTest } from "./board.ts";

const { HEARSAY_SEEDS, OPERATOR_KEYS, DATA_DIR = "data", PERIOD_MS = "600000", AWAKE_MS = "60000" } = process.env;
if (!HEARSAY_SEEDS) throw new Error("HEARSAY_SEEDS must be set");

const device = await createDevice({
  seeds: HEARSAY_SEEDS.split(","), // some gateways; the device discovers the others
  keys: [process.env.HEARSAY_ENCRYPT_KEY!], // the pool's key, from: npx hearsay keygen
  rolloutOperators: OPERATOR_KEYS?.split(","), // from operator-key.ts; only these operators can install firmware
  files: { folder: DATA_DIR }, // keeps the images and the device's name
  power: "battery", // opens no port, and sleeps as soon as its work is done
  periodMs: Number(PERIOD_MS),
  awakeMs: Number(AWAKE_MS),
  rollouts: {
    firmware: {
      version: bootedVersion,
      isHealthy: passesSelfTest,
      // Gets the verified image of a new version, or of the previous version in a rollback.
      async apply(version, { file }) {
        if (!file) throw new Error(`firmware ${version} has no published image`);
        await flashAndReboot(file);
      },
    },
  },
});
device.once("asleep", () => console.log("sleeps between check-ins"));
