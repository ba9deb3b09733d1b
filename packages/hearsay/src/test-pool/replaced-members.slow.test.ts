/** Failed members are a sign of a partition only until other members have replaced or outlived them, and only if their hosts are silent. */

import { expect, test } from "vitest";
import type { HearsayNode } from "../index.ts";
import { createTestPool } from "./test-pool.ts";

const codes = (node: HearsayNode) => node.health().reasons.map(({ code }) => code);

test.each(["before", "after"])("members that are lost %s their successors join cause no warning", async (order) => {
  await using pool = await createTestPool(3);
  const [lasting] = pool.nodes;
  for (let i = 2; i < 7; i++) {
    if (order === "after") await pool.add();
    await pool.advance("3s");
    pool.crash(i, { powerCut: true });
    await pool.until(() => lasting!.stats().failed === i - 1);
    if (order === "before") await pool.add();
  }
  await pool.advance("3s");
  expect(codes(lasting!)).toEqual([]);

  for (let i = 0; i < 2; i++) await pool.add();
  await pool.advance("3s");
  pool.partition([0, 1], [7, 8, 9]);
  await pool.until(() => lasting!.stats().alive === 2);
  expect(lasting!.health().reasons).toMatchObject([{ code: "minority", message: expect.stringMatching(/^3 of 5/) }]);
  pool.heal();
  await pool.until(() => codes(lasting!).length === 0, "3m");
});

test("visitors do not hide that most members have failed", async () => {
  await using pool = await createTestPool(5);
  for (const i of [2, 3, 4]) pool.crash(i, { powerCut: true });
  await pool.until(() => pool.nodes[0]!.stats().failed === 3);
  for (let i = 0; i < 4; i++) {
    const visitor = await pool.add();
    await pool.until(visitor.ready());
    await pool.until(visitor.leave());
  }
  expect(codes(pool.nodes[0]!)).toEqual(["minority"]);

  const together = [await pool.add(), await pool.add(), await pool.add()];
  await pool.advance("15s");
  for (const visitor of together) await pool.until(visitor.leave());
  expect(codes(pool.nodes[0]!)).toEqual(["minority"]);
});

test.each(["before", "after"])("a minority remains one if a member leaves %s its successor joins", async (order) => {
  await using pool = await createTestPool(5);
  for (const i of [2, 3, 4]) pool.crash(i, { powerCut: true });
  await pool.until(() => pool.nodes[0]!.stats().failed === 3);
  if (order === "after") await pool.add();
  await pool.until(pool.nodes[1]!.leave());
  if (order === "before") await pool.add();
  await pool.advance("3s");
  expect(codes(pool.nodes[0]!)).toEqual(["minority"]);
});

test.each([0, 10_000])("a scale-in by a kill every %i ms causes no warning, and hides no partition", async (ms) => {
  await using pool = await createTestPool(11);
  await pool.advance("3s");
  for (let i = 5; i < 11; i++) {
    pool.crash(i);
    await pool.advance(ms);
  }
  await pool.advance("3s");
  expect(pool.nodes.slice(0, 5).flatMap(codes)).toEqual([]);

  pool.partition([0, 1]);
  await pool.until(() => pool.nodes[0]!.stats().alive === 2);
  expect(pool.nodes[0]!.health().reasons).toMatchObject([
    { code: "minority", message: expect.stringMatching(/^3 of 5/) },
  ]);
});

test("a member that has crashed and returned counts again if a partition hides it", async () => {
  await using pool = await createTestPool(5);
  await pool.advance("3s");
  pool.crash(4);
  await pool.until(() => pool.nodes[0]!.stats().failed === 1);
  await pool.restart(4);
  await pool.advance("3s");
  pool.partition([0, 1]);
  await pool.until(() => pool.nodes[0]!.stats().alive === 2);
  expect(codes(pool.nodes[0]!)).toEqual(["minority"]);
});

test.each([true, false])("outlived losses and a scale-in cause no warning, with UDP %s", async (hasUdp) => {
  await using pool = await createTestPool(7);
  const [lasting] = pool.nodes;
  if (!hasUdp) pool.setLink(0, { blocksUdp: true });
  const alarms = () => codes(lasting!).filter((code) => code === "minority" || code === "isolated");
  for (const lost of [[6, 5], [4], [3]]) {
    for (const i of lost) pool.crash(i, { powerCut: true });
    await pool.until(() => lost.every((i) => lasting!.member(`node-${i}`)!.status === "failed"), "2m");
    await pool.advance("15s");
    expect(alarms()).toEqual([]);
  }
  await pool.until(pool.nodes[2]!.leave());
  expect(alarms()).toEqual([]);

  pool.partition([0]);
  await pool.until(() => alarms().length > 0, "2m");
  expect(lasting!.health().reasons).toContainEqual(
    expect.objectContaining({ code: "isolated", message: expect.stringContaining("(1 failed)") }),
  );
});

test.each([
  { powerCut: false, reasons: [] },
  { powerCut: true, reasons: ["isolated"] },
])("the end of the only peer, with powerCut $powerCut, causes $reasons", async ({ powerCut, reasons }) => {
  await using pool = await createTestPool(2);
  await pool.advance("3s");
  pool.crash(1, { powerCut });
  await pool.until(() => pool.nodes[0]!.stats().failed === 1);
  expect(codes(pool.nodes[0]!)).toEqual(reasons);
});
