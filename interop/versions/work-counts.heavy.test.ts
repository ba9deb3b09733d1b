/** The short form of `bench/work-counts.mjs`, which counts the work of the build in `dist` and of the last release. */
import { expect, test } from "vitest";
import { countWork, tableOf } from "../../bench/work-counts.mjs";
import { root } from "../../scripts/bootstrap.mjs";
import { buildTimeoutMs, released } from "../../scripts/released.mjs";

const SIZE = 6;
/** The limit for the calls and packets of an idle member, as a multiple of the last release's. */
const MAX_GROWTH = 1.05;

test("counts repeat, and an idle member does no more than in the last release", {
  timeout: buildTimeoutMs,
}, async () => {
  const own = await countWork(root, SIZE);
  const other = await countWork(await released(), SIZE);
  const table = tableOf(own, other, SIZE);
  expect(await countWork(root, SIZE)).toEqual(own);
  expect(table).not.toMatch(/NaN|Infinity/);

  const idleRows = [...own.entries()].filter(([, { title }]) => title.startsWith("An idle second"));
  expect(idleRows).toHaveLength(2);
  for (const [i, row] of idleRows) {
    for (const key of ["calls", "packets"] as const) {
      expect(row[key], table).toBeGreaterThan(1);
      expect(row[key], table).toBeLessThan(MAX_GROWTH * other[i]![key]);
    }
  }
});
