/** Requests over real sockets, with both kinds of node. */

import { afterEach, describe, expect, test } from "vitest";
import { Nodes, outcome, variants } from "../../../../node/src/testing/variants.ts";

describe.each(variants)("$where", (variant) => {
  const here = test.skipIf(variant.missing);
  const nodes = new Nodes(variant);
  afterEach(() => nodes.close());

  here("each request runs its handler once, and gets its own reply", async () => {
    const [a, b] = await nodes.pool(["a", "b"], () => ({ keys: [new Uint8Array(16)] }));
    let runs = 0;
    b.handle("echo", (value, { from }) => ({ value, from, run: runs++ }));
    const values = Array.from({ length: 2000 }, (_, i) => [i, Buffer.from(`${i}`)]);
    const replies = await Promise.all(values.map((value, i) => (i % 2 ? a : b).request("b", "echo", value)));
    expect(replies).toMatchObject(values.map((value, i) => ({ value, from: i % 2 ? "a" : "b" })));
    expect(runs).toBe(2000);
    const large = Buffer.alloc(4 * 1024 * 1024, "abc");
    expect(large.equals((await a.request<{ value: Buffer }>("b", "echo", large)).value)).toBe(true);
    expect(await outcome(() => a.request("b", "missing"))).toBe("NO_HANDLER");
  });

  here("a request whose time ends while the main thread is blocked runs no handler", async () => {
    const [a, b] = await nodes.pool(["a", "b"]);
    let runs = 0;
    b.handle("block", () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300));
    b.handle("count", () => ++runs);
    await a.request("b", "count");
    const blocked = a.request("b", "block");
    expect(await outcome(() => a.request("b", "count", 1, { timeoutMs: 100 }))).toBe("TIMED_OUT");
    await blocked;
    expect(await a.request("b", "count")).toBe(2);
  });

  here("an abort, a leave and a close reach the other side", async () => {
    const [a, b, c] = await nodes.pool(["a", "b", "c"]);
    const signals: AbortSignal[] = [];
    for (const node of [b, c]) node.handle("hold", (_, { signal }) => new Promise(() => signals.push(signal)));
    const controller = new AbortController();
    const calls = [outcome(() => a.request("b", "hold", 1, { signal: controller.signal }))];
    await expect.poll(() => signals.length).toBe(1);
    controller.abort();
    await expect.poll(() => signals[0]!.aborted).toBe(true);
    const options = { timeoutMs: 60_000 };
    for (const [from, to] of [
      [a, "b"],
      [a, "c"],
      [b, "c"],
    ] as const)
      calls.push(outcome(() => from.request(to, "hold", 1, options)));
    await expect.poll(() => signals.length).toBe(4);
    await b.close();
    await c.leave();
    expect(await Promise.all(calls)).toEqual(["ABORTED", "REPLY_LOST", "REPLY_LOST", "CLOSED"]);
    expect(signals.every(({ aborted }) => aborted)).toBe(true);
  });
});
