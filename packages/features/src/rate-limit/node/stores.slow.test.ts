/** The stores in the test pool, and the table of windows. */
import { rateLimit } from "express-rate-limit";
import type { HearsayNode } from "hearsay";
import { expressStore, fastifyStore, nestStorage, type RateLimitOptions } from "hearsay/rate-limit";
import { createTestPool } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";
import { countsHandler } from "./messages.ts";
import type { FastifyStore } from "./rate-limit-api.ts";
import { keys, metric, storeOf } from "./testing/stores.ts";
import { type Count, RESET, Windows } from "./windows.ts";

async function setUp() {
  const pool = await createTestPool({ nodes: 3 });
  onTestFinished(() => pool.close());
  const stores = pool.nodes.map((node) => storeOf(node));
  const hit = async (store = stores[0]!) =>
    (await pool.until(Promise.all(keys.map(store.increment)))).map(({ totalHits }) => totalHits);
  return { pool, stores, hit, first: pool.nodes[0]! };
}

test("all members share each count until its window ends, with one request for each owner", async () => {
  const { pool, stores, hit, first } = await setUp();
  await pool.advance("5s");
  const [began, replies] = [pool.now(), metric(first, "request_replies_total")];
  for (const [i, store] of stores.entries()) expect(await hit(store)).toEqual(keys.map(() => i + 1));
  expect([metric(first, "request_replies_total") - replies, metric(first, "rate_limit_fallbacks_total")]).toEqual([
    2, 0,
  ]);
  await pool.until(Promise.all([stores[1]!.decrement(keys[0]!), stores[2]!.resetKey(keys[1]!)]));
  const [refunded, reset] = await pool.until(Promise.all(keys.slice(0, 2).map(stores[0]!.get)));
  expect([refunded!.totalHits, +refunded!.resetTime - began, reset]).toEqual([
    2,
    expect.closeTo(60_000, -2),
    undefined,
  ]);
  for (const other of [storeOf(first, 1000), storeOf(first, 60_000, { prefix: "login" })])
    expect(await hit(other)).toEqual(keys.map(() => 1));
  await pool.advance("61s");
  expect(await hit()).toEqual(keys.map(() => 1));
});

/** Creates a limiter of a framework, and returns a function that counts one hit. */
type Open = (node: HearsayNode, window: unknown, options?: RateLimitOptions) => () => Promise<number>;
const frameworks = {
  Express(node, windowMs, options) {
    const store = expressStore(node, options);
    const logger = { error() {}, warn() {} };
    rateLimit({ windowMs: windowMs as number, store, validate: false, logger });
    return async () => (await store.increment("client")).totalHits;
  },
  Fastify(node, window, options) {
    const store = new (fastifyStore(node, options))({ timeWindow: () => window });
    return () => new Promise((end) => store.incr("client", (_, { current }) => end(current), window as number, 9));
  },
  NestJS(node, ttl, options) {
    const storage = nestStorage(node, options);
    return async () => (await storage.increment("client", ttl as number, "9" as never, ttl as number)).totalHits;
  },
} satisfies Record<string, Open>;

test.each(["Express", "Fastify"] as const)("limiters of %s count apart, unless they have one prefix", async (name) => {
  await using pool = await createTestPool(2);
  const all = [undefined, undefined, undefined, { prefix: "p" }, { prefix: "p" }];
  const hits = pool.nodes.flatMap((node) => all.map((options) => frameworks[name](node, 60_000, options)));
  const counts: number[] = [];
  for (const hit of hits) counts.push(await pool.until(hit()));
  expect(counts).toEqual([1, 1, 1, 1, 2, 2, 2, 2, 3, 4]);
});

/** Creates a limiter with a window of a minute, and returns a function that counts one hit. */
type OpenWithLimit = (node: HearsayNode, limit: unknown, options?: RateLimitOptions) => () => Promise<number>;
const hitOf = (store: FastifyStore) => () =>
  new Promise<number>((end) => store.incr("client", (_, { current }) => end(current), 60_000, 9));
const limiters: Record<string, OpenWithLimit> = {
  Express(node, limit, options) {
    const store = expressStore(node, options);
    rateLimit({ windowMs: 60_000, limit: limit as number, store, validate: false });
    return async () => (await store.increment("client")).totalHits;
  },
  "Express with version 6 of its limiter"(node, max, options) {
    const store = expressStore(node, options);
    store.init({ windowMs: 60_000, max });
    return async () => (await store.increment("client")).totalHits;
  },
  Fastify: (node, max, options) => hitOf(new (fastifyStore(node, options))({ timeWindow: 60_000, max })),
  "a route of Fastify"(node, max, options) {
    const root = new (fastifyStore(node, options))({ timeWindow: 60_000, max: 1000 });
    return hitOf(root.child({ timeWindow: 60_000, max, routeInfo: { method: "POST", url: "/login" } }));
  },
};

