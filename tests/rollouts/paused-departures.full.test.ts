/** Canaries that leave during a pause count against their stage, also in a pool with gateways. */
import type { HearsayNode } from "hearsay";
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";

const periodMs = 60_000;

test("a version is rolled back if all members stop during a pause, and only the members without it return", async () => {
  const nodes = [{ name: "desk" }, { name: "gateway", devices: true }];
  await using pool = await createTestPool({ disk: "memory", nodes });
  const installed = new Set<string>();
  const part = (name: string) => ({ version: "1", apply: () => void installed.add(name), isHealthy: () => true });
  const members: HearsayNode[] = [];
  for (let i = 0; i < 8; i++) members.push(await pool.add({}));
  for (const member of members) await member.rollout("firmware", part(member.name));
  await pool.addDevice({ periodMs, awakeMs: 10_000, power: "battery", rollouts: { firmware: part("meter") } });
  await pool.advance(2.5 * periodMs);
  const { rollouts } = pool.nodes[0]!;
  await pool.until(rollouts.start("firmware", "2", { stages: [0.6, 1] }));
  await pool.advance(2 * periodMs);
  await pool.until(rollouts.pause("firmware"));
  await pool.advance(periodMs);

  const canaries = members.filter(({ name }) => installed.has(name));
  const others = members.filter(({ name }) => !installed.has(name));
  expect(Math.min(canaries.length, others.length)).toBeGreaterThan(1);
  for (const member of [...canaries, ...others]) await pool.until(member.leave());
  await pool.advance(2 * periodMs);
  for (const member of others) {
    const returned = await pool.restart(pool.nodes.indexOf(member));
    await returned.rollout("firmware", part(returned.name));
  }
  await pool.advance(2 * periodMs);
  await pool.until(rollouts.resume("firmware"));
  await pool.advance(8 * periodMs);
  expect(await rollouts.status("firmware")).toMatchObject({ phase: "back", stage: 1 });
});
