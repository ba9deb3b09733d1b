/** A change with `wait` resolves when each member that serves has it, and rejects if that is not known in time. */
import type { HearsayNode, NodeOptions } from "hearsay";
import { schedule } from "hearsay/app";
import { createTestPool } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";
import { valueFor } from "../node-swarm/checker.ts";

const wait = { wait: true } as const;

async function start(nodes: number | NodeOptions[]) {
  const pool = await createTestPool(typeof nodes === "number" ? nodes : { nodes });
  onTestFinished(() => pool.close());
  await pool.advance("5s");
  /** Reads each other node at the instant at which the call resolves. */
  const seenAfter = (call: Promise<unknown>, read: (node: HearsayNode) => unknown, readers = pool.nodes.slice(1)) =>
    pool.until(call.then(() => readers.map(read)));
  /** The error of a call, and the time until it. */
  async function failureOf(call: Promise<unknown>) {
    const began = pool.now();
    const { code, message } = await pool.until(call.then(() => ({ code: "resolved", message: "" })).catch((e) => e));
    return { code, message, ms: pool.now() - began };
  }
  return { pool, writer: pool.nodes[0]!, seenAfter, failureOf };
}

test.each([{}, { signedClaims: "enforce" as const }])(
  "each kind of change is on all members when its call resolves: %o",
  async (options) => {
    const { pool, writer, seenAfter } = await start([options, options, options, options]);
    pool.setLink(3, { delayMs: 30 });
    const all = (value: unknown) => [value, value, value];
    const shared = (node: HearsayNode) => node.shared.get("k");
    const own = (node: HearsayNode) => node.state.of(writer.name).get("k");
    const total = (node: HearsayNode) => node.counter("c").value();
    expect(await seenAfter(writer.shared.set("k", 1, wait), shared)).toEqual(all(1));
    expect(await seenAfter(writer.shared.delete("k", wait), shared)).toEqual(all(undefined));
    expect(await seenAfter(writer.state.set("k", 2, wait), own)).toEqual(all(2));
    expect(await seenAfter(writer.state.delete("k", wait), own)).toEqual(all(undefined));
    for (let i = 1n; i <= 30n; i++) expect(await seenAfter(writer.counter("c").add(1, wait), total)).toEqual(all(i));
    expect(await seenAfter(writer.counter("c").delete(wait), total)).toEqual(all(0n));
  },
);

test("a write takes one round trip on open connections", async () => {
  const { pool, writer, failureOf } = await start(5);
  await pool.until(writer.shared.set("k", 0, wait));
  const request = await failureOf(writer.request("node-1", "none"));
  const write = await failureOf(writer.shared.set("k", 1, wait));
  expect(write.code).toBe("resolved");
  expect(write.ms).toBeLessThanOrEqual(request.ms + 1);
});

test("writes beyond the budget of a thin link are confirmed after their transfer", async () => {
  const { pool, writer, seenAfter } = await start(3);
  pool.setLink(2, { delayMs: 20, bytesPerSecond: 100_000 });
  await pool.advance("5s");
  const values = Array.from({ length: 4 }, (_, i) => new Uint8Array(50_000).fill(i));
  const calls = Promise.all(
    values.map((value, i) => writer.shared.set(`k/${i}`, value, { ...wait, timeoutMs: 20_000 })),
  );
  expect(await seenAfter(calls, (node) => node.shared.count())).toEqual([4, 4]);
});

test("thousands of calls at once share their questions", async () => {
  const { writer, seenAfter } = await start(3);
  const calls = Promise.all(Array.from({ length: 3000 }, (_, i) => writer.shared.set(`k/${i}`, i, wait)));
  expect(await seenAfter(calls, (node) => node.shared.count())).toEqual([3000, 3000]);
});

test("a logout reaches the members that have the session, also if this member does not", async () => {
  const { pool, writer, seenAfter } = await start(2);
  await pool.nodes[1]!.shared.set("session", "x".repeat(20_000));
  await pool.advance(1);
  expect(writer.shared.get("session")).toBeUndefined();
  expect(await seenAfter(writer.shared.delete("session", wait), (node) => node.shared.count())).toEqual([0]);
});

