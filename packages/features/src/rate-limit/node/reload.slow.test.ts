/**
 * A process manager stops a worker by a signal, and kills it soon after: PM2 after 1.6 s. In that time the worker ends its open requests and
 * leaves, whatever the other members do.
 */
import type { HearsayNode } from "hearsay";
import { createTestPool, type TestPool } from "hearsay/testing";
import { describe, expect, onTestFinished, test } from "vitest";
import { keys, storeOf } from "./testing/stores.ts";

const HOUR_MS = 3_600_000;

async function setUp(nodes: number) {
  const pool = await createTestPool(nodes);
  onTestFinished(() => pool.close());
  const stores = pool.nodes.map((node) => storeOf(node, HOUR_MS));
  await pool.advance("1s");
  /** Hits each key, and returns the distinct counts. */
  const hit = async (i: number) => {
    const counts = await pool.until(Promise.all(keys.map(stores[i]!.increment)));
    return [...new Set(counts.map(({ totalHits }) => totalHits))];
  };
  const timed = async (promise: Promise<unknown>) => {
    const began = pool.now();
    await pool.until(promise);
    return pool.now() - began;
  };
  await hit(0);
  return { pool, stores, hit, timed };
}

const statusAt = (node: HearsayNode, name = "node-0") => node.member(name)?.status;

describe("a leave", () => {
  const silences: Record<string, (pool: TestPool, i: number) => void> = {
    "is paused": (pool, i) => pool.pause(i, "3s"),
    "has crashed": (pool, i) => pool.crash(i),
    "has lost its machine": (pool, i) => pool.crash(i, { powerCut: true }),
    "loses its packets": (pool, i) => pool.setLink(i, { blocksUdp: true }),
    "leaves, too": (pool, i) => void pool.nodes[i]!.leave(),
  };

  test.each(Object.entries(silences))("takes about a second at most if a member %s", async (_, silence) => {
    const { pool, timed } = await setUp(4);
    const [leaver, , ...others] = pool.nodes as [HearsayNode, ...HearsayNode[]];
    await leaver.shared.set("key", 1);
    silence(pool, 1);
    leaver.request("node-1", "work").catch(() => {});
    // docs/guides/members.md: a second with unresponsive members, and 0.5 s for open requests.
    expect(await timed(leaver.leave())).toBeLessThan(1000 + 500);
    expect(others.map((node) => [statusAt(node), node.shared.get("key")])).toEqual(others.map(() => ["left", 1]));
  });

  test("is known to a member that it has not waited for", async () => {
    const { pool, timed } = await setUp(3);
    pool.partition([0, 2], [1]);
    expect(await timed(pool.nodes[0]!.leave())).toBeLessThan(1100);
    pool.heal();
    await pool.until(() => statusAt(pool.nodes[1]!) === "left");
  });

  test("outlasts an outage of the node's own network", async () => {
    const { pool } = await setUp(3);
    pool.partition([0], [1, 2]);
    const left = pool.nodes[0]!.leave();
    await pool.advance(1200);
    pool.heal();
    await pool.until(left);
    expect(pool.nodes.slice(1).map((node) => statusAt(node))).toEqual(["left", "left"]);
  });
});

describe.each(["off", "enforce"])("a new process does not wait for gossip (signedClaims: %s)", (mode) => {
  const options = mode === "enforce" ? ({ signedClaims: mode, identityFile: "/id" } as const) : {};

  /** Asks each other member as soon as the node lists it. Returns the time until the last reply: ms. */
  async function askAll(pool: TestPool, node: HearsayNode): Promise<number> {
    const others = pool.nodes.filter((other) => other !== node);
    await pool.until(() => node.alive().length === others.length);
    const began = pool.now();
    const ask = ({ name }: HearsayNode) => node.request(name, "none").catch(({ code }) => code);
    expect(await pool.until(Promise.all(others.map(ask)))).toEqual(others.map(() => "NO_HANDLER"));
    return pool.now() - began;
  }

  const start = (length: number) => createTestPool({ disk: "memory", nodes: Array.from({ length }, () => options) });

  test("if members do not know it yet", async () => {
    await using pool = await start(12);
    expect(await askAll(pool, await pool.add(options))).toBeLessThan(150);
  });

  test("if members remember the leave of its predecessor, and its seeds do not", async () => {
    await using pool = await start(7);
    const restarted = [0, 1, 2, 6];
    await pool.until(Promise.all(restarted.map((i) => pool.nodes[i]!.leave())));
    for (const i of restarted) {
      await pool.advance("3s");
      await pool.restart(i);
    }
    expect(await askAll(pool, pool.nodes[6]!)).toBeLessThan(250);
  });
});

test("hits of new workers are exact and in time while workers leave and return in pairs", async () => {
  const { pool, stores, hit, timed } = await setUp(6);
  let count = 1;
  for (const first of [0, 2, 4]) {
    const pair = [first, first + 1];
    expect(await timed(Promise.all(pair.map((i) => pool.nodes[i]!.leave())))).toBeLessThan(600);
    for (const i of pair) {
      stores[i] = storeOf(await pool.restart(i), HOUR_MS);
      const began = pool.now();
      expect(await hit(i)).toEqual([++count]);
      expect(pool.now() - began).toBeLessThan(250);
    }
  }
});
