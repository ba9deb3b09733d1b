/**
 * A process manager stops a worker by a signal, and kills it soon after: PM2 after 1.6 s. In that time the worker ends its open requests and
 * leaves, whatever the other members do.
 */
import { type HearsayNode, rendezvous } from "hearsay";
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

test("counts stay exact while workers are replaced beside a frozen member, unless that member has owned them", async () => {
  await using pool = await createTestPool(4);
  const open = (node: HearsayNode) => ({ node, store: storeOf(node, HOUR_MS, { timeoutMs: 150 }) });
  const workers = pool.nodes.map(open);
  const frozen = workers.shift()!.node;
  await pool.advance("5s");

  const counts = new Map(keys.map((key) => [key, [] as Promise<number>[]]));
  const hit = (key: string, { store } = workers[0]!) =>
    counts.get(key)!.push(store.increment(key).then(({ totalHits }) => totalHits));
  const exactKeys = new Set(keys);
  function excuseKeysOfFrozen(): void {
    const names = [frozen.name, ...workers.map(({ node }) => node.name)];
    for (const key of keys) if (rendezvous(` ${HOUR_MS} ${key}`, names, 1)[0] === frozen.name) exactKeys.delete(key);
  }
  // The other keys are quiet during the deploys, so that only the hand-over keeps their counts.
  const busyKeys = keys.slice(0, 13);
  let turn = 0;
  async function serve(ms: number, servers: typeof workers): Promise<void> {
    for (const end = pool.now() + ms; pool.now() < end; turn++) {
      hit(busyKeys[turn % busyKeys.length]!, servers[turn % servers.length]);
      await pool.advance(20);
    }
  }

  excuseKeysOfFrozen();
  for (const key of keys) hit(key);
  // PM2 replaces two workers, then the third.
  for (const length of [2, 1, 2, 1]) {
    for (let i = 0; i < length; i++) {
      const node = await pool.add();
      workers.push(open(node));
    }
    await pool.advance(20);
    pool.pause(0, 1600);
    await serve(400, workers.slice(-length));
    const left = Promise.all(workers.splice(0, length).map(({ node }) => node.leave()));
    excuseKeysOfFrozen();
    await serve(2000, workers);
    await pool.until(left);
  }
  for (const key of keys) hit(key);

  expect(exactKeys.size).toBeGreaterThan(keys.length / 3);
  for (const key of exactKeys) {
    const answers = await pool.until(Promise.all(counts.get(key)!));
    expect(answers, key).toEqual(answers.map((_, i) => i + 1));
  }
});
