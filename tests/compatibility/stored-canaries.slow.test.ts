/**
 * Later versions must read a gateway's sample of canaries. `canaries.state` of `stored-0.8.0.tar.gz` is from a roll-out to five devices.
 * Both canaries are healthy with version 2, and have not woken again: see `write-samples.mjs`.
 */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";

const input = readFileSync(new URL("stored-0.8.0.tar.gz", import.meta.url));
const stored = (name: string) => execFileSync("tar", ["-xzOf", "-", `./${name}`], { input });
const canaries: string[] = JSON.parse(stored("canaries.json").toString());

test.each([
  { waking: 2, phase: "complete", installations: 3 },
  { waking: 0, phase: "back", installations: 0 },
])("the canaries that 0.8.0 has sampled decide the roll-out: $phase", async ({ waking, phase, installations }) => {
  const gateway = { name: "gateway", devices: true, stateFile: "/state", disk: { "/state": stored("canaries.state") } };
  await using pool = await createTestPool({ disk: "memory", nodes: [gateway] });
  const installed: string[] = [];
  for (const name of "abcde") {
    if (canaries.indexOf(name) >= waking) continue;
    const firmware = { version: canaries.includes(name) ? "2" : "1", apply: () => void installed.push(name) };
    await pool.addDevice({ name, periodMs: 60_000, awakeMs: 5000, power: "battery", rollouts: { firmware } });
  }
  await pool.advance("10m");
  expect(await pool.nodes[0]!.rollouts.status("firmware")).toMatchObject({ phase });
  expect(installed).toHaveLength(installations);
});
