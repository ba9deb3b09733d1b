/** The warning about lost data when the last member of a pool leaves. */
import type { HearsayNode } from "hearsay";
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";

const writes: readonly [string, (node: HearsayNode) => Promise<unknown>, number][] = [
  ["only own keys", (node) => node.state.set("load", 0.3), 0],
  ["own and shared keys", (node) => Promise.all([node.state.set("load", 0.3), node.shared.set("flag", true)]), 1],
  ["an own key and a counter", (node) => Promise.all([node.state.set("load", 0.3), node.counter("hits").add()]), 1],
];

test.each(writes)("a last member with %s", async (_data, write, count) => {
  const warnings: string[] = [];
  const warn = (_fields: object, message: string) => void warnings.push(message);
  await using pool = await createTestPool({
    nodes: [{ logger: { trace() {}, debug() {}, info() {}, warn, error: warn } }],
  });
  const node = pool.nodes[0]!;
  await pool.until(write(node));
  await pool.until(node.leave());
  expect(warnings).toEqual(Array(count).fill(expect.stringContaining("shared keys and counters may be lost")));
});