test.each(Object.entries(limiters))(
  "limits of %s count apart in any order, unless they have one prefix",
  async (_, open) => {
    await using pool = await createTestPool(2);
    const [a, b] = pool.nodes as [HearsayNode, HearsayNode];
    const hits = [100, () => 7].map((limit) => open(a, limit));
    hits.push(...[5, () => 7, "100"].map((limit) => open(b, limit)));
    hits.push(open(a, 100, { prefix: "p" }), open(b, 5, { prefix: "p" }));
    const counts: number[] = [];
    for (const hit of [hits[0]!, ...hits]) counts.push(await pool.until(hit()));
    expect(counts).toEqual([1, 2, 1, 1, 2, 3, 1, 2]);
  },
);

test("the names in Express's keys are fixed, because servers of different releases share them", async () => {
  await using pool = await createTestPool(1);
  const nameOf = (limit: number | (() => number), options?: RateLimitOptions) => {
    const store = expressStore(pool.nodes[0]!, options);
    rateLimit({ windowMs: 1000, limit, store, validate: false });
    return store.prefix;
  };
  const names = [nameOf(5), nameOf(5), nameOf(() => 5), nameOf(5, { prefix: "p" })];
  expect(names).toEqual([" 1000/5 ", " 1000/5#2 ", " 1000/function ", "p 1000 "]);
});

test.each(Object.entries<Open>(frameworks))("a window of %s may be a text, and must be usable", async (_, open) => {
  await using pool = await createTestPool(2);
  const [first, second] = [open(pool.nodes[0]!, "10000"), open(pool.nodes[1]!, 10_000)];
  expect([await pool.until(first()), await pool.until(second())]).toEqual([1, 2]);
  await pool.advance("11s");
  expect(await pool.until(first())).toBe(1);
  for (const window of [Number.NaN, "", "1m", null, -1])
    await expect(async () => open(pool.nodes[0]!, window)()).rejects.toMatchObject({ code: "BAD_OPTION" });
});

test("long keys stay distinct", async () => {
  const { pool, stores } = await setUp();
  const counts = await pool.until(Promise.all([0, 1, 0].map((end, i) => stores[i]!.increment("x".repeat(999) + end))));
  expect(counts.map(({ totalHits }) => totalHits).sort()).toEqual([1, 1, 2]);
});

test("a key with a lone surrogate is counted", async () => {
  const { pool, stores } = await setUp();
  const counts = await pool.until(Promise.all(stores.map((store) => store.increment("a\ud800"))));
  expect(counts.map(({ totalHits }) => totalHits).sort()).toEqual([1, 2, 3]);
});

test("infinite limits and windows are counted by the owner", async () => {
  const { pool, first } = await setUp();
  const store = new (fastifyStore(first))({ continueExceeding: true });
  const hit = (key: string) => new Promise((resolve) => store.incr(key, resolve, Infinity, Infinity));
  await pool.until(Promise.all(keys.map(hit)));
  expect(metric(first, "rate_limit_fallbacks_total")).toBe(0);
});

test("the keys of a silent owner continue from their last count after the time limit, with a metric", async () => {
  const { pool, hit, first } = await setUp();
  await hit();
  pool.pause(1, "2s");
  const began = pool.now();
  expect(await hit()).toEqual(keys.map(() => 2));
  expect(pool.now() - began).toBeLessThan(350);
  expect(metric(first, "rate_limit_fallbacks_total")).toBe(metric(pool.nodes[1]!, "rate_limit_keys"));
  await pool.advance("3s");
  expect(await hit()).toEqual(keys.map(() => 3));
  await first.close();
  expect(await hit()).toEqual(keys.map(() => 4));
});

test("ended windows are freed without a further hit", async () => {
  const { pool, hit, first } = await setUp();
  const held = () => metric(first, "rate_limit_keys") + metric(first, "rate_limit_remembered_keys");
  await hit();
  expect(held()).toBe(keys.length);
  await pool.advance("71s");
  expect(held()).toBe(0);
});

