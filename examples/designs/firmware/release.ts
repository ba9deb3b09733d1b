// Rolls out firmware in stages, and reports the outcome. The gateways widen or roll back the roll-out by themselves.
// Any holder of the encryption key can start a roll-out, unless you list operators: docs/fleets/rollouts.md#operators
import { setTimeout as sleep } from "node:timers/promises";
import { createNode } from "hearsay";
import { optionsFromEnv } from "hearsay/app";

const { CANARIES = "3", HEALTHY_FOR_MS = "3600000" } = process.env;
const [oldVersion, newVersion] = process.argv.slice(2);
if (!oldVersion || !newVersion) throw new Error("usage: release OLD_VERSION NEW_VERSION");

const node = await createNode(optionsFromEnv());
try {
  await node.ready();
  // A rollback installs the old image again.
  for (const version of [oldVersion, newVersion]) {
    await node.publishFile(`firmware-${version}.bin`, { name: "firmware", version });
  }
  await node.rollouts.start("firmware", newVersion, {
    stages: [0.01, 1], // 1 % of the devices, then all
    atLeast: Number(CANARIES),
    forMs: Number(HEALTHY_FOR_MS), // how long each stage must stay healthy
    requireFiles: true,
  });

  let status = await node.rollouts.status("firmware");
  while (status?.phase === "running" || status?.phase === "paused") {
    await sleep(500);
    status = await node.rollouts.status("firmware");
  }
  if (status?.phase === "complete") {
    console.log(`${newVersion} is complete`);
  } else {
    console.log(`${newVersion} is ${status?.phase === "back" ? "rolled back" : "stopped"}: ${status?.reason}`);
    process.exitCode = 1;
  }
} finally {
  await node.leave();
}
