// Rolls out firmware in stages, and reports the outcome. The gateways widen or roll back the roll-out by themselves.
// The key in OPERATOR_DIR signs the images and the roll-out: docs/fleets/rollouts.md#operators
import { constants } from "node:os";
import { createNode } from "hearsay";
import { optionsFromEnv, waitForRollout } from "hearsay/app";

const { OPERATOR_DIR = "operator", CANARIES = "3", HEALTHY_FOR_MS = "3600000" } = process.env;
const [oldVersion, newVersion] = process.argv.slice(2);
if (!oldVersion || !newVersion) throw new Error("usage: release OLD_VERSION NEW_VERSION");

// A signal ends the wait, and the roll-out continues. The program must still leave the pool: otherwise it counts as a failed
// member, which can halt the roll-out. A signal may arrive twice, so the listeners stay.
const stop = new AbortController();
const { signal } = stop;
for (const name of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
  process.on(name, () => {
    process.exitCode = 128 + constants.signals[name];
    stop.abort();
  });
}

const node = await createNode({ ...optionsFromEnv(), files: { folder: OPERATOR_DIR } });

// Without its warnings, a halted roll-out looks like a slow one.
let printed: readonly string[] = [];
async function printNewWarnings(): Promise<void> {
  const warnings = (await node.rollouts.status("firmware"))?.warnings ?? [];
  for (const warning of warnings) if (!printed.includes(warning)) console.warn(`warning: ${warning}`);
  printed = warnings;
}
let warningTimer: NodeJS.Timeout | undefined;

try {
  await node.ready({ signal });
  // A rollback installs the old image again. The gateways fetch both images from this program after the start, so let it run
  // until then. A warning names each image that no gateway holds.
  for (const version of [oldVersion, newVersion]) {
    await node.publishFile(`firmware-${version}.bin`, { name: "firmware", version, signal });
  }
  await node.rollouts.start("firmware", newVersion, {
    stages: [0.01, 1], // 1 % of the devices, then all
    atLeast: Number(CANARIES),
    forMs: Number(HEALTHY_FOR_MS), // how long each stage must stay healthy
    signal,
  });
  console.log(`${newVersion} has started`);
  warningTimer = setInterval(() => printNewWarnings().catch(console.error), 1000);

  // After a rollback, this call also waits until the devices are back.
  const { phase, reason, devices, findings } = await waitForRollout(node, "firmware", { signal });
  if (phase === "complete") {
    console.log(`${newVersion} is complete`);
  } else {
    console.log(`${newVersion} is ${phase === "back" ? "rolled back" : "stopped"}: ${reason}`);
    if (devices?.remaining) console.warn(`warning: devices that still have ${newVersion}: ${devices.remaining}`);
    for (const { name, text } of findings?.first ?? []) console.warn(`warning: ${name}: ${text}`);
    process.exitCode = 1;
  }
} catch (error) {
  if (!signal.aborted) throw error;
} finally {
  clearInterval(warningTimer);
  await node.leave();
}
