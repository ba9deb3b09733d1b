/** Some members contribute to an aggregate and the others read it, through quick restarts, deploys and partitions. */
import { Dice } from "./dice.ts";
import type { History, NodeSpec, Step } from "./history.ts";

/** The seeds above this one have such histories. Even seeds have two zones. */
export const AGGREGATE_SEEDS = 19_000_000;

export function drawAggregateHistory(seed: number): History {
  const dice = new Dice(seed);
  const hasZones = seed % 2 === 0;
  const readers = dice.pick([0, 30, 60]);
  const nodes = Array.from(
    { length: hasZones ? 6 + dice.below(3) : 4 + dice.below(3) },
    (_, i): NodeSpec => ({
      // The names decide which members become bridges.
      name: `n${i}-${dice.below(100)}`,
      ...(hasZones && { zone: i % 2 === 0 ? "eu" : "us" }),
      ...((i < 4 || !dice.chance(readers)) && { value: dice.pick([20, 30, 50, 90]) }),
    }),
  );
  const names = nodes.map(({ name }) => name);
  const wait = (...choices: number[]): Step => ({ do: "wait", ms: dice.pick(choices) });
  const restart = (on: string, by: "crash" | "leave", downMs: number): Step[] => [
    { do: "stop", on, by },
    wait(downMs),
    { do: "start", on },
  ];
  const stories = [
    () => restart(dice.pick(names), "crash", 0),
    () => restart(dice.pick(names), "crash", dice.pick([1000, 30_000])),
    () => dice.some(names, 60).flatMap((on) => [...restart(on, "leave", 3000), wait(2000, 10_000)]),
    (): Step[] => [
      { do: "partition", side: names.filter((_, i) => i % 2 === 0) },
      wait(4000, 40_000, 150_000),
      { do: "heal" },
    ],
  ];
  // A fault does most harm in the first rounds of an epoch. The third epoch begins about 102 s after the first step.
  const steps: Step[] = [{ do: "wait", ms: 101_000 + dice.below(6000) }];
  for (let i = 0; i < 3; i++) steps.push(...dice.pick(stories)(), wait(20_000, 50_000, 100_000));
  return { seed, hasOnlyAggregates: true, nodes, devices: [], steps };
}
