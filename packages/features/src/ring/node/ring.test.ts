/** Rings through the public API, in the test pool. */
import type { HearsayNode, NodeError, RingChange } from "hearsay";
import { createTestPool, type TestNodeOptions } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";

const tags = { role: "cache" };
const keys = Array.from({ length: 60 }, (_, i) => `key-${i}`);
const codeOf = (call: Promise<unknown>) => call.catch((error: NodeError) => error.code);

/** `a`, `b` and `c` are in the ring and have the handler `who`. `client` is not. */
async function setUp(options: TestNodeOptions = {}) {
  const nodes = [...["a", "b", "c"].map((name) => ({ ...options, name, tags })), { ...options, name: "client" }];
  const pool = await createTestPool({ nodes, disk: "memory" });
  onTestFinished(() => pool.close());
  const [a, b, c, client] = pool.nodes as [HearsayNode, HearsayNode, HearsayNode, HearsayNode];
  for (const node of [a, b, c]) node.handle("who", () => node.name);
  const ring = client.ring(tags);
  return { pool, a, b, c, client, ring, keyOf: (name: string) => keys.find((key) => ring.owner(key)!.name === name)! };
}

test("a ring has the owners of node.owners, and requests go to them", async () => {
  const { pool, client, ring, b } = await setUp();
  for (const key of keys) expect(ring.owners(key, 2)).toEqual(client.owners(key, 2, tags));
  const replies = await pool.until(Promise.all(keys.map((key) => ring.request(key, "who"))));
  expect(replies).toEqual(keys.map((key) => ring.owner(key)!.name));
  expect(b.ring({ x: "1", y: "2" })).toBe(b.ring({ y: "2", x: "1" }));
  expect(await codeOf(client.ring({ role: "none" }).request("k", "who"))).toBe("NO_OWNER");
  expect(await codeOf(ring.request(1 as never, "who"))).toBe("BAD_OPTION");
});

test("each change of owners is reported, also those of a damped member", async () => {
  const flapDamping = { halfLifeMs: 3_600_000, suppressLimit: 0.5, reuseLimit: 0.25, maxSuppressMs: 36_000_000 };
  const { pool, client, ring, keyOf } = await setUp({ flapDamping });
  const key = keyOf("b");
  const next = ring.owners(key, 2)[1]!.name;
  const changes: RingChange[] = [];
  let events = 0;
  ring.on("change", (change) => changes.push(change));
  client.on("member-failed", () => events++);
  for (let i = 0; i < 3; i++) {
    pool.crash(1);
    await pool.until(() => changes.length === 2 * i + 1);
    await pool.restart(1);
    await pool.until(() => changes.length === 2 * i + 2);
    await pool.advance("3s");
  }
  expect([client.member("b")!.damped, events]).toEqual([true, 1]);
  const [gone, back] = [
    [[], ["b"], "b"],
    [["b"], [], next],
  ];
  const seen = changes.map(({ added, removed, previousOwner }) => [added, removed, previousOwner(key)!.name]);
  expect(seen).toEqual([gone, back, gone, back, gone, back]);
});

test("a request is tried again only if no handler has run", async () => {
  const { pool, a, b, c, ring, keyOf } = await setUp();
  const [ofA, ofB] = [keyOf("a"), keyOf("b")];
  let runs = 0;
  for (const node of [a, b, c]) node.handle("hold", () => new Promise(() => runs++));
  const held = codeOf(ring.request(ofB, "hold"));
  await pool.until(() => runs === 1);
  pool.crash(1);
  expect([await pool.until(held), runs]).toEqual(["REPLY_LOST", 1]);
  expect(await pool.until(ring.request(ofB, "who"))).toMatch(/^[ac]$/);
  const value = ["early"];
  const waiting = ring.request(ofA, "late", value);
  value[0] = "changed";
  await pool.advance("1s");
  a.handle("late", (received) => received);
  expect(await pool.until(waiting)).toEqual(["early"]);
  expect(await pool.until(codeOf(ring.request(ofA, "missing", 1, { timeoutMs: 1000 })))).toBe("NO_HANDLER");
  a.handle("nested", () => a.request("c", "missing").finally(() => runs++));
  await expect(pool.until(ring.request(ofA, "nested"))).rejects.toThrow('request "nested" to "a": the handler threw');
  expect(runs).toBe(2);
});

