/** Without a deadline, only a lack of progress ends the transfers of a leave. */
import { STALLED_MS } from "@hearsay/node/port/stop";
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";
import { metric, storeOf } from "../../packages/features/src/rate-limit/node/testing/stores.ts";

test("a leave over a slow link goes on while its counts arrive", async () => {
  await using pool = await createTestPool(2);
  const [leaver, heir] = [pool.nodes[0]!, pool.nodes[1]!];
  const store = storeOf(leaver, 3_600_000);
  storeOf(heir, 3_600_000);
  await pool.advance("3s");
  const keys = Array.from({ length: 4200 }, (_, i) => `key-${i}`);
  const own = keys.filter((key) => leaver.owner(store.prefix + key)!.name === leaver.name);
  await pool.until(Promise.all(own.map(store.increment)));
  pool.setLink(0, { bytesPerSecond: 13_000 });
  const began = pool.now();
  await pool.until(leaver.leave());
  expect(metric(heir, "rate_limit_keys")).toBe(own.length);
  expect(pool.now() - began).toBeGreaterThan(STALLED_MS);
});
