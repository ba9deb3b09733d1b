/** Requests through the public API, in the test pool. */
import type { HearsayNode } from "hearsay";
import { expect, test } from "vitest";
import { codeOf, MiB, setUp } from "../testing/request-pool.ts";

test.each([
  ["an open network", {}, {}],
  ["an MTU of 1,280", {}, { mtu: 1280 }],
  ["TCP only", {}, { blocksUdp: true }],
  ["encryption and signed claims", { keys: [new Uint8Array(16)], signedClaims: "enforce" }, {}],
] as const)("values of all sizes arrive with %s", async (_, options, link) => {
  const { pool, a, b } = await setUp(options);
  pool.setLink(1, link);
  await pool.advance("15s");
  b.handle("who", (_, { from }) => from);
  expect(await pool.until(a.request("b", "who"))).toBe("a");
  for (const value of [undefined, null, "é".repeat(2000), { deep: [{ bytes: Buffer.from("x") }] }])
    expect(await pool.until(a.request("b", "echo", value))).toEqual(value);
  const large = Buffer.alloc(4 * MiB, "abc");
  expect(large.equals(await pool.until(a.request<Buffer>("b", "echo", large)))).toBe(true);
});

test("each refusal has its code, and comes at once", async () => {
  const { pool, a, b, end } = await setUp();
  await pool.add({ name: "plain", state: false });
  await pool.until(pool.nodes[2]!.leave());
  await pool.until(() => a.member("plain") !== undefined && a.member("c")?.status === "left");
  b.handle("cycle", () => globalThis);
  b.handle("huge", () => Buffer.alloc(5 * MiB));
  b.handle("closed", () => 1).close();
  const calls: [string, Parameters<HearsayNode["request"]>][] = [
    ["UNKNOWN_MEMBER", ["nobody", "echo"]],
    ["MEMBER_GONE", ["c", "echo"]],
    ["OLD_MEMBER", ["plain", "echo"]],
    ["NO_HANDLER", ["b", "closed"]],
    ["NO_HANDLER", ["b", "constructor"]],
    ["HANDLER_FAILED", ["b", "cycle"]],
    ["HANDLER_FAILED", ["b", "huge"]],
    ["BAD_VALUE", ["b", "echo", /a/]],
    ["VALUE_TOO_LARGE", ["b", "echo", Buffer.alloc(5 * MiB)]],
    ["BAD_KEY_NAME", ["b", "é".repeat(128)]],
    ["BAD_OPTION", ["b", "echo", 1, { timeoutMs: 0 }]],
    ["BAD_OPTION", [a.local() as never, "echo"]],
    ["ABORTED", ["b", "echo", 1, { signal: AbortSignal.abort() }]],
  ];
  for (const [code, args] of calls) {
    const ended = await end(a.request(...args));
    expect([ended.code, ended.ms < 50]).toEqual([code, true]);
  }
  expect(await codeOf(pool.nodes[3]!.request("b", "echo"))).toBe("UNSUPPORTED");
  expect(() => b.handle("echo", () => {})).toThrow(expect.objectContaining({ code: "ALREADY_OPEN" }));
  const errors = a.metrics().find(({ name }) => name === "hearsay_request_errors_total")!;
  expect(errors.samples).toContainEqual(expect.objectContaining({ labels: { code: "NO_HANDLER" }, value: 2 }));
});

test("the error of a handler arrives as the cause, also that of a nested request", async () => {
  const { pool, a, b } = await setUp();
  b.handle("nested", () => b.request("c", "missing"));
  b.handle("odd", () => Promise.reject(null));
  await expect(pool.until(a.request("b", "nested"))).rejects.toMatchObject({
    code: "HANDLER_FAILED",
    message: expect.stringMatching(/^request "nested" to "b": the handler threw: request "missing" to "c": /),
    cause: { code: "NO_HANDLER" },
  });
  await expect(pool.until(a.request("b", "odd"))).rejects.toMatchObject({ cause: { message: "null" } });
});

test("a request to the node itself copies its values", async () => {
  const { pool, b } = await setUp();
  const value = { list: [Buffer.of(1)] };
  const call = b.request("b", "echo", value);
  value.list[0]!.fill(2);
  expect(await pool.until(call)).toEqual({ list: [Buffer.of(1)] });
});