test("an abort and a close end a request that waits for another attempt", async () => {
  const { pool, client, ring } = await setUp();
  const controller = new AbortController();
  const calls = [{ signal: controller.signal }, {}].map((options) => codeOf(ring.request("k", "missing", 1, options)));
  await pool.advance(500);
  controller.abort();
  expect(await calls[0]).toBe("ABORTED");
  await client.close();
  expect(await calls[1]).toBe("CLOSED");
});

test.each([undefined, "enforce"] as const)("a drain resolves when all members know it (signed: %s)", async (mode) => {
  const { pool, b, ring, keyOf } = await setUp(mode && { signedClaims: mode, identityFile: "/identity.json" });
  const key = keyOf("b");
  pool.pause(2, "1500ms");
  const drained = b.ring(tags).drain();
  const early = ring.request(key, "who");
  await pool.until(drained);
  const holds = (wanted: Record<string, string>) =>
    pool.nodes.map((node) =>
      node
        .ring(wanted)
        .owners(key, 9)
        .some(({ name }) => name === "b"),
    );
  expect([holds(tags), holds({})]).toEqual([Array(4).fill(false), Array(4).fill(true)]);
  expect(await pool.until(early)).not.toBe("b");
  expect(b.local().tags).toEqual(tags);
  await pool.until(b.setTags({ ...tags, more: "1" }));
  await pool.add();
  await pool.advance("2s");
  expect(holds(tags)).not.toContain(true);
  pool.crash(1);
  await pool.restart(1);
  await pool.until(() => !holds(tags).includes(false));
});

test("node.owners omits a drained member where its ring does", async () => {
  const { pool, b, client, ring } = await setUp();
  await pool.until(b.ring(tags).drain());
  expect(client.owners("key", 9, tags)).toEqual(ring.owners("key", 9));
  expect([client.owners("key", 9, tags).length, client.owners("key", 9).length]).toEqual([2, 4]);
});

test("a drain names a silent member at its time limit, outlasts its failure, and needs space in the tags", async () => {
  const { pool, a, b } = await setUp();
  pool.crash(2, { powerCut: true });
  const timedOut = { code: "TIMED_OUT", message: expect.stringContaining('member "c"') };
  await expect(pool.until(b.ring(tags).drain({ timeoutMs: 1500 }))).rejects.toMatchObject(timedOut);
  await pool.until(b.ring(tags).drain({ timeoutMs: 60_000 }));
  await pool.until(a.setTags({ long: "x".repeat(480) }));
  expect(await codeOf(a.ring().drain())).toBe("TAGS_TOO_LARGE");
});

/** A new process of `b`, whose seeds do not answer. */
async function joining() {
  const started = await setUp();
  const { pool } = started;
  pool.crash(1);
  pool.partition([1]);
  const startedAt = pool.now();
  const node = await pool.restart(1);
  node.handle("who", () => "b");
  expect(node.health().reasons).toMatchObject([{ code: "joining" }]);
  return { ...started, node, startedAt };
}

test("a request on a joining node waits for the join", async () => {
  const { pool, node, client } = await joining();
  const replies = Promise.all(keys.map((key) => node.ring(tags).request(key, "who")));
  await pool.advance(500);
  pool.heal();
  const ownersWithout = (name?: string) =>
    keys.map((key) => client.owners(key, 2, tags).find((owner) => owner.name !== name)!.name);
  const [withNode, withoutNode] = [ownersWithout(), ownersWithout("b")];
  // The node owns keys only from the end of its start, which can follow the join.
  expect([withNode, withoutNode]).toContainEqual(await pool.until(replies));
});

test("the wait for the join ends by the time limit, the signal, or 10 s after the start", async () => {
  const { pool, node, startedAt } = await joining();
  const ring = node.ring(tags);
  const controller = new AbortController();
  const calls = [{ timeoutMs: 500 }, { signal: controller.signal }, {}].map((options) =>
    codeOf(ring.request("key", "who", null, options)),
  );
  controller.abort();
  expect(await pool.until(Promise.all(calls))).toEqual(["NO_OWNER", "ABORTED", "b"]);
  expect(pool.now() - startedAt).toBeCloseTo(10_000, -3);
});

test("a close ends the wait for the join", async () => {
  const { pool, node } = await joining();
  const call = codeOf(node.ring(tags).request("key", "who"));
  await pool.until(node.close());
  expect(await call).toBe("CLOSED");
});
