/** Tests the buffers between the changes of keys and their readers. */

import { expect, test } from "vitest";
import { createTestPool } from "../../packages/hearsay/src/test-pool/index.ts";

// The HTTP API starts again with all keys at the first `dropped`, so it would never reach the last key.
test("a watch reports skipped changes only after its initial keys", async () => {
  await using pool = await createTestPool(1);
  const { state } = pool.nodes[0]!;
  for (const key of ["a", "b"]) await state.set(key, 0);
  const changes = state.watch("", { initial: true })[Symbol.asyncIterator]();
  for (let i = 0; i < 1030; i++) await state.set("busy", i);
  for (const expected of [
    { key: "a", dropped: 0 },
    { key: "b", dropped: 0 },
    { key: "busy", dropped: 5 },
  ])
    expect((await pool.until(changes.next())).value).toMatchObject(expected);
});
