/** A pause of a process does not end its waits for replicated data, and these waits still end. Time is virtual. */
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";

test.each([
  { pauses: [11_000], signedClaims: "off" },
  { pauses: [11_000, 11_000], signedClaims: "off" },
  { pauses: [90_000], signedClaims: "off" },
  { pauses: [11_000], signedClaims: "enforce" },
] as const)("a joiner that pauses is ready with the keys: %j", async ({ pauses, signedClaims }) => {
  await using pool = await createTestPool({ nodes: [{ signedClaims }] });
  await pool.nodes[0]!.shared.set("kept", true);
  await pool.advance("5s");
  pool.setLink(0, { delayMs: 20 });
  const node = await pool.add({ signedClaims }, { wait: false });
  const seen = node.ready().then(() => node.shared.get("kept"));
  for (const ms of pauses) {
    pool.pause(1, ms);
    await pool.advance(ms - 1);
    // A command reaches the node before its late timer does.
    await node.state.set("loaded", true);
    await pool.advance(5);
  }
  expect(await pool.until(seen)).toBe(true);
});

test.each([700, 11_000])("a joiner with turns of %i ms stops waiting for a frozen source", async (turnMs) => {
  await using pool = await createTestPool(1);
  const node = await pool.add({}, { wait: false });
  pool.pause(0, "10m");
  pool.setTurn(1, turnMs);
  await pool.until(node.ready(), "3m");
  expect(node.health().reasons.map(({ code }) => code)).toContain("not-synced");
});

test.each([
  ["zone", {}],
  ["zone", { timeoutMs: 25_000 }],
  ["all", {}],
  ["all", { timeoutMs: 25_000 }],
] as const)("a leave hands over the scope %s after a pause of the machine: %j", async (scope, limit) => {
  const options = scope === "zone" ? {} : { tags: { zone: "a" }, levels: {} };
  const losses: string[] = [];
  const warn = (fields: { event?: string }, text: string) => fields.event === "not-handed-off" && losses.push(text);
  const logger = { trace() {}, debug() {}, info() {}, warn, error: warn };
  await using pool = await createTestPool({ nodes: [options, { ...options, logger }] });
  await pool.advance("5s");
  pool.pause(0, 10_500);
  for (let i = 0; i < 100; i++) await pool.nodes[1]!.shared.set(`key ${i}`, "x".repeat(500), { scope });
  const left = pool.nodes[1]!.leave(limit);
  await pool.advance(150);
  pool.pause(1, 8000);
  await pool.until(left);
  expect(losses).toEqual([]);
  await pool.advance("1s");
  expect(pool.nodes[0]!.shared.count({ scope })).toBe(100);
});
