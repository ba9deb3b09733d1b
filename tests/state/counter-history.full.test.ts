/** Counters in a pool with many former processes, or many counters: joins, leaves, partitions, daily traffic, saves and limits. */
import { createHash } from "node:crypto";
import { describe, expect, test } from "vitest";
import { generationLine } from "../../packages/features/src/state/node/store/generation-lines.ts";
import type { HearsayNode } from "../../packages/hearsay/src/index.ts";
import type { TestNodeOptions, TestPool } from "../../packages/hearsay/src/test-pool/api.ts";
import { createTestPool } from "../../packages/hearsay/src/test-pool/test-pool.ts";

/** A log in which each former process has added 1 to each counter. */
function logOf(processes: number, counters: number, prefix = "web"): string {
  const tallies = Array.from({ length: counters }, (_, i) => ({ counter: `c${i}`, plus: 1, minus: 0, version: i + 1 }));
  return Array.from({ length: processes }, (_, i) => {
    const writer = `${prefix}-${i}`;
    const id = createHash("sha256").update(writer).digest("hex").slice(0, 16);
    return generationLine({ id, writer, from: 0, to: counters, tallies });
  }).join("");
}

const aged = (processes: number, counters: number) => ({
  stateFile: "/s",
  disk: { "/s.log": logOf(processes, counters) },
});
const start = (...nodes: TestNodeOptions[]) => createTestPool({ disk: "memory", nodes });
const codes = (node: HearsayNode) => node.health().reasons.map(({ code }) => code);
const total = (node: HearsayNode) =>
  node.counters().reduce((sum, name) => sum + (name === "busy" ? 0 : Number(node.counter(name).value())), 0);

/** Waits for a call while the nodes add every ms. */
async function whileAdding(pool: TestPool, nodes: readonly HearsayNode[], call: Promise<unknown>): Promise<void> {
  let isDone = false;
  void call.then(() => (isDone = true));
  for (const limit = pool.now() + 3000; !isDone; await pool.advance(1)) {
    expect(pool.now()).toBeLessThan(limit);
    for (const node of nodes) await node.counter("busy").add();
  }
}

/** Restarts a node with this log. */
async function restartWith(pool: TestPool, index: number, log: string): Promise<HearsayNode> {
  pool.crash(index);
  pool.disk(index).write("/s.log", log);
  return pool.restart(index);
}

describe.each<[string, number, number, TestNodeOptions]>([
  ["many processes", 4000, 8, {}],
  ["many counters", 2, 10_000, {}],
  ["signed claims", 2000, 8, { signedClaims: "enforce", identityFile: "/id" }],
])("with %s", (_, processes, counters, options) => {
  test("each member of a deploy is ready with exact counts, while the pool adds", async () => {
    await using pool = await start({ ...aged(processes, counters), ...options });
    for (let deploy = 1; deploy <= 2; deploy++) {
      const old = pool.nodes.at(-1)!;
      await Promise.all(Array.from({ length: 2000 }, (_, i) => old.counter(`c${i}`).add()));
      const next = await pool.add(options, { wait: false });
      await whileAdding(pool, [old, next], next.ready());
      expect([total(next), codes(next)]).toEqual([processes * counters + 2000 * deploy, []]);
      expect([old.name, "web-1"].map((name) => next.counter("c0").contribution(name))).toEqual([1n, 1n]);
      await whileAdding(pool, [next], old.leave());
    }
  });

  test("a leave hands the history to a member that has just joined", async () => {
    await using pool = await start({ ...aged(processes, counters), ...options });
    const next = await pool.add(options, { wait: false });
    await pool.until(() => pool.nodes[0]!.stats().members === 2);
    await whileAdding(pool, [next], pool.nodes[0]!.leave());
    expect(total(next)).toBe(processes * counters);
  });

  test("both sides of a healed partition have both histories within seconds", async () => {
    await using pool = await start({ stateFile: "/s", ...options }, { stateFile: "/s", ...options });
    pool.partition([0], [1]);
    for (const side of [0, 1]) await restartWith(pool, side, logOf(processes / 2, counters, `side${side}`));
    pool.heal();
    await pool.until(() => pool.nodes.every((node) => node.alive().some(({ name }) => name !== node.name)), "2m");
    await pool.advance("8s");
    expect(pool.nodes.map(total)).toEqual([processes * counters, processes * counters]);
  });
});