test("flow control delays no write with wait", async () => {
  const { writer, seenAfter } = await start([{ state: { flow: {} } }, { state: { flow: {} } }]);
  for (let i = 0; i < 500; i++) await writer.state.set(`k/${i}`, i);
  const read = (node: HearsayNode) => node.state.of(writer.name).get("last");
  expect(await seenAfter(writer.state.set("last", 1, wait), read)).toEqual([1]);
});

test("a member that only a third one reaches confirms through that one", async () => {
  const { pool, writer, seenAfter } = await start(3);
  pool.cut(0, 2);
  expect(await seenAfter(writer.shared.set("k", 1, wait), (node) => node.shared.get("k"))).toEqual([1, 1]);
});

test("a member counts during its graceful stop, and its leave delays no call", async () => {
  const { pool, writer, seenAfter, failureOf } = await start(3);
  const leaver = pool.nodes[2]!;
  let endRun = () => {};
  schedule(leaver, "export", { everyMs: 1000 }, () => new Promise<void>((resolve) => (endRun = resolve)));
  pool.setLink(2, { delayMs: 30 });
  await pool.advance("3s");
  const left = leaver.leave();
  await pool.until(() => writer.alive().length === 1);
  expect(await seenAfter(writer.shared.set("k", 1, wait), (node) => node.shared.get("k"))).toEqual([1, 1]);
  expect(await seenAfter(writer.shared.delete("k", wait), (node) => node.shared.count())).toEqual([0, 0]);
  endRun();
  for (let i = 0; i < 20; i++) {
    expect((await failureOf(writer.shared.set("k", i, wait))).ms).toBeLessThan(250);
    await pool.advance(20);
  }
  await pool.until(left);
});

test("a ready member counts although a Serf agent prolongs its start", async () => {
  const { pool, writer, seenAfter } = await start([{}, {}, { state: false }]);
  const newcomer = await pool.add({}, { wait: false });
  pool.setLink(3, { delayMs: 30 });
  await pool.until(newcomer.ready());
  await pool.advance(100);
  expect(await seenAfter(writer.shared.set("k", 1, wait), (node) => node.shared.get("k"), [newcomer])).toEqual([1]);
  expect(writer.alive().map(({ name }) => name)).not.toContain(newcomer.name);
});

test("a member that still fetches the data delays no call, also after a ready process of its name", async () => {
  const { pool, writer, failureOf } = await start([{}, {}, { state: false }]);
  for (let i = 0; i < 20; i++) await writer.shared.set(`k/${i}`, valueFor(i, 5000));
  await pool.until((await pool.add({}, { wait: false })).ready());
  await pool.advance(600);
  pool.crash(3);
  pool.setLink(3, { delayMs: 200, bytesPerSecond: 10_000 });
  const newcomer = await pool.restart(3, { wait: false });
  await pool.advance("2s");
  for (let i = 0; i < 10; i++) {
    expect((await failureOf(writer.shared.set("k", i, wait))).ms).toBeLessThan(50);
    await pool.advance(200);
  }
  expect([writer.member(newcomer.name)!.status, newcomer.health().ready]).toEqual(["alive", false]);
});

test("a member that drops out of alive() no longer counts, and neither does one without replicated data", async () => {
  const { pool, writer, failureOf } = await start([{}, {}, {}, { state: false }]);
  pool.pause(2, "60s");
  expect(await failureOf(writer.shared.set("k", 1, { ...wait, timeoutMs: 20_000 }))).toMatchObject({
    code: "resolved",
  });
  expect(writer.alive().map(({ name }) => name)).toEqual(["node-1", "node-3"]);
});

test("a lone node resolves at once, also after the crashes of all others", async () => {
  const { pool, writer, failureOf } = await start(3);
  pool.crash(1);
  pool.crash(2);
  expect(await failureOf(writer.shared.set("k", 1, wait))).toMatchObject({ code: "resolved" });
  expect(await failureOf(writer.shared.set("k", 2, wait))).toMatchObject({ code: "resolved", ms: 0 });
});

