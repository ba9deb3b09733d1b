/** Process ids and the confirmed leave, through the public API. `test-pool/restarts.full.test.ts` has the cases with faults. */
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";

test("a restart gives each other member one member-restart, with the new process id", async () => {
  await using pool = await createTestPool({ nodes: 3 });
  await pool.advance("2s");
  const first = pool.nodes[0]!.local().processId;
  const seen: (string | undefined)[] = [];
  for (const node of pool.nodes.slice(1)) node.on("member-restart", ({ processId }) => seen.push(processId));
  const { processId } = (await pool.restart(0)).local();
  await pool.advance("5s");
  expect(processId).not.toBe(first);
  expect(seen).toEqual([processId, processId]);
});

test("a leave ends as soon as all members have confirmed it", async () => {
  await using pool = await createTestPool({ nodes: 3 });
  const from = pool.now();
  await pool.until(pool.nodes[0]!.leave());
  expect(pool.now() - from).toBeLessThan(600);
  expect(pool.nodes.slice(1).map((node) => node.member("node-0")?.status)).toEqual(["left", "left"]);
});
