/** What a common start, a join and the first subscriptions cost in a pool of whole nodes, and what the savings must not lose. */

import { processMessageType } from "@hearsay/core";
import { plan, planInputs } from "@hearsay/sim";
import type { ExtendedPool } from "@hearsay/sim/pools/extended-pool";
import { expect, test } from "vitest";
import type { HearsayNode } from "../../packages/hearsay/src/index.ts";
import type { TestNodeOptions, TestPool } from "../../packages/hearsay/src/test-pool/api.ts";
import { createTestPool } from "../../packages/hearsay/src/test-pool/test-pool.ts";

const size = 48;
const options: TestNodeOptions = { compression: false, flapDamping: false };

const machinesOf = (pool: TestPool) => (pool as unknown as ExtendedPool).world.nodes.map(({ machine }) => machine);
const sentBy = ({ nodes }: TestPool) => nodes.reduce((sum, node) => sum + node.stats().statePacketsSent, 0);
const idsIn = (node: HearsayNode) => node.members().map(({ name, processId }) => `${name} ${processId}`);
const planned = (key: string) =>
  plan(planInputs(size))
    .groups.flatMap(({ figures }) => figures)
    .find((figure) => figure.key === key)!.value!;

async function startTogether(seed = 1) {
  const pool = await createTestPool({ nodes: [options], seed });
  await Promise.all(Array.from({ length: size - 1 }, () => pool.add(options)));
  return pool;
}

function expectRightIds({ nodes }: TestPool) {
  const ids = nodes.map((node) => `${node.name} ${node.local().processId}`).sort();
  for (const node of nodes) expect(idsIn(node).sort(), node.name).toEqual(ids);
}

/** Counts the packets about process ids from now on. */
function countIdPackets(pool: TestPool): () => number {
  let count = 0;
  for (const { scope } of machinesOf(pool)) {
    const send = scope.send.bind(scope);
    scope.send = (to, body) => {
      if (body[0] === processMessageType) count++;
      send(to, body);
    };
  }
  return () => count;
}

test("a common start, a join, a ring, metrics and the first subscriptions cost no more than planned", async () => {
  await using pool = await startTogether();
  const idPackets = countIdPackets(pool);
  await pool.advance("6s");
  expectRightIds(pool);
  expect(idPackets()).toBeLessThan(0.5 * size ** 2);

  const before = sentBy(pool);
  for (const node of pool.nodes)
    void node
      .channel("x")
      [Symbol.asyncIterator]()
      .next()
      .catch(() => {});
  await pool.advance("1s");
  expect((sentBy(pool) - before) / planned("firstSubscriptionPackets")).toSatisfy(
    (ratio) => ratio > 0.9 && ratio < 1.2,
  );

  await pool.advance("15s");
  const [idsBefore, joiner] = [idPackets(), await pool.add(options)];
  expect(joiner.stats().memberQueue).toBeLessThanOrEqual(1);
  const ring = joiner.ring();
  const { serf } = machinesOf(pool)[size]!;
  const members = serf.members.bind(serf);
  let copies = 0;
  serf.members = () => {
    copies++;
    return members();
  };
  await pool.advance("3s");
  expect(idPackets()).toBe(idsBefore);
  for (let i = 0; i < 20; i++) joiner.metrics();
  expect(copies).toBeLessThan(10);
  expect(ring.owner("key")!.processId).toBeDefined();
  expectRightIds(pool);
});

test.each([
  ["just after a common start", "4s"],
  ["later", "21s"],
])("all members see the quick restarts of three members %s", async (_, age) => {
  await using pool = await startTogether(2);
  await pool.advance(age);
  const others = pool.nodes.slice(4);
  const restarts = others.map((node) => {
    const names: string[] = [];
    node.on("member-restart", ({ name }) => names.push(name));
    return names;
  });
  await Promise.all([1, 2, 3].map((index) => pool.restart(index)));
  await pool.advance("4s");
  for (const names of restarts) expect(names.sort()).toEqual(["node-1", "node-2", "node-3"]);
  expectRightIds(pool);
});

test("a joiner reports no restart that preceded its own start", async () => {
  await using pool = await startTogether();
  await pool.advance("4s");
  await pool.restart(5);
  await pool.advance("4s");
  const restarts: string[] = [];
  (await pool.add(options)).on("member-restart", ({ name }) => restarts.push(name));
  await pool.advance("4s");
  expect(restarts).toEqual([]);
  expectRightIds(pool);
});
