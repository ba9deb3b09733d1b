// A gateway: a member that serves images to devices, and counts their reports. Run three, so that one can fail.
import { mkdir } from "node:fs/promises";
import { createNode } from "hearsay";
import { optionsFromEnv, run } from "hearsay/app";

const { OPERATOR_KEYS, DATA_DIR = "data" } = process.env;

await mkdir(DATA_DIR, { recursive: true });
const node = await createNode({
  ...optionsFromEnv(),
  devices: true,
  rolloutOperators: OPERATOR_KEYS?.split(","), // from operator-key.ts; only their roll-outs reach the devices
  // The roll-out and its images survive a restart.
  stateFile: `${DATA_DIR}/state`,
  files: { folder: `${DATA_DIR}/images` },
});
process.on("SIGHUP", () => process.emit("SIGTERM")); // also leave when the terminal closes
await run(node);
console.log("ready");
