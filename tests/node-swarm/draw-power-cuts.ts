/** Histories of signed pools whose writers lose power. Their peers drop the proofs of the unsaved counts when a counter expires. */
import { Dice } from "./dice.ts";
import type { History, Step } from "./history.ts";

/** The seeds above this one have such histories. */
export const POWER_CUT_SEEDS = 11_000_000;
/** Members remove a counter this long after its expiry. */
const GRACE_MS = 360_000;

export function drawPowerCutHistory(seed: number): History {
  const dice = new Dice(seed);
  const names = ["n0", "n1", "n2", "n3"].slice(0, 3 + dice.below(2));
  const writers = dice.some(names.slice(1), 40);
  const wait = (...choices: number[]): Step => ({ do: "wait", ms: dice.pick(choices) });
  const add = (on: string): Step => ({ do: "add", on, counter: dice.pick(["a", "a", "b"]), scope: "zone" });
  const count = (on: string): Step[] => [add(on), { do: "add-expiring", on, ttl: dice.pick([1000, 10_000]) }];
  const outage = (downMs: number): Step[] => [
    ...writers.flatMap((on): Step[] => [
      { do: "save", on },
      wait(5),
      ...(dice.chance(50) ? count(on) : [add(on)]),
      wait(300, 2000, 2000),
      { do: "stop", on, by: dice.pick(["power-cut", "power-cut", "power-cut", "crash"]) },
    ]),
    wait(downMs),
    ...writers.flatMap((on): Step[] => [{ do: "start", on }, wait(0, 3000, 15_000)]),
  ];
  // The first counters are removed during the outage, or at about its end.
  const steps = [
    ...names.flatMap(count),
    wait(GRACE_MS - 20_000),
    ...outage(dice.pick([60_000, 100_000, 150_000])),
    ...(dice.chance(50) ? outage(dice.pick([0, 10_000])) : []),
  ];
  const nodes = names.map((name) => ({ name, hasStateFile: writers.includes(name) || dice.chance(50) }));
  return { seed, signedClaims: dice.chance(85) ? "enforce" : "observe", nodes, devices: [], steps };
}
