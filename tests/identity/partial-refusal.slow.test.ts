/** A node that only some members accept stays ready, and names a refusing member for as long as that member refuses it. */
import { createTestPool, type TestPool } from "hearsay/testing";
import { expect, test } from "vitest";

test.each<[string, (pool: TestPool) => unknown]>([
  ["releases the name", (pool) => pool.nodes[0]!.identity.forget("node-1")],
  ["crashes", (pool) => pool.crash(0)],
])("the warning after a lost key ends when the refusing member %s", async (_, end) => {
  const signed = { signedClaims: "enforce", identityFile: "/identity" } as const;
  await using pool = await createTestPool({ disk: "memory", nodes: [signed, signed] });
  pool.crash(1);
  pool.disk(1).remove(signed.identityFile);
  await pool.until(() => pool.nodes[0]!.alive().length === 0);
  const node = await pool.restart(1, { wait: false });
  const refusals = () => node.health().reasons.filter(({ code }) => code === "refused");
  await pool.advance("20s");
  expect(refusals()).toMatchObject([{ severity: "not-ready" }]);

  // The newcomer has never seen the lost key.
  await pool.add(signed, { wait: false });
  await pool.advance("40s");
  const message = expect.stringMatching(/^"node-0" is rejecting this node: .*identity forget/);
  expect(refusals()).toEqual([{ code: "refused", severity: "warning", message }]);
  expect(node.health().ready).toBe(true);

  await end(pool);
  await pool.until(() => refusals().length === 0, "2m");
});
