/** With a state file, a kill loses no change whose call has resolved. */
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";

const stateFile = "/data/state";

test.each(["reset", "expiry"])("additions after a counter's %s survive", async (ending) => {
  await using pool = await createTestPool({ disk: "memory", nodes: [{ stateFile }] });
  const node = pool.nodes[0]!;
  await node.counter("today").add(100, ending === "expiry" ? { ttl: 25_000 } : {});
  await pool.advance("21s");
  if (ending === "reset") await node.counter("today").delete();
  await pool.advance("12s");
  await node.counter("today").add(1);
  await node.counter("orders").add(7);
  const next = await pool.restart(0);
  expect([next.counter("today").value(), next.counter("orders").value()]).toEqual([1n, 7n]);
  expect(next.health().reasons).toEqual([]);
});
