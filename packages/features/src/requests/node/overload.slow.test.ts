/** Handlers that block their event loop, in virtual time. */
import type { HearsayNode, NodeError } from "hearsay";
import { expressStore } from "hearsay/rate-limit";
import { createTestPool } from "hearsay/testing";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { fullOnly } from "../../../../../tests/tiers.ts";
import { SimulatedHost } from "../../../../hearsay/src/test-pool/simulated-host.ts";

const tags = { role: "callee" };
const repeat = <T>(count: number, make: (i: number) => T) => Array.from({ length: count }, (_, i) => make(i));

/** Blocking puts the clock of the second node's program ahead. Its next turn begins when the pool has reached that time. */
function blockingClock() {
  const { now } = SimulatedHost.prototype;
  let host: SimulatedHost;
  let busyUntil = 0;
  const clock = {
    longestTurnMs: 0,
    block(ms: number) {
      busyUntil = host.now() + ms;
      clock.longestTurnMs = Math.max(clock.longestTurnMs, clock.aheadMs());
    },
    aheadMs: () => Math.max(0, busyUntil - now.call(host)),
  };
  SimulatedHost.prototype.now = function () {
    if (this.index !== 1) return now.call(this);
    host = Object.defineProperty(this, "isWorkInstant", { value: false });
    return Math.max(now.call(this), busyUntil);
  };
  const instant = vi.spyOn(SimulatedHost.prototype, "isWorkInstant", "get").mockReturnValue(false);
  const turns = vi.spyOn(SimulatedHost.prototype, "afterInput").mockImplementation(function (
    this: SimulatedHost,
    turn,
  ) {
    this.setTimer(turn, this.now() - now.call(this));
  });
  onTestFinished(() => {
    SimulatedHost.prototype.now = now;
    turns.mockRestore();
    instant.mockRestore();
  });
  return clock;
}

async function setUp(way = "request") {
  const clock = blockingClock();
  const pool = await createTestPool({ nodes: [{ name: "a" }, { name: "b", tags }] });
  onTestFinished(() => pool.close());
  const [a, b] = pool.nodes as [HearsayNode, HearsayNode];
  const started: number[] = [];
  const work = ([id, ms]: [number, number]) => {
    started.push(id);
    clock.block(ms);
    return pool.now() + clock.aheadMs();
  };
  const later = (value: [number, number]) => Promise.resolve(value).then().then(work);
  for (const name of ["work", "other"]) b.handle(name, way === "await" ? later : work);
  let calls = 0;
  async function call(costMs: number, timeoutMs = 1000, name = "work") {
    const [id, began] = [calls++, pool.now()];
    const args = [name, [id, costMs], { timeoutMs }] as const;
    const reply = way === "ring" ? a.ring(tags).request<number>("key", ...args) : a.request<number>("b", ...args);
    const code = await reply.then(
      (endedAt) => (endedAt <= began + timeoutMs ? "served" : "late"),
      (error: NodeError) => error.code,
    );
    return { id, code, ms: pool.now() - began };
  }
  /** Resolves to a function that selects the ended calls by their code. */
  async function ends(open: ReturnType<typeof call>[]) {
    const all = await pool.until(Promise.all(open));
    return (code: string) => all.filter((one) => one.code === code);
  }
  await pool.until(a.request("b", "missing").catch(() => {}));
  return { pool, a, b, clock, started, call, ends };
}

