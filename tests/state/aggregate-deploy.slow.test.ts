/** An aggregate's count stays within its stated error while a deploy restarts the members one after another. */
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";
import { fullOnly } from "../tiers.ts";

const size = 5;

test.each([1000, ...fullOnly(3000, 45_000)])("the deploy begins %i ms into an epoch", async (ageMs) => {
  await using pool = await createTestPool(size);
  const open = new Map(pool.nodes.map((node, i) => [i, node.aggregate("load", () => 1)]));
  const readings: { count: number; countError: number }[] = [];
  const watch = async (seconds: number) => {
    for (let i = 0; i < seconds; i++) {
      await pool.advance("1s");
      readings.push(...[...open.values()].flatMap((one) => one.read() ?? []));
    }
  };
  await pool.advance("20s");
  const read = () => open.get(0)!.read()!;
  const { epoch } = read();
  await pool.until(() => read().epoch > epoch, "2m");
  await pool.advance(50_000 - read().age + ageMs);
  for (let i = 0; i < size; i++) {
    open.delete(i);
    await pool.until(pool.nodes[i]!.leave());
    const node = await pool.restart(i);
    open.set(
      i,
      node.aggregate("load", () => 1),
    );
    await watch(7);
  }
  await watch(120);

  // The pool has had four or five members at all times.
  const errorOf = (count: number) => Math.max(count / size - 1, 1 - count / (size - 1));
  const wrong = readings.filter(({ count, countError }) => errorOf(count) > countError + 0.01);
  expect(wrong.length).toBeLessThanOrEqual(readings.length / 100);
  expect([read().count, read().countError]).toEqual([expect.closeTo(size, 1), expect.closeTo(0, 1)]);
});
