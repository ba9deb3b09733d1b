/** Two pools side by side merge, or report the seeds that they have never reached. Time is virtual. */

import { reconfigure } from "@hearsay/node/reconfigure";
import type { HearsayNode } from "hearsay";
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";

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