describe.each(["request", "ring", "await"])("%s", (way) => {
  test.each([...fullOnly(2), 10])(
    "at %i times the capacity, the capacity is served and the rest is refused at once",
    async (times) => {
      const { pool, clock, started, call, ends } = await setUp(way);
      const open = [];
      for (let ms = 0; ms < 5000; ms += 20) {
        open.push(...repeat(2 * times, () => call(10)));
        await pool.advance(20);
      }
      const having = await ends(open);
      expect(having("served").length).toBeGreaterThan(500);
      expect(having("OVERLOADED").filter(({ ms }) => ms < 100).length).toBeGreaterThan(open.length - 600);
      expect(having("OVERLOADED").filter(({ id }) => started.includes(id))).toEqual([]);
      expect(started).toEqual(started.toSorted((x, y) => x - y));
      expect(clock.longestTurnMs).toBeLessThan(50);
      await pool.advance("1s");
      expect((await ends(repeat(95, () => call(10))))("served")).toHaveLength(95);
    },
  );

  test("a burst that fits is served whole", async () => {
    const { call, ends } = await setUp(way);
    const bursts = {
      "a cold call": () => repeat(500, (i) => call(i === 0 ? 400 : 1)),
      "a cold cache": () => repeat(1000, (i) => call(i < 10 ? 20 : 0.1, 10_000)),
      "a pause": () => repeat(500, (i) => call(i === 60 ? 400 : 1)),
      "costly values": () => repeat(9, () => call(100)),
      "cheap values after costly ones": () => repeat(500, () => call(0.1)),
      "two handlers": () => repeat(500, (i) => (i < 8 ? call(100) : call(0.1, 1000, "other"))),
    };
    for (const [name, burst] of Object.entries(bursts)) {
      const open = burst();
      expect((await ends(open))("served"), name).toHaveLength(open.length);
    }
  });

  test("no handler starts after its time, also if no cancellation arrives", async () => {
    const { pool, started, call, ends } = await setUp(way);
    const open = [call(300), call(1, 200), call(1)];
    await pool.until(() => started.length > 0);
    pool.partition([0]);
    await ends(open);
    expect(started).toEqual([0, 2]);
  });
});

test("a burst that is too large loses only its excess", async () => {
  const { call, ends } = await setUp();
  const having = await ends(repeat(1000, () => call(5)));
  expect(having("served").length).toBeGreaterThan(190);
  expect(having("OVERLOADED").filter(({ ms }) => ms < 100).length).toBeGreaterThan(750);
});

test("a long queue that meets its time limits refuses only a caller with a short time limit", async () => {
  const { pool, call } = await setUp();
  const caller = async () => {
    for (let i = 0; i < 4; i++) expect((await call(10)).code).toBe("served");
  };
  const callers = Promise.all(repeat(80, caller));
  await pool.advance(500);
  expect((await pool.until(call(10, 200))).code).toBe("OVERLOADED");
  await pool.until(callers);
});

test("a process with other work still answers in time", async () => {
  const { pool, clock, call, ends } = await setUp();
  const open = [];
  for (let ms = 0; ms < 8000; ms += 30) {
    clock.block(18);
    open.push(...repeat(10, () => call(5)));
    await pool.advance(30);
  }
  expect((await ends(open))("served").length).toBeGreaterThan(0.8 * 640);
});

test("1,000 handlers wait at the same time", async () => {
  const { pool, b, clock, call, ends } = await setUp();
  b.handle("wait", async () => {
    clock.block(0.1);
    await pool.advance(500);
    return pool.now();
  });
  expect((await ends(repeat(1000, () => call(0, 1000, "wait"))))("served")).toHaveLength(1000);
});

test("a leave answers or refuses each queued request", async () => {
  const { pool, b, started, call, ends } = await setUp();
  const open = repeat(500, () => call(10, 10_000));
  await pool.advance(100);
  await pool.until(b.leave());
  const having = await ends(open);
  expect([having("served").length, having("MEMBER_GONE").length]).toEqual([started.length, 500 - started.length]);
});

test("the hits of a rate limit do not wait for the queue", async () => {
  const { pool, a, b, call, ends } = await setUp();
  const stores = [b, a].map((node) => expressStore(node, { tags }));
  for (const store of stores) store.init({ windowMs: 60_000 });
  const open = repeat(200, () => call(10, 10_000));
  await pool.advance(100);
  for (const [i, store] of stores.entries())
    expect((await pool.until(store.increment("key"), 100)).totalHits).toBe(i + 1);
  await ends(open);
});
