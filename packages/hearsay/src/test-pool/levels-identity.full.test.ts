/** Zones whose members sign their claims: the bridges prove themselves to those of other zones, too. */

import { reconfigure } from "@hearsay/node/reconfigure";
import { expect, test } from "vitest";
import type { HearsayNode } from "../index.ts";
import type { TestNodeOptions } from "./api.ts";
import { createTestPool } from "./test-pool.ts";

const zoneOf = (zone: string, count: number, options: TestNodeOptions = {}): TestNodeOptions[] =>
  Array.from({ length: count }, (_, i) => ({ name: `${zone}-${i}`, tags: { zone }, levels: {}, ...options }));

/** Names of the zones that a node can reach. */
const zonesOf = async (node: HearsayNode) => (await node.zones()).zones.map(({ name }) => name);

test("bridges prove themselves, also when they return, and those without a signature are refused", async () => {
  const enforce = { signedClaims: "enforce", levels: { bridges: 2 } } as const;
  const pool = await createTestPool({
    nodes: [...zoneOf("eu", 3, enforce), ...zoneOf("us", 1, enforce), ...zoneOf("rogue", 1)],
  });
  const other = pool.nodes[3]!;
  /** The bridges of the first zone, as another zone sees them. */
  const bridges = async () =>
    (await other.zones()).bridges.flatMap(({ name, isAlive }) => (isAlive && name !== "us-0" ? name : []));
  await pool.advance("15s");
  for (const node of pool.nodes.slice(0, 4)) expect(await zonesOf(node)).toEqual(["eu", "us"]);
  const [seed, chosen] = (await bridges()) as [string, string];
  expect(seed).toBe("eu-0");
  const index = Number(chosen.slice(-1));
  const replacement = `eu-${3 - index}`;
  pool.partition([index]);
  await pool.advance("20s");
  expect(await bridges()).toContain(replacement);
  pool.heal();
  await pool.advance("75s");
  expect(await bridges()).toEqual([seed, chosen]);
  // The same process enters the pool of the bridges a second time.
  pool.partition([index]);
  await pool.advance("20s");
  expect(await bridges()).toContain(replacement);
});

test("new lists of keys apply in the pool of the bridges, too", async () => {
  const [own, other] = [
    ...zoneOf("eu", 1, { signedClaims: "enforce" }),
    ...zoneOf("us", 1, { signedClaims: "enforce" }),
  ];
  await using pool = await createTestPool({ nodes: [own!, other!] });
  const [eu, us] = pool.nodes as [HearsayNode, HearsayNode];
  const bridges = async () => (await eu.zones()).bridges.map(({ name }) => name);
  await pool.advance("15s");
  expect(await bridges()).toEqual(["eu-0", "us-0"]);
  await reconfigure(eu, { ...own, revokedKeys: [(await us.identity.show()).publicKey] });
  await pool.advance("15s");
  expect(await bridges()).toEqual(["eu-0"]);
});
