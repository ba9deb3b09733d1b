/** The cut detector under random faults, and beside a machine that reboots. */

import { createTestPool } from "hearsay/testing";
import { expect, it } from "vitest";
import { runSwarm } from "../machine-swarm/swarm.ts";

it.each([9, 10])("seed %i keeps all rules of the protocol", (seed) => {
  const extensions = () => ({ detector: "cut" }) as const;
  const { violations } = runSwarm({ seed, nodes: [5, 12], machines: "hearsay", extensions });
  expect(violations.map(({ checker, node, message }) => `${checker} ${node} ${message}`)).toEqual([]);
});

it("does not fail the new process of a member that returns just before the verdict", async () => {
  const seen: string[] = [];
  for (const downMs of [5000, 6000, 7000, 8000]) {
    await using pool = await createTestPool({ seed: downMs, nodes: Array(5).fill({ detector: "cut" }) });
    await pool.advance("5s");
    const events: string[] = [];
    for (const type of ["member-restart", "member-failed"] as const) pool.nodes[0]!.on(type, () => events.push(type));
    pool.crash(3, { powerCut: true });
    await pool.advance(downMs);
    await pool.restart(3);
    await pool.advance("10s");
    seen.push(events.join());
  }
  expect(seen).toContain("member-restart");
  expect(seen).not.toContain("member-restart,member-failed");
});

it.each([500, 2000])("keeps a machine out that runs for %i ms between its reboots", async (upMs) => {
  await using pool = await createTestPool({ nodes: Array(6).fill({ detector: "cut" }) });
  await pool.advance("5s");
  const statuses: unknown[] = [];
  for (let round = 0; round < 8; round++) {
    pool.crash(3, { powerCut: true });
    await pool.advance(4500);
    statuses.push(pool.nodes[0]!.member("node-3")?.status);
    await pool.restart(3);
    await pool.advance(upMs);
  }
  expect(statuses.slice(5)).toEqual(["failed", "failed", "failed"]);
  await pool.until(() => pool.nodes[0]!.alive().length === 5, "2m");
});
