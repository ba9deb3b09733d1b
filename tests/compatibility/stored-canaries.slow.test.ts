/**
 * Later versions must read a gateway's record of its canaries. `canaries.state` of each archive is from a roll-out to five devices.
 * Both canaries are healthy with version 2, and have not woken again: see `write-samples.mjs`.
 */
import { createTestPool } from "hearsay/testing";
import { describe, expect, test } from "vitest";
import { storedFile, versionsSince } from "./samples.ts";

describe.each(versionsSince("0.8.0"))("%s", (version) => {
  const canaries: string[] = JSON.parse(storedFile(version, "canaries.json").toString());

  test.each([
    { waking: 2, phase: "complete", installations: 3 },
    { waking: 0, phase: "back", installations: 0 },
  ])("the sampled canaries decide the roll-out: $phase", async ({ waking, phase, installations }) => {
    const gateway = { name: "gateway", devices: true, stateFile: "/state" };
    await using pool = await createTestPool({ disk: "memory", nodes: [gateway] });
    pool.crash(0);
    // The file was saved in the fifth minute of a pool. A roster makes no progress until the clock has reached its entries.
    pool.setClock(0, "5m");
    pool.disk(0).write("/state", storedFile(version, "canaries.state"));
    await pool.restart(0);
    const installed: string[] = [];
    for (const name of "abcde") {
      if (canaries.indexOf(name) >= waking) continue;
      const firmware = { version: canaries.includes(name) ? "2" : "1", apply: () => void installed.push(name) };
      await pool.addDevice({ name, periodMs: 60_000, awakeMs: 5000, power: "battery", rollouts: { firmware } });
    }
    await pool.advance("12m");
    expect(await pool.nodes[0]!.rollouts.status("firmware")).toMatchObject({ phase });
    expect(installed).toHaveLength(installations);
  });
});
