/** A split total, which no call can report, warns and names a remedy that works. */
import type { HearsayNode } from "hearsay";
import { expect, test } from "vitest";
import { counterPool } from "./counter-pool.ts";

const messages = (node: HearsayNode) => node.health().reasons.map(({ code, message }) => `${code}: ${message}`);

const signed = { signedClaims: "enforce", identityFile: "/identity", stateFile: "/state" } as const;
const [writer, holder] = [0, 1];

/** The writer crashes in a partition, and the holder of its last counts restarts, which loses their signatures. */
async function splitPool() {
  const counting = await counterPool(4, "zone", signed);
  const { pool, counter, totals } = counting;
  await pool.until(counter(writer, "billed").add(10));
  await pool.until(() => totals("billed").every((total) => total === 10));
  pool.partition([writer, holder]);
  await pool.until(counter(writer, "billed").add(10));
  await pool.until(() => totals("billed")[holder] === 20);
  await pool.until(pool.nodes[holder]!.saveState());
  pool.crash(writer);
  await pool.restart(holder);
  pool.heal();
  return counting;
}

test.each(["a start", "a removal"])("a split total is reported, and %s of its writer ends it", async (remedy) => {
  const { pool, totals } = await splitPool();
  const [{ name }, ...others] = pool.nodes as [HearsayNode, ...HearsayNode[]];
  await pool.advance("50s");
  expect(others.flatMap(messages)).toEqual([]);
  await pool.advance("40s");
  expect(totals("billed").slice(1)).toEqual([20, 10, 10]);
  expect(messages(others[1]!)).toEqual([
    `data-refused: the total of counter "billed" differs between members: this node has refused unsigned counts of "${name}" for a minute; start "${name}" again with its state file, or stop it and call forceLeave("${name}", { prune: true }) on each member, which accepts those counts`,
  ]);

  if (remedy === "a start") await pool.restart(writer);
  else for (const node of others) await pool.until(node.forceLeave(name, { prune: true }));
  await pool.advance("15s");
  expect([totals("billed").slice(1), others.flatMap(messages)]).toEqual([[20, 20, 20], []]);
});