test("after timeoutMs the call names the unconfirmed members, and the change has taken effect", async () => {
  const { pool, writer, failureOf } = await start(3);
  pool.pause(2, "1s");
  expect(await failureOf(writer.counter("c").add(1, { ...wait, timeoutMs: 300 }))).toEqual({
    code: "TIMED_OUT",
    message:
      'the change has taken effect, but was not confirmed within 300 ms: "node-2" did not confirm it; do not repeat an addition',
    ms: expect.closeTo(310, -1.5),
  });
  await pool.until(() => pool.nodes.every((node) => node.counter("c").value() === 1n));
});

test("a member that refuses the write does not confirm it", async () => {
  const { pool, writer, failureOf } = await start(3);
  pool.setClock(2, -600_000);
  await pool.advance("5s");
  const { code, message } = await failureOf(writer.shared.set("k", 1, wait));
  expect([code, message]).toEqual(["TIMED_OUT", expect.stringContaining('5000 ms: "node-2" did not confirm it;')]);
});

test("the smaller side of a partition rejects at each stage of the verdicts, and the larger side resolves", async () => {
  const { pool, writer, failureOf } = await start(5);
  pool.partition([0, 1], [2, 3, 4]);
  const failures = [];
  for (let i = 0; i < 6; i++) failures.push(await failureOf(writer.shared.set("k", i, wait)));
  expect(failures.map(({ code }) => code)).toEqual(Array(6).fill("TIMED_OUT"));
  expect(failures[5]!.message).toContain('this node is cut off from "node-2", "node-3", "node-4"');
  expect(await failureOf(pool.nodes[2]!.shared.set("k", 1, wait))).toMatchObject({ code: "resolved" });
  pool.heal();
  await pool.until(() => writer.alive().length === 4);
  expect(await failureOf(writer.shared.set("k", 9, wait))).toMatchObject({ code: "resolved" });
});

test("a node that has not found its pool rejects", async () => {
  const { pool, failureOf } = await start(1);
  pool.partition([0]);
  const late = await pool.add({}, { wait: false });
  expect((await failureOf(late.shared.set("k", 1, wait))).message).toContain("this node has not joined its pool");
});

test("a signal and the node's end stop the wait", async () => {
  const { pool, writer, failureOf } = await start(3);
  pool.pause(2, "3s");
  const controller = new AbortController();
  const aborted = failureOf(writer.shared.set("k", 1, { ...wait, signal: controller.signal }));
  controller.abort();
  expect(await aborted).toMatchObject({ code: "ABORTED" });
  const closed = writer.shared.set("k", 2, wait).catch(({ code }) => code);
  await pool.advance(100);
  await pool.until(writer.close());
  expect(await closed).toBe("CLOSED");
});

test("wrong options reject before the write", async () => {
  const options = { tags: { zone: "eu" }, levels: {} };
  const { writer, failureOf } = await start([options]);
  const messages = [
    await failureOf(writer.shared.set("k", 1, { ...wait, scope: "all" })),
    await failureOf(writer.counter("c", { scope: "all" }).add(1, wait)),
    await failureOf(writer.shared.set("k", 1, { timeoutMs: 100 })),
    await failureOf(writer.shared.set("k", 1, { wait: "yes" as never })),
  ].map(({ code, message }) => `${code} ${message}`);
  expect(messages).toEqual([
    'BAD_OPTION wait works only in the scope "zone", received the scope "all"',
    'BAD_OPTION wait works only in the scope "zone", received the scope "all"',
    "BAD_OPTION timeoutMs limits the wait for other members, so it needs wait: true",
    expect.stringMatching(/^BAD_OPTION wait must be/),
  ]);
  expect([writer.shared.count(), writer.shared.count({ scope: "all" }), writer.counters({ scope: "all" })]).toEqual([
    0,
    0,
    [],
  ]);
});

test("the own keys of an earlier process with a later clock confirm no write", async () => {
  const { pool, writer } = await start(4);
  for (let i = 0; i < 5; i++) await writer.state.set("k", "old");
  await pool.advance("1s");
  pool.crash(0);
  pool.setClock(0, -140_000);
  const restarted = await pool.restart(0, { wait: false });
  const read = () => pool.nodes.slice(1).map((node) => node.state.of(restarted.name).get("k"));
  expect(await pool.until(restarted.state.set("k", "new", wait).then(read))).toEqual(["new", "new", "new"]);
});
