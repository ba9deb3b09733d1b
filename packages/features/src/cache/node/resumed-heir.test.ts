/** The only heir of a leaving owner resumes from a stall while the leave waits for it. */
import { expect, test } from "vitest";
import { setUp } from "./testing/caches.ts";

test.each([0, 250, 500, 750])(
  "the heir keeps all entries, if its stall begins %i ms into a probe interval",
  async (ms) => {
    const { pool, write, read } = await setUp({ nodes: 2 });
    await write(0, "kept");
    await pool.advance(ms);
    pool.pause(1, "4s");
    await pool.until(pool.nodes[0]!.leave({ timeoutMs: 20_000 }));
    await pool.advance("1s");
    expect(await read(1)).toEqual(["kept"]);
  },
);
