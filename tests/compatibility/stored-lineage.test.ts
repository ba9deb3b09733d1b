/**
 * Later versions must read a state file with a lineage and the deletion of an absent key. `stored-lineage/state` was saved in a test pool, 65 s after its
 * start, by a member that was cut off.
 */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { decodeSnapshot } from "../../packages/features/src/state/protocol/codec/snapshot.ts";
import { createTestPool } from "../../packages/hearsay/src/test-pool/index.ts";

const file = new Uint8Array(readFileSync(new URL("stored-lineage/state", import.meta.url)));

test("the keys are restored, and the deletion wins against an earlier write", async () => {
  await using pool = await createTestPool({ disk: "memory", nodes: 1 });
  await pool.nodes[0]!.shared.set("absent", 3);
  await pool.advance("2m");
  await pool.add({ stateFile: "/state", disk: { "/state": file } });
  await pool.advance("3s");
  for (const { shared } of pool.nodes)
    expect(shared.entries()).toMatchObject([
      { key: "confirmed", value: 1 },
      { key: "unconfirmed", value: 2 },
    ]);
});

test("the lineage is read", () => {
  const start = file.indexOf(10) + 1;
  const { sharedBytes } = JSON.parse(new TextDecoder().decode(file.subarray(0, start)));
  const { lineage } = decodeSnapshot(file.subarray(start, start + sharedBytes), 99);
  expect(lineage).toMatchObject({ name: "node-0", gapFromMs: undefined, unconfirmed: ["unconfirmed"] });
});
