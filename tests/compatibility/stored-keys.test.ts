/** Later versions must read the first format of the key log. The node that wrote `stored-keys/` saved two keys, changed further ones, and was killed. */
import { readFileSync } from "node:fs";
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";

test("a state file with its key log", async () => {
  const read = (name: string) => readFileSync(new URL(`stored-keys/${name}`, import.meta.url));
  const disk = { "/state": read("state"), "/state.keys": read("state.keys") };
  await using pool = await createTestPool({ disk: "memory", nodes: [{ stateFile: "/state", disk }] });
  const node = pool.nodes[0]!;
  expect(node.shared.entries().map(({ key, value }) => [key, value])).toEqual([
    ["bytes", Buffer.of(0, 10, 255)],
    ["logged", { text: "é" }],
    ["saved", 1],
  ]);
  expect(node.health().reasons).toEqual([]);
});