test.each([0, 1])("an abort and the time limit end the call, and reach the handler (caller %i)", async (caller) => {
  const { pool, held, end, holding } = await setUp();
  const node = pool.nodes[caller]!;
  const controller = new AbortController();
  const aborted = [1, 2].map(() => codeOf(node.request("b", "hold", 1, { signal: controller.signal })));
  await holding(2);
  const signals = held.map(({ context }) => context.signal);
  controller.abort();
  expect(await Promise.all(aborted)).toEqual(["ABORTED", "ABORTED"]);
  await pool.until(() => signals.every((signal) => signal.reason?.code === "ABORTED"), 200);
  const { code, ms } = await end(node.request("b", "hold", 1, { timeoutMs: 3000 }));
  expect([code, Math.round(ms / 200)]).toEqual(["TIMED_OUT", 15]);
  await pool.advance(100);
  expect(held[2]!.context.signal.aborted).toBe(true);
});

test("the time limit reaches the handler although the caller is cut off", async () => {
  const { pool, a, held, holding } = await setUp();
  void codeOf(a.request("b", "hold", 1, { timeoutMs: 500 }));
  await holding();
  pool.partition([0]);
  await pool.advance(700);
  expect(held[0]!.context.signal.reason).toMatchObject({ code: "TIMED_OUT" });
});

test("the abort of a large request does not overtake it", async () => {
  const { pool, a, held } = await setUp();
  await pool.until(a.request("b", "echo"));
  pool.pause(1, 500);
  const controller = new AbortController();
  void codeOf(a.request("b", "hold", Buffer.alloc(4 * MiB), { signal: controller.signal }));
  await pool.advance(1);
  controller.abort();
  await pool.advance("2s");
  expect(held.filter(({ context }) => !context.signal.aborted)).toEqual([]);
});

test("after a crash, sent requests are lost, and later ones have run no handler", async () => {
  const { pool, a, end, holding } = await setUp();
  const call = a.request("b", "hold");
  await holding();
  pool.crash(1);
  expect(await end(call)).toEqual({ code: "REPLY_LOST", ms: expect.closeTo(0, -2) });
  expect((await end(a.request("b", "echo"))).code).toBe("UNREACHABLE");
  await pool.until(() => a.member("b")?.status === "failed");
  expect(await end(a.request("b", "echo"))).toEqual({ code: "MEMBER_GONE", ms: 0 });
  (await pool.restart(1)).handle("echo", () => "new");
  await pool.until(() => a.member("b")?.status === "alive");
  expect(await pool.until(a.request("b", "echo"))).toBe("new");
});

test("a power cut ends the call when the member fails, long before its time limit", async () => {
  const { pool, a, end, holding } = await setUp();
  const call = a.request("b", "hold", 1, { timeoutMs: 600_000 });
  await holding();
  pool.crash(1, { powerCut: true });
  expect((await end(call)).code).toBe("REPLY_LOST");
});

test("a reply to an earlier process of the caller answers no new request", async () => {
  const { pool, a, held, holding } = await setUp();
  void codeOf(a.request("b", "hold"));
  await holding();
  pool.crash(0, { powerCut: true });
  const call = (await pool.restart(0)).request("b", "hold");
  await holding(2);
  expect(held.map(({ context }) => context.signal.reason?.code)).toEqual(["REPLY_LOST", undefined]);
  held[0]!.reply("old");
  await pool.advance(100);
  held[1]!.reply("new");
  expect(await pool.until(call)).toBe("new");
});

test("a connection ends when its peer restarts, and not by the next request", async () => {
  const { pool, a, end, holding } = await setUp();
  const call = a.request("b", "hold", 1, { timeoutMs: 60_000 });
  const lost = codeOf(call);
  await holding();
  await pool.advance("3s");
  pool.crash(1, { powerCut: true });
  let hasRestarted = false;
  a.on("member-restart", () => (hasRestarted = true));
  (await pool.restart(1)).handle("echo", () => "new");
  await pool.until(() => hasRestarted);
  expect([(await end(a.request("b", "echo"))).code, await lost]).toEqual(["resolved", "REPLY_LOST"]);
});

