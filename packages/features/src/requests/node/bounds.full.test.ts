/** The bounds on open calls and on their bytes, through the public API. */
import { expect, test } from "vitest";
import { codeOf, MiB, setUp, tally } from "../testing/request-pool.ts";

test("open calls and running handlers are bounded, also after their callers have given up", async () => {
  const { pool, a, held, end } = await setUp();
  const calls = Array.from({ length: 16_385 }, () => codeOf(a.request("b", "hold", 1, { timeoutMs: 1000 })));
  expect(tally(await pool.until(Promise.all(calls)))).toEqual({ TIMED_OUT: 16_384, OVERLOADED: 1 });
  expect((await end(a.request("b", "echo"))).code).toBe("OVERLOADED");
  held[0]!.reply();
  expect((await end(a.request("b", "echo"))).code).toBe("resolved");
});

test("large replies wait for a full connection, within a bound on bytes", async () => {
  const { pool, a, b, end, holding } = await setUp();
  const large = Buffer.alloc(4 * MiB - 100);
  b.handle("large", () => large);
  // Three fit the queue of the connection, and sixteen wait.
  const calls = Array.from({ length: 22 }, () => codeOf(a.request("b", "large")));
  expect(tally(await pool.until(Promise.all(calls)))).toEqual({ resolved: 19, REPLY_LOST: 3 });
  for (let i = 1; i <= 16; i++) {
    void codeOf(a.request("b", "hold", large));
    await holding(i);
  }
  expect((await end(a.request("b", "echo", large))).code).toBe("OVERLOADED");
});
