/** Failed members are a sign of a partition only until other members have replaced them. */

import { expect, test } from "vitest";
import type { HearsayNode } from "../index.ts";
import { createTestPool } from "./test-pool.ts";

const codes = (node: HearsayNode) => node.health().reasons.map(({ code }) => code);

test.each(["before", "after"])("members that crash %s their successors join cause no warning", async (order) => {
  await using pool = await createTestPool(3);
  const [lasting] = pool.nodes;
  for (let i = 2; i < 7; i++) {
    if (order === "after") await pool.add();
    await pool.advance("3s");
    pool.crash(i);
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
  for (const i of [2, 3, 4]) pool.crash(i);
  await pool.until(() => pool.nodes[0]!.stats().failed === 3);
  for (let i = 0; i < 4; i++) {
    const visitor = await pool.add();
    await pool.until(visitor.ready());
    await pool.until(visitor.leave());
  }
  expect(codes(pool.nodes[0]!)).toEqual(["minority"]);
});

test.each(["before", "after"])("a minority remains one if a member leaves %s its successor joins", async (order) => {
  await using pool = await createTestPool(5);
  for (const i of [2, 3, 4]) pool.crash(i);
  await pool.until(() => pool.nodes[0]!.stats().failed === 3);
  if (order === "after") await pool.add();
  await pool.until(pool.nodes[1]!.leave());
  if (order === "before") await pool.add();
  await pool.advance("3s");
  expect(codes(pool.nodes[0]!)).toEqual(["minority"]);
});