test("Fastify's keys name the window and the route, and keep limiters and constrained routes apart", async () => {
  const { pool, first } = await setUp();
  const Store = fastifyStore(first, { prefix: "p" });
  const root = new Store({ timeWindow: 60_000 });
  const route = (url: string, constraints?: object) =>
    root.child({ timeWindow: 60_000, routeInfo: { method: "GET", url, constraints } });
  const limiter = (max: number) => root.child({ timeWindow: 60_000, max, routeInfo: {} });
  const stores = [root, route("/a"), route("/a", { version: "2.0.0" }), route("/b", { host: /b/ })];
  stores.push(limiter(1), limiter(1), limiter(2));
  const counts = stores.map(
    (store) => new Promise((end) => store.incr("k", (_, { current }) => end(current), 60_000, 9)),
  );
  expect(await pool.until(Promise.all(counts))).toEqual(stores.map(() => 1));
  const reads = ["p 60000 k", "p 60000GET//a k", "p 60000GET//b k"];
  const replies = await pool.until(first.request<Count[]>("node-0", countsHandler, ["ring", true, ["read", reads]]));
  expect(replies.map(([hits]) => hits)).toEqual([1, 1, 1]);
});

test.each([2000, 90_000])("a block of Nest lasts %i ms on all servers, whatever they saw before", async (blockMs) => {
  const { pool } = await setUp();
  const storages = pool.nodes.map((node) => nestStorage(node));
  const hit = async (server: number, limit = 2) => {
    const records = await pool.until(
      Promise.all(keys.map((key) => storages[server]!.increment(key, 60_000, limit, blockMs))),
    );
    return [...new Set(records.map((record) => `${record.totalHits} ${record.isBlocked} ${record.timeToBlockExpire}`))];
  };
  expect([await hit(0), await hit(1), await hit(2)]).toEqual([
    ["1 false 0"],
    ["2 false 0"],
    [`3 true ${blockMs / 1000}`],
  ]);
  await pool.advance(blockMs - 500);
  expect(await hit(2, 1)).toEqual(["2 true 1"]);
  await pool.advance(600);
  expect([await hit(1), await hit(0)]).toEqual([["1 false 0"], ["2 false 0"]]);
});

test("a member with state: false owns no keys, so the counts outlast its join and a leave beside it", async () => {
  const { pool, stores, hit, first } = await setUp();
  expect(await hit()).toEqual(keys.map(() => 1));
  await pool.add({ name: "like-serf", state: false });
  await pool.until(pool.nodes[2]!.leave());
  expect(await hit(stores[1])).toEqual(keys.map(() => 2));
  await pool.advance("5s");
  expect(await hit()).toEqual(keys.map(() => 3));
  expect(metric(first, "rate_limit_fallbacks_total")).toBe(0);
});

test("wrong options and malformed hits are refused", async () => {
  const { pool, first } = await setUp();
  for (const options of [{ timeout: 1 }, { timeoutMs: 0 }, { tags: "web" }, { prefix: {} }])
    expect(() => expressStore(first, options as never)).toThrow(expect.objectContaining({ code: "BAD_OPTION" }));
  const hits = [1, [["key"]], [["key", "1", 1]], [["x".repeat(129), 1, 1]]].map((items) => ["hits", items]);
  const counts = [
    ["key", -1, 1, 0],
    ["key", 1, 1],
  ].map((count) => ["merge", [count]]);
  for (const content of [1, ["toString", []], ["read", [1]], ["left-behind", ["1"]], ...hits, ...counts])
    await expect(pool.until(first.request("node-1", countsHandler, ["ring", true, content]))).rejects.toThrow(
      "malformed counts",
    );
});

test("a full table drops its ended windows, and then the oldest ones", () => {
  const windows = new Windows(1000);
  for (let i = 0; i < 5000; i++) windows.count([`${i}`, 500, 1], i);
  expect(windows.evicted).toBe(0);
  for (let i = 0; i <= 1000; i++) windows.count([`k${i}`, 60_000, 1], 1e6);
  expect([windows.size, windows.evicted]).toEqual([901, 100]);
  expect(["k99", "k100"].map((key) => windows.read(key, 1e6)[0])).toEqual([0, 1]);
});

test("no earlier copy of a count changes it, after any hits, refunds and resets", () => {
  const windows = new Windows(1);
  const copies: [Count, number][] = [];
  for (const [now, amount] of [1, 1, -1, 1, RESET, 1, -1, -1, 1, 1, RESET, RESET, 1].entries()) {
    const count = windows.count(["key", 100, amount], now);
    copies.push([count, now]);
    for (const copy of copies) windows.merge("key", ...copy);
    expect(windows.read("key", now)).toEqual(count);
  }
});
