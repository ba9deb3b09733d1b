/** The warning about Express limiters that share a count, with the real express-rate-limit. */
import { type Options, rateLimit } from "express-rate-limit";
import { expressStore, type RateLimitOptions } from "hearsay/rate-limit";
import { createTestPool } from "hearsay/testing";
import { expect, onTestFinished, test, vi } from "vitest";

type Limit = Partial<Options> & { readonly own?: RateLimitOptions; readonly node?: number };
const by = (key: string) => ({ keyGenerator: () => key });
/** A process emits each text once, so each test has its own window. */
let windowMs = 60_000;

test.each<[string, Limit, Limit, [atStart: number, afterHits: number]]>([
  ["default keys", {}, {}, [1, 1]],
  ["a function as limit", {}, { limit: () => 7 }, [1, 1]],
  ["key generators with equal keys", by("client"), {}, [0, 1]],
  ["key generators with different keys", by("a"), by("b"), [0, 0]],
  ["equal limits", {}, { limit: 100 }, [0, 0]],
  ["different windows", {}, { windowMs: 1000 }, [0, 0]],
  ["one prefix", {}, { own: { prefix: "login" } }, [0, 0]],
  ["equal prefixes", { own: { prefix: "all" } }, { own: { prefix: "all" } }, [0, 0]],
  ["different rings", {}, { own: { tags: { role: "web" } } }, [0, 0]],
  ["different nodes", {}, { node: 1 }, [0, 0]],
])("two limiters with %s", async (_, first, second, expected) => {
  await using pool = await createTestPool(2);
  const emit = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => emit.mockRestore());
  windowMs++;
  const hits = [first, second].map(({ own, node = 0, ...options }, i) => {
    const store = expressStore(pool.nodes[node]!, own);
    rateLimit({ windowMs, limit: i === 0 ? 100 : 5, ...options, store });
    return () => store.increment(String(options.keyGenerator?.({} as never, {} as never) ?? "client"));
  });
  const atStart = emit.mock.calls.length;
  for (const hit of [...hits, ...hits]) await pool.until(hit());
  expect([atStart, emit.mock.calls.length]).toEqual(expected);
  for (const call of emit.mock.calls)
    expect(call).toMatchObject([expect.stringContaining("prefix"), { code: "HEARSAY_SHARED_COUNT" }]);
});
