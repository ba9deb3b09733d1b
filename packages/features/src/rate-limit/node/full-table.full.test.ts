/** The leave of a member whose table is full, and the limit of remembered counts. */
import { createTestPool } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";
import { metric, storeOf } from "./testing/stores.ts";

test.each([
  ["moves all counts", undefined],
  ["with a deadline moves the highest counts, and counts the rest", 400],
])("with 500,000 keys a leave ends within a second, and %s", async (_, timeoutMs) => {
  const pool = await createTestPool(2);
  onTestFinished(() => pool.close());
  const [leaver, heir] = [pool.nodes[0]!, pool.nodes[1]!];
  const store = storeOf(leaver, 3_600_000);
  await pool.advance("5s");
  const blocked = Array.from({ length: 1000 }, (_, i) => `blocked-${i}`);
  for (let i = 0; i < 499_000; i += 1000) await Promise.all(blocked.map((_, n) => store.increment(`${i + n}`)));
  for (let i = 0; i < 5; i++) await Promise.all(blocked.map(store.increment));
  const heirStore = storeOf(heir, 3_600_000);
  const began = pool.now();
  await pool.until(leaver.leave(timeoutMs === undefined ? {} : { timeoutMs }));
  expect(pool.now() - began).toBeLessThan(1000);
  const [moved, leftBehind] = [metric(heir, "rate_limit_keys"), metric(heir, "rate_limit_keys_left_behind_total")];
  expect(leftBehind > 0).toBe(timeoutMs !== undefined);
  // A batch that is unconfirmed at the deadline counts as left behind, although it arrives.
  expect([500_000, 501_024]).toContain(moved + leftBehind);
  expect([metric(leaver, "rate_limit_keys_left_behind_total"), metric(leaver, "rate_limit_remembered_keys")]).toEqual([
    leftBehind,
    50_000,
  ]);
  const counts = await pool.until(Promise.all(blocked.map(heirStore.get)));
  expect(new Set(counts.map((count) => count?.totalHits))).toEqual(new Set([5]));
});
