/** Two rejected writes of one key. `late-deletes.full.test.ts` has the cases with a single write. */
import { expect, test } from "vitest";
import { codeOf, setUp } from "./testing/caches.ts";

test("a second rejected write removes a value that the open repetition of the first one spares", async () => {
  const { pool, caches, read, write, keyAt } = await setUp();
  const key = keyAt(2);
  const tryDelete = () => pool.until(codeOf(caches[0].delete(key)));
  await write(0, "old", [key]);
  pool.cut(0, 2);
  expect(await tryDelete()).toBe("TIMED_OUT");
  await pool.advance("12s");
  await write(1, "between", [key]);
  expect(await tryDelete()).toBe("TIMED_OUT");
  pool.heal();
  await pool.advance("15s");
  expect(await read(1, [key])).toEqual([undefined]);
});
