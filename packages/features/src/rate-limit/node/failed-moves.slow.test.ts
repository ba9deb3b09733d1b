/** A node keeps the counts of a failed move, and moves them again. */
import { createTestPool, type TestPool } from "hearsay/testing";
import { expect, onTestFinished, test, vi } from "vitest";
import { NodeRing } from "../../ring/node/node-ring.ts";
import { MOVE_TIMEOUT_MS } from "./mover.ts";
import { keys, metric, storeOf } from "./testing/stores.ts";

const HOUR_MS = 3_600_000;

/** Three servers. Only node 0 knows the counts of its keys, which have one hit each. */
async function setUp() {
  const pool = await createTestPool(3);
  onTestFinished(() => pool.close());
  const node = pool.nodes[0]!;
  const stores = pool.nodes.map((one) => storeOf(one, HOUR_MS));
  await pool.advance("5s");
  const ownersOf = (key: string) => node.owners(stores[0]!.prefix + key, 2).map(({ name }) => name);
  const own = keys.filter((key) => ownersOf(key)[0] === node.name);
  expect(new Set(own.map((key) => ownersOf(key)[1]))).toEqual(new Set(["node-1", "node-2"]));
  await pool.until(Promise.all(own.map(stores[0]!.increment)));
  const expectMoved = async () => {
    expect(metric(node, "rate_limit_keys")).toBe(0);
    pool.crash(0);
    await pool.advance("10s");
    const counts = await pool.until(Promise.all(own.map(stores[2]!.increment)));
    expect(counts.map(({ totalHits }) => totalHits)).toEqual(own.map(() => 2));
  };
  return { pool, node, own, expectMoved };
}

const faults: Record<string, (pool: TestPool) => unknown> = {
  crashes: (pool) => pool.crash(1),
  "loses power": (pool) => pool.crash(1, { powerCut: true }),
  "is paused": (pool) => pool.pause(1, 2 * MOVE_TIMEOUT_MS),
  "is cut off": (pool) => pool.partition([1]),
  "restarts without a store": (pool) => pool.restart(1),
  leaves: (pool) => void pool.nodes[1]!.leave(),
  drains: (pool) => void pool.nodes[1]!.ring().drain(),
};

test.each(Object.keys(faults))("a drain moves all counts although a new owner %s", async (fault) => {
  const { pool, node, expectMoved } = await setUp();
  await faults[fault]!(pool);
  await pool.until(node.ring().drain({ timeoutMs: 60_000 }));
  await pool.advance("30s");
  await expectMoved();
});

/** Rejects the next requests of node 0. The owners stay the same, so only the failure itself can cause another move. */
function failRequests(pool: TestPool, code: string) {
  const { requests } = NodeRing.hostOf(pool.nodes[0]!.ring());
  return vi.spyOn(requests, "request").mockRejectedValue(Object.assign(new Error(code), { code }));
}

const codes = ["UNREACHABLE", "OVERLOADED", "TIMED_OUT", "REPLY_LOST", "HANDLER_FAILED"];

test.each(codes)("a drain repeats a move that fails with %s", async (code) => {
  const { pool, node, own, expectMoved } = await setUp();
  const failing = failRequests(pool, code);
  const drained = node.ring().drain();
  await pool.advance("1s");
  expect(metric(node, "rate_limit_keys")).toBe(own.length);
  failing.mockRestore();
  await pool.until(drained);
  await pool.advance("5s");
  await expectMoved();
});

test.each(codes)("a leave repeats a move that fails with %s", async (code) => {
  const { pool, node, expectMoved } = await setUp();
  const failing = failRequests(pool, code);
  const left = node.leave();
  await pool.until(() => failing.mock.calls.length > 0);
  failing.mockRestore();
  await pool.until(left);
  await expectMoved();
});

test.each([...codes, "NO_HANDLER"])(
  "a leave counts its keys as left behind if all moves fail with %s",
  async (code) => {
    const { pool, node, own } = await setUp();
    failRequests(pool, code);
    await pool.until(node.leave());
    expect(metric(node, "rate_limit_keys_left_behind_total")).toBe(own.length);
  },
);

test("a leave moves its counts to a member that creates its store at that moment", async () => {
  const pool = await createTestPool(2);
  onTestFinished(() => pool.close());
  const store = storeOf(pool.nodes[0]!, HOUR_MS);
  await pool.advance("5s");
  await pool.until(Promise.all(keys.map(store.increment)));
  storeOf(pool.nodes[1]!, HOUR_MS);
  await pool.until(pool.nodes[0]!.leave());
  expect(metric(pool.nodes[1]!, "rate_limit_keys")).toBe(keys.length);
});

test("an owner that refuses in a leave does not make a slow owner get its keys twice", async () => {
  const { pool, node, own } = await setUp();
  const sent: string[] = [];
  failRequests(pool, "OVERLOADED").mockImplementation((to, _, message) => {
    if (to === "node-1") return Promise.reject(Object.assign(new Error("full"), { code: "OVERLOADED" }));
    sent.push(...own.filter((key) => JSON.stringify(message).includes(`${key}"`)));
    return new Promise(() => {});
  });
  await pool.until(node.leave({ timeoutMs: 2000 }));
  expect([sent.length > 0, sent]).toEqual([true, [...new Set(sent)]]);
});