test.each([{ bytesPerSecond: 10_000 }, { loss: 0.2 }])(
  "a new member gets the history over a link with %o",
  async (link) => {
    await using pool = await start(aged(3000, 8));
    pool.setLink(0, link);
    const next = await pool.add({}, { wait: false });
    await pool.until(next.ready(), "2m");
    expect(total(next)).toBe(24_000);
  },
);

describe.each([
  [1500, 8],
  [1, 8000],
])("with %i processes and %i counters on a thin link", (processes, counters) => {
  const thin = { bytesPerSecond: 5000 };

  test("a member whose source leaves is ready when the history has arrived", async () => {
    await using pool = await start(aged(processes, counters));
    pool.setLink(0, thin);
    const next = await pool.add({}, { wait: false });
    await pool.advance("2s");
    const left = pool.nodes[0]!.leave();
    await pool.until(next.ready(), "3m");
    const atReady = total(next);
    await pool.until(left, "3m");
    expect([atReady, total(next)]).toEqual([processes * counters, processes * counters]);
  });

  test("a member whose source restarts without its data waits for another source", async () => {
    await using pool = await start(aged(processes, counters), {});
    const next = await pool.add({}, { wait: false });
    pool.cut(0, 2);
    for (const index of [0, 2]) pool.setLink(index, thin);
    await pool.advance("3s");
    await pool.restart(1, { wait: false });
    await pool.advance("3s");
    pool.heal();
    await pool.until(next.ready(), "5m");
    expect([total(next), codes(next).includes("not-synced")]).toEqual([processes * counters, false]);
  });
});

test("new members whose only source fails report that they lack its data, until it returns", async () => {
  await using pool = await start(aged(1000, 8));
  pool.setLink(0, { bytesPerSecond: 10_000 });
  const joiners = [await pool.add({}, { wait: false }), await pool.add({}, { wait: false })];
  const lacking = () => joiners.filter((node) => codes(node).includes("not-synced")).length;
  await pool.advance("2s");
  pool.partition([0], [1, 2]);
  await pool.advance("40s");
  expect(lacking()).toBe(2);
  pool.heal();
  await pool.until(() => lacking() === 0, "3m");
  expect(joiners.map(total)).toEqual([8000, 8000]);
});

test("a deleted counter of 1,000 processes delays no deploy", async () => {
  await using pool = await start(aged(1000, 1));
  await pool.advance("2s");
  await pool.nodes[0]!.counter("c0").delete();
  const next = await pool.add();
  await pool.until(next.ready(), "3s");
  await pool.until(pool.nodes[0]!.leave(), "3s");
});

test("the history of all zones reaches a new zone within seconds", async () => {
  const inZone = (zone: string) => ({ tags: { zone }, levels: { bridges: 1 } });
  await using pool = await start({ ...inZone("a"), stateFile: "/s", disk: { "/s.all.log": logOf(6000, 8) } });
  await pool.until(pool.nodes[0]!.counter("c0", { scope: "all" }).add());
  const counter = (await pool.add(inZone("b"))).counter("c0", { scope: "all" });
  await pool.until(() => counter.value() > 0n, "1m");
  await pool.until(() => counter.value() === 6001n, "8s");
});

test("additions cost at most twice the bytes of a young pool, and no streams", async () => {
  async function cost(processes: number) {
    await using pool = await start(aged(processes, 1), {}, {}, {});
    await pool.advance("10s");
    const sum = (name: "stateBytesSent" | "streamsSent") =>
      pool.nodes.reduce((all, node) => all + node.stats()[name], 0);
    const [bytes, streams] = [sum("stateBytesSent"), sum("streamsSent")];
    for (let second = 0; second < 30; second++) {
      for (const node of pool.nodes) await node.counter("c0").add();
      await pool.advance("1s");
    }
    await pool.until(() => pool.nodes.every((node) => total(node) === processes + 120), "10s");
    return { bytes: sum("stateBytesSent") - bytes, streams: sum("streamsSent") - streams };
  }
  const [young, old] = [await cost(0), await cost(5000)];
  expect(old.bytes).toBeLessThan(2 * young.bytes);
  // Each member has a push/pull at a random time.
  expect(old.streams).toBeLessThanOrEqual(young.streams + 4);
});