test("a batch under way survives the removal of its key", async () => {
  const [old, fresh] = [1, 2].map((byte) => new Uint8Array(16).fill(byte)) as [Uint8Array, Uint8Array];
  const { pool, b } = await setUp({ keys: [fresh, old] });
  const caller = await pool.add({ keys: [old, fresh] });
  await pool.until(() => b.member(caller.name) !== undefined);
  await pool.until(caller.request("b", "echo"));
  pool.partition([3]);
  const call = caller.request("b", "echo", "sealed with the old key");
  const removal = b.keys.remove(old);
  await pool.advance(400);
  pool.heal();
  expect(await pool.until(call)).toBe("sealed with the old key");
  expect((await pool.until(removal)).messages.b).toBeUndefined();
});

test("a short pause delays a request, and a slow handler keeps its connection", async () => {
  const { pool, a, held, holding } = await setUp();
  pool.pause(1, "1s");
  const call = a.request("b", "hold", 1, { timeoutMs: 200_000 });
  await holding();
  await pool.advance("150s");
  held[0]!.reply("late");
  expect([await pool.until(call), held.length]).toEqual(["late", 1]);
});

test("a leave waits for open requests for a limited time, and refuses new ones", async () => {
  const { pool, a, b, held, end, holding } = await setUp();
  const [quick, slow] = [a.request("b", "hold"), codeOf(a.request("b", "hold", null, { timeoutMs: 20_000 }))];
  await holding(2);
  const left = b.leave();
  await pool.advance(300);
  expect((await end(a.request("b", "echo"))).code).toBe("MEMBER_GONE");
  a.handle("help", () => "helped");
  expect(await pool.until(b.request("a", "help"))).toBe("helped");
  held[0]!.reply("done");
  expect(await pool.until(quick)).toBe("done");
  await pool.advance(6500);
  expect(await pool.until(codeOf(b.request("a", "echo")))).toBe("LEFT");
  await pool.until(left);
  expect([await pool.until(slow), held[1]!.context.signal.aborted]).toEqual(["REPLY_LOST", true]);
});

test.each([0, 20, 240, 480, 499])("a leave loses no request whose handler takes %i ms", async (ms) => {
  const { pool, a, b } = await setUp();
  const ran = new Set<unknown>();
  const due: { at: number; reply(id: unknown): void }[] = [];
  b.handle("work", (id) => ran.add(id) && new Promise((reply) => due.push({ at: pool.now() + ms, reply })));
  await pool.until(a.request("b", "echo"));
  const calls: Promise<string>[] = [];
  for (let id = 0; id < 900; id++) {
    if (id === 20) void b.leave();
    calls.push(codeOf(a.request("b", "work", id)));
    while (due.length > 0 && due[0]!.at <= pool.now()) due.shift()!.reply(id);
    await pool.advance(1);
  }
  const codes = await pool.until(Promise.all(calls));
  expect(codes).toEqual(codes.map((_, id) => (ran.has(id) ? "resolved" : "MEMBER_GONE")));
  expect([ran.size > 10, a.member("b")!.status]).toEqual([true, "left"]);
});

test("a leave is announced when its large replies are written", async () => {
  const { pool, a, b, held, holding } = await setUp();
  const calls = [1, 2].map(() => codeOf(a.request("b", "hold")));
  await holding(2);
  pool.pause(0, 1500);
  const left = b.leave();
  for (const { reply } of held) reply(Buffer.alloc(2 * MiB));
  await pool.advance(1400);
  expect(pool.nodes[2]!.member("b")!.status).toBe("alive");
  expect(await pool.until(Promise.all(calls))).toEqual(["resolved", "resolved"]);
  await pool.until(left);
});

test("the successor of a member that has left gets requests", async () => {
  const { pool, a, b } = await setUp();
  await pool.until(a.request("b", "echo"));
  await pool.until(b.leave());
  (await pool.restart(1)).handle("echo", () => "new");
  await pool.until(() => a.member("b")?.status === "alive");
  expect(await pool.until(a.request("b", "echo"))).toBe("new");
});

test("a close ends calls and handlers", async () => {
  const { pool, b, held, holding } = await setUp();
  const calls = [b.request("b", "hold")];
  await holding();
  calls.push(b.request("a", "echo"));
  const codes = Promise.all(calls.map(codeOf));
  await pool.until(b.close());
  held[0]!.reply();
  expect([await codes, held[0]!.context.signal.reason.code]).toEqual([["CLOSED", "CLOSED"], "CLOSED"]);
});
