/**
 * The state file of a gateway of 0.7.0, saved in that release's test pool in the middle of a roll-out from version 1 to 2. The stages are
 * 40 % and 100 % of five devices, and both canaries have an open installation.
 */
import { readFileSync } from "node:fs";
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";

const stored = readFileSync(new URL("stored-rollouts/open-installations.state", import.meta.url));
const canaries = ["c", "e"];

test.each([
  { returning: 2, outcome: { phase: "complete" } },
  { returning: 1, outcome: { phase: "back", reason: "1 of 2 devices in stage 1 are unhealthy" } },
])("$returning of the 2 canaries that 0.7.0 has recorded return: $outcome.phase", async ({ returning, outcome }) => {
  const gateway = { name: "gateway", devices: true, stateFile: "/state", disk: { "/state": stored } };
  await using pool = await createTestPool({ disk: "memory", nodes: [gateway] });
  for (const name of "abcde") {
    if (canaries.indexOf(name) >= returning) continue;
    const firmware = { version: canaries.includes(name) ? "2" : "1", apply() {} };
    await pool.addDevice({ name, periodMs: 10_000, awakeMs: 3000, power: "battery", rollouts: { firmware } });
  }
  await pool.advance("3m");
  expect(await pool.nodes[0]!.rollouts.status("firmware")).toMatchObject(outcome);
});
