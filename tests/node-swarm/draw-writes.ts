/** Short histories of steady writes: a calm phase, one or two faults, and another calm phase. */
import { Dice } from "./dice.ts";
import type { History, Step } from "./history.ts";

/** The seeds above this one have such histories. */
export const WRITE_SEEDS = 6_000_000;

/**
 * Three seeds in a row have these loads:
 *
 * - Many small values, which take their trees.
 * - Statuses of half a packet. Some follow a quiet interval, and go to all neighbours.
 * - Values that exceed a packet, which take connections or offers.
 */
const loads = [
  { rate: 10, keys: 100, bytes: 150 },
  { rate: 3, keys: 10, bytes: 600 },
  { rate: 0.5, keys: 3, bytes: 3000 },
];

export function drawWriteHistory(seed: number): History {
  const dice = new Dice(seed);
  // From six members on, a writer is not the neighbour of all others.
  const names = Array.from({ length: 7 + dice.below(4) }, (_, i) => `n${i}`);
  const wait = (...choices: number[]): Step => ({ do: "wait", ms: dice.pick(choices) });
  const restart = (on: string): Step[] => [
    { do: "stop", on, by: dice.pick(["leave", "crash", "power-cut"]) },
    wait(300, 3000),
    { do: "start", on },
  ];
  const pause = (on: string): Step[] => [{ do: "pause", on, ms: dice.pick([500, 2000]) }, wait(2000)];
  const loss = (on: string): Step[] => [{ do: "link", on, loss: 0.3 }, wait(3000), { do: "link", on }];
  const partition = (): Step[] => [{ do: "partition", side: dice.some(names, 40) }, wait(300, 3000), { do: "heal" }];
  const fault = () => dice.pick([restart, restart, pause, loss, partition])(dice.pick(names));
  return {
    seed,
    writes: { maps: dice.pick([["state"], ["shared"], ["state", "shared"]]), ...loads[seed % loads.length]! },
    ...(dice.chance(15) && { signedClaims: "enforce" }),
    nodes: names.map((name) => ({ name })),
    devices: [],
    // A pool counts as calm 15 s after a fault.
    steps: [wait(3000), ...fault(), ...(dice.chance(50) ? fault() : []), wait(18_000)],
  };
}
