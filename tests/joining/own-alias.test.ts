/** A node can reach itself through a seed, such as its host's name or a load balancer. Time is virtual. */

import { LocalPort } from "@hearsay/node/port/local-port";
import type { HearsayNode } from "hearsay";
import { createTestPool } from "hearsay/testing";
import { expect, onTestFinished, test, vi } from "vitest";
import type { MemoryPool } from "../../packages/hearsay/src/test-pool/test-pool.ts";

const codes = (node: HearsayNode) => node.health().reasons.map(({ code }) => code);
const keysOf = (byte: number) => (byte === 0 ? {} : { keys: [new Uint8Array(32).fill(byte)] });
const ALIAS = "10.9.0.1";

/** A pool of one member. `ALIAS` leads to the node with the number `alias.backend`. */
async function setUp(key: number) {
  const pool = await createTestPool({ nodes: [keysOf(key)] });
  onTestFinished(() => pool.close());
  const { world } = pool as MemoryPool;
  const find = world.find.bind(world);
  const alias = { backend: 1 };
  world.find = (endpoint) => (endpoint.address === ALIAS ? world.nodes[alias.backend] : find(endpoint));
  /** The test pool refuses the option `seeds`. */
  async function add(ownKey: number, seeds: string[], lazySeeds = false) {
    const { open } = LocalPort;
    using _ = vi
      .spyOn(LocalPort, "open")
      .mockImplementation((features, settings, ...rest) =>
        open(features, Object.assign(settings, { seeds, lazySeeds }), ...rest),
      );
    const logger = { trace() {}, debug() {}, info() {}, warn() {}, error() {} };
    const node = await pool.add({ ...keysOf(ownKey), logger }, { wait: false });
    if (lazySeeds) await pool.until(node.join(seeds));
    await pool.advance("1s");
    return node;
  }
  return { pool, alias, add, seed: pool.nodes[0]!.address };
}

test.each([
  ["another key", 1, 2, false],
  ["no key", 1, 0, false],
  ["a key that its seed lacks", 0, 2, false],
  ["another key that joins as an agent does", 1, 2, true],
])("a node with %s reports the seed at once, and is ready after a seed's wait", async (_, seedKey, ownKey, isLazy) => {
  const { pool, add, seed } = await setUp(seedKey);
  const node = await add(ownKey, [ALIAS, seed], isLazy);
  expect(codes(node)).toContain("seeds-unreached");
  await pool.advance("4s");
  const reasons = [{ code: "seeds-unreached", message: expect.stringContaining(seed) }];
  expect(node.health()).toMatchObject({ ready: true, reasons });
});

test("a first server whose other seed is down has no reason", async () => {
  const { pool, add, seed } = await setUp(1);
  pool.crash(0);
  const node = await add(1, [ALIAS, seed]);
  await pool.advance("4s");
  expect(codes(node)).toEqual([]);
});

test("the reason ends when a member on another host joins", async () => {
  const { add, seed } = await setUp(1);
  const node = await add(2, [ALIAS, seed]);
  await add(2, [node.address]);
  expect(codes(node)).toEqual([]);
});

test("behind a load balancer, the reason outlasts joins with the node itself, and ends after the other backend has gone", async () => {
  const { pool, alias, add } = await setUp(1);
  const node = await add(2, [ALIAS]);
  for (const [backend, duration, expected] of [
    [0, "5s", ["seeds-unreached"]],
    [1, "60s", ["seeds-unreached"]],
    [1, "91s", []],
  ] as const) {
    alias.backend = backend;
    await pool.advance(duration);
    expect(codes(node)).toEqual(expected);
  }
});
