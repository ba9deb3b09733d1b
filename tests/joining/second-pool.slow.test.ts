/** Two pools side by side merge, or report the seeds that they have never reached. Time is virtual. */

import { reconfigure } from "@hearsay/node/reconfigure";
import type { HearsayNode } from "hearsay";
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";
import type { MemoryPool } from "../../packages/hearsay/src/test-pool/test-pool.ts";

const codes = (node: HearsayNode) => node.health().reasons.map(({ code }) => code);
const setSeeds = (node: HearsayNode, seeds: string[]) => reconfigure(node, { name: node.name, seeds });
const retired = ["10.9.0.1", "10.9.0.2", "10.9.0.3"];

test("new servers behind a firewall stay ready, and warn until they reach their pool", async () => {
  await using pool = await createTestPool(2);
  pool.partition([0, 1]);
  await pool.add();
  const node = await pool.add();
  await pool.advance("1m");
  const message = expect.stringContaining(`${pool.nodes[0]!.address}, ${pool.nodes[1]!.address}`);
  expect(node.health()).toMatchObject({ ready: true, reasons: [{ code: "seeds-unreached", message }] });
  expect(pool.nodes.map(codes)).toEqual([[], [], ["seeds-unreached"], ["seeds-unreached"]]);
  pool.heal();
  await pool.advance("20s");
  expect(pool.nodes.flatMap(codes)).toEqual([]);
});

test("one new server with a wrong key is not ready, and two warn", async () => {
  await using pool = await createTestPool(2);
  const options = { keys: [new Uint8Array(32).fill(1)] };
  const first = await pool.add(options);
  await pool.advance("1m");
  expect(codes(first)).toEqual(["joining"]);
  const second = await pool.add(options);
  await pool.advance("3m");
  expect([first, second].map(codes)).toEqual([["seeds-unreached"], ["seeds-unreached"]]);
});

test("retired seeds count by their hosts, and their removal ends the reason", async () => {
  await using pool = await createTestPool(3);
  const node = pool.nodes[0]!;
  const fewer = [...retired.slice(1), `${retired[1]}:7000`, `${node.address}:7000`];
  for (const [seeds, duration, expected] of [
    [fewer, "3m", []],
    // The third host may still be starting.
    [retired, "25s", []],
    [retired, "1m", ["seeds-unreached"]],
    [fewer, "30s", []],
  ] as const) {
    await setSeeds(node, [...seeds]);
    await pool.advance(duration);
    expect(codes(node)).toEqual(expected);
  }
});

test("a seed that was only listed counts as reached after its leave", async () => {
  await using pool = await createTestPool(4);
  for (const node of pool.nodes.slice(1, 3)) await pool.until(node.leave());
  await pool.advance("4m");
  expect([pool.nodes[0]!, pool.nodes[3]!].flatMap(codes)).toEqual([]);
});

test("two pairs behind a load balancer merge, and do not log their further joins", async () => {
  const joins: string[] = [];
  const info = (_: object, line: string) => void (line.startsWith("joined ") && joins.push(line));
  const logger = { trace() {}, debug() {}, info, warn() {}, error() {} };
  // New nodes get the first three addresses as seeds, which forward to a server from here on.
  await using pool = await createTestPool(3);
  const { world } = pool as MemoryPool;
  const fronts = [...world.nodes];
  for (const index of fronts.keys()) pool.crash(index);
  const find = world.find.bind(world);
  let backend = 3;
  world.find = (endpoint) =>
    fronts.includes(find(endpoint)!) ? (world.nodes[backend] ?? world.nodes[3]) : find(endpoint);
  const servers: HearsayNode[] = [];
  for (backend of [3, 3, 5, 5]) servers.push(await pool.add({ logger }));
  const peerCounts = () => servers.map((node) => node.alive().length);
  expect(peerCounts()).toEqual([1, 1, 1, 1]);
  await pool.advance("130s");
  expect(peerCounts()).toEqual([3, 3, 3, 3]);
  expect(joins.splice(0)).toContainEqual(expect.stringContaining("was not in the member list"));
  await pool.advance("130s");
  expect(joins).toEqual([]);
});
