/** Short histories of chains of writes, messages and reactions, with unequal clocks and two or three faults. */
import { Dice } from "./dice.ts";
import type { History, Step } from "./history.ts";

/** The seeds above this one have such histories. */
export const CHAIN_SEEDS = 15_000_000;

export function drawChainHistory(seed: number): History {
  const dice = new Dice(seed);
  const names = Array.from({ length: 4 + dice.below(3) }, (_, i) => `n${i}`);
  const wait = (...choices: number[]): Step => ({ do: "wait", ms: dice.pick(choices) });
  const restart = (on: string): Step[] => [
    { do: "stop", on, by: dice.pick(["leave", "leave", "crash", "power-cut"]) },
    wait(300, 3000),
    { do: "start", on },
  ];
  const pause = (on: string): Step[] => [{ do: "pause", on, ms: dice.pick([500, 2000]) }, wait(2000)];
  const turns = (on: string): Step[] => [{ do: "turn", on, ms: 200 }, wait(3000), { do: "turn", on, ms: 0 }];
  const loss = (on: string): Step[] => [{ do: "link", on, loss: 0.3 }, wait(3000), { do: "link", on }];
  const cut = (on: string): Step[] => [
    { do: "cut", on, from: dice.pick(names.filter((name) => name !== on)) },
    wait(3000, 8000),
    { do: "heal" },
  ];
  const partition = (): Step[] => [{ do: "partition", side: dice.some(names, 40) }, wait(300, 3000), { do: "heal" }];
  const fault = () => [...dice.pick([restart, pause, turns, loss, cut, partition])(dice.pick(names)), wait(0, 2000)];
  const hasStateFile = dice.chance(40);
  return {
    seed,
    hasOnlyChains: true,
    ...(dice.chance(20) && { signedClaims: "enforce" }),
    nodes: names.map((name) => ({ name, hasStateFile, clockOffsetMs: dice.pick([0, 3, -40, 300, -2000, 60_000]) })),
    devices: [],
    steps: [...fault(), ...fault(), ...(dice.chance(50) ? fault() : []), wait(2000)],
  };
}
