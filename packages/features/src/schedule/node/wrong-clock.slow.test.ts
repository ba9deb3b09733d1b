/** A job waits behind the record of a fast clock, and its owner reports that. */
import { schedule } from "hearsay/app";
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";

test.each([
  { ahead: "40s", everyMs: 2000, reasons: ["job-delayed"] },
  { ahead: "5s", everyMs: 2000, reasons: [] },
  // The record suppresses no tick.
  { ahead: "40s", everyMs: 3_600_000, reasons: [] },
])("a clock was $ahead ahead, with a tick every $everyMs ms: $reasons", async ({ ahead, everyMs, reasons }) => {
  await using pool = await createTestPool(2);
  const codes = () => pool.nodes.flatMap((node) => node.health().reasons.map(({ code }) => code));
  const ticks: number[] = [];
  for (const index of pool.nodes.keys()) pool.setClock(index, ahead);
  for (const node of pool.nodes) schedule(node, "job", { everyMs }, ({ time }) => ticks.push(time.getTime()));
  await pool.advance("6s");
  for (const index of pool.nodes.keys()) pool.setClock(index, 0);
  await pool.advance("2s");
  expect(codes()).toEqual(reasons);

  // The next owner inherits the wait.
  await pool.until(pool.nodes.find((node) => node.owner("job")?.name === node.name)!.leave());
  await pool.advance("5s");
  expect(codes().filter((code) => code !== "leaving")).toEqual(reasons);

  await pool.advance("40s");
  expect(codes()).toEqual(["leaving"]);
  expect(ticks).toEqual([...new Set(ticks)]);
  expect(ticks.some((tick) => tick > pool.now() - 4000)).toBe(everyMs === 2000);
});
