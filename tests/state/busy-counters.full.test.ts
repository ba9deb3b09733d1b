/** Totals stay fresh when so many members add that most buckets differ in each anti-entropy round. */
import type { HearsayNode } from "hearsay";
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";
import { counterHistory } from "../counter-history.ts";

const MEMBERS = 40;
const aged = { stateFile: "/state", disk: { "/state.log": counterHistory(500, 1) } };
const totalAt = (node: HearsayNode) => Number(node.counter("requests").value());
const meanBytesSent = (nodes: readonly HearsayNode[]) =>
  nodes.reduce((sum, node) => sum + node.stats().stateBytesSent, 0) / nodes.length;

test.each([
  ["a new pool", () => ({})],
  ["two zones", (i: number) => ({ tags: { zone: `z${i % 2}` } })],
  ["a pool with former processes", () => aged],
])("in %s, totals are at most 2 s old while all members add", async (_, optionsOf) => {
  const nodes = Array.from({ length: MEMBERS }, (_, i) => optionsOf(i));
  await using pool = await createTestPool({ disk: "memory", nodes });
  const seconds = 10;
  for (let i = 0; i < seconds * MEMBERS; i++) {
    await pool.until(pool.nodes[i % MEMBERS]!.counter("requests").add());
    await pool.advance(1000 / MEMBERS);
  }
  const meanTotal = pool.nodes.reduce((sum, node) => sum + totalAt(node), 0) / MEMBERS;
  expect(seconds - meanTotal / MEMBERS).toBeLessThan(2);

  // Only the first delta of a process names its member.
  await pool.advance("10s");
  const parts = pool.nodes.flatMap((node) => pool.nodes.map(({ name }) => node.counter("requests").contribution(name)));
  expect(new Set(parts)).toEqual(new Set([BigInt(seconds)]));
});

test("members that each change many counters leave most of a thin link free", async () => {
  await using pool = await createTestPool(60);
  const bytesPerSecond = 32_000;
  for (const i of pool.nodes.keys()) pool.setLink(i, { bytesPerSecond });
  const before = meanBytesSent(pool.nodes);
  const seconds = 8;
  for (let second = 0; second < seconds; second++) {
    for (const node of pool.nodes) for (let i = 0; i < 12; i++) await node.counter(`requests/${i}`).add();
    await pool.advance("1s");
  }
  expect((meanBytesSent(pool.nodes) - before) / seconds).toBeLessThan(0.4 * bytesPerSecond);
});

test("members that add on a nearly full link reduce their traffic, and then suspect no peer", async () => {
  await using pool = await createTestPool(50);
  await pool.advance("20s");
  const bytesPerSecond = 6000;
  const suspects: string[] = [];
  const failed: string[] = [];
  for (const [i, node] of pool.nodes.entries()) {
    pool.setLink(i, { bytesPerSecond });
    node.on("member-suspect", ({ name }) => suspects.push(name));
    node.on("member-failed", ({ name }) => failed.push(name));
  }
  const seconds = 10;
  async function addSteadily() {
    for (let second = 0; second < seconds; second++) {
      for (const node of pool.nodes)
        for (let i = 0; i < 3; i++) await node.counter(`requests/${(second + i) % 5}`).add();
      await pool.advance("1s");
    }
  }
  await addSteadily();
  // Until the first late answers, the members overfill the link: see the limits in the counters' README.
  expect(new Set(suspects.splice(0)).size).toBeLessThanOrEqual(3);
  const before = meanBytesSent(pool.nodes);
  await addSteadily();
  expect((meanBytesSent(pool.nodes) - before) / seconds).toBeLessThan(0.75 * bytesPerSecond);
  expect(suspects).toEqual([]);
  await pool.until(() => pool.nodes.every((node) => Number(node.counter("requests/0").value()) === 12 * 50), "30s");
  expect(failed).toEqual([]);
});
