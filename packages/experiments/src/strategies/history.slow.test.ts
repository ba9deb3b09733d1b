/**
 * The verdicts of all strategies during the same troubles, as they are recorded in `history.txt`. If a difference is intended,
 * `npm test -- strategies/history -u` writes the new ones.
 */
import { expect, test } from "vitest";
import { fixedSeeds } from "../../../../tests/seeds.ts";
import { type Cluster, createCluster, type StrategyName, strategyNames } from "./cluster.ts";

fixedSeeds();

const troubles: readonly (readonly [what: string, ms: number, begin: (pool: Cluster) => void])[] = [
  ["nothing happens", 10_000, () => {}],
  ["4 crashes", 30_000, (pool) => pool.crash(4)],
  [
    "5 is paused for 3 s, 6 for 15 s",
    30_000,
    (pool) => [5, 6].map((member, i) => pool.pause(member, 3000 + 12_000 * i)),
  ],
  ["a third of all packets is lost", 30_000, (pool) => pool.network.set({ loss: 0.33 })],
  ["no packets are lost", 20_000, (pool) => pool.network.set({ loss: 0 })],
  ["0, 1 and 2 cannot reach the others", 40_000, (pool) => pool.partition([0, 1, 2])],
  ["they can again", 60_000, (pool) => pool.heal()],
  ["all others of 0, 1 and 2 crash", 60_000, (pool) => [3, 5, 6, 7, 8].map((member) => pool.crash(member))],
];

function history(strategy: StrategyName): string[] {
  const pool = createCluster({
    strategy,
    seed: 7,
    nodes: 9,
    intervalMs: 1000,
    missed: 5,
    phi: 5,
    suspicionMult: 4,
  });
  const lines: string[] = [strategy];
  let packets = 0;
  pool.onRoute(() => packets++);
  pool.onVerdict = (observer, member, alive, now) =>
    lines.push(`    ${now.toFixed(1)} ${observer}: ${member} ${alive ? "alive" : "dead"}`);
  for (const [what, ms, begin] of troubles) {
    lines.push(`  ${what}`);
    begin(pool);
    pool.run(ms);
    lines.push(`    ${packets} packets`);
  }
  return lines;
}

test("has the recorded verdicts", async () => {
  await expect(`${strategyNames.flatMap(history).join("\n")}\n`).toMatchFileSnapshot("history.txt");
});