describe("the history file", () => {
  const text = (pool: TestPool, path: string) => new TextDecoder().decode(pool.disk(0).read(path));

  test("stays as it is while the node adds, and survives a power cut", async () => {
    await using pool = await start(aged(1000, 80));
    const history = text(pool, "/s.history");
    await pool.nodes[0]!.counter("c0").add(5);
    await pool.advance("11s");
    expect(text(pool, "/s.history")).toBe(history);
    expect(text(pool, "/s").length).toBeLessThan(1000);
    pool.crash(0, { powerCut: true });
    expect(total(await pool.restart(0))).toBe(80_005);
  });

  test("stays when the node closes", async () => {
    await using pool = await start(aged(1000, 80));
    await pool.until(pool.nodes[0]!.close());
    expect(text(pool, "/s.history")).toBe(logOf(1000, 80));
    expect(text(pool, "/s").length).toBeLessThan(1000);
    expect(total(await pool.restart(0))).toBe(80_000);
  });

  test("loses a forgotten counter", async () => {
    await using pool = await start(aged(1000, 80));
    for (let i = 1; i <= 17; i++) {
      await pool.nodes[0]!.counter(`c${i}`).delete();
      await pool.advance(1);
    }
    pool.setClock(0, "12m");
    await pool.advance("75s");
    expect(['"c1"', '"c2"'].map((name) => text(pool, "/s.history").includes(name))).toEqual([false, true]);
  });

  test("is read up to its damage, and kept", async () => {
    await using pool = await start(aged(1000, 80));
    pool.crash(0);
    pool.disk(0).write("/s.history", `${logOf(900, 80)}broken`);
    expect(total(await pool.restart(0))).toBe(72_000);
    expect(pool.disk(0).paths()).toContain("/s.history.damaged");
  });

  test("opens in its first format", async () => {
    const sample = 'da6b3912 {"id":"00000000000000aa","writer":"web-1","from":0,"to":3,"tallies":[["hits",3,1,3]]}\n';
    await using pool = await start({ stateFile: "/s" });
    pool.crash(0);
    pool.disk(0).write("/s.history", sample);
    await pool.restart(0);
    expect(pool.nodes[0]!.counter("hits").contribution("web-1")).toBe(2n);
  });
});

test("members that take the last place for a counter at the same time agree, warn, and reject further counters", async () => {
  await using pool = await start(aged(1, 16_383), {});
  await pool.advance("3s");
  for (const node of pool.nodes) await node.counter(node.name).add();
  await pool.advance("5s");
  for (const node of pool.nodes) {
    expect([total(node), codes(node)]).toEqual([16_385, ["near-limit"]]);
    await expect(node.counter("more").add()).rejects.toMatchObject({ code: "TOO_MANY_COUNTERS" });
  }
});

test("expired counters cause no warning", async () => {
  await using pool = await start({});
  for (let i = 0; i < 13_200; i++) await pool.nodes[0]!.counter(`c${i}`).add(1, { ttl: 1000 });
  expect(codes(pool.nodes[0]!)).toEqual(["near-limit"]);
  await pool.advance("3s");
  expect(codes(pool.nodes[0]!)).toEqual([]);
});

test.each(["ready", "leave"])("%s() follows a transfer between members with turns of 3 s", async (call) => {
  await using pool = await start(aged(4000, 8));
  pool.setTurn(0, 3000);
  await pool.advance("10s");
  const next = await pool.add();
  pool.setTurn(1, 3000);
  await pool.until(() => pool.nodes[0]!.stats().members === 2);
  await pool.until(call === "ready" ? next.ready() : pool.nodes[0]!.leave(), "20m");
  expect(total(next)).toBe(32_000);
});
