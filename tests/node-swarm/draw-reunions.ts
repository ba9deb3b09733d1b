/** Histories in which a cut-off sender returns to one subscriber after the other, so that some first hear of its messages from a peer. */
import { Dice } from "./dice.ts";
import type { History, Step } from "./history.ts";

/** The seeds above this one have such histories. */
export const REUNION_SEEDS = 4_000_000;

const sender = "n0";
const scope = "zone";

export function drawReunionHistory(seed: number): History {
  const dice = new Dice(seed);
  const others = ["n1", "n2", "n3", "n4"].slice(0, 3 + dice.below(2));
  const wait = (...choices: number[]): Step => ({ do: "wait", ms: dice.pick(choices) });
  const publish = (): Step[] => [
    { do: "publish", on: sender, scope, count: dice.pick([1, 3, 12]), bytes: dice.pick([0, 0, 2000]) },
    wait(300, 4000),
  ];
  const stop = (on: string): Step[] => [{ do: "stop", on, by: dice.pick(["crash", "crash", "leave"]) }, wait(3000)];
  const start = (on: string): Step[] => [{ do: "start", on }, wait(3000, 12_000)];
  const sometimes = (percent: number, steps: Step[]) => (dice.chance(percent) ? steps : []);
  const subscribe = (on: string): Step[] =>
    dice.chance(50) ? [...stop(on), ...start(on)] : [{ do: "subscribe", on, scope }, wait(4000)];

  const isolate: Step[] = [{ do: "partition", side: [sender] }, wait(0, 20_000)];
  const departure = dice.pick([
    isolate,
    [...isolate, ...stop(sender), ...start(sender)],
    [...stop(sender), ...isolate, ...start(sender)],
  ]);
  const late = dice.some(others, 50);
  const absence = late.flatMap((on) => [...publish(), ...subscribe(on)]);
  // The latest subscriber is owed the fewest messages. It meets the sender first, and may carry these messages to the others.
  const meeting: Step[] = [{ do: "partition", side: [sender, late.at(-1)!] }, wait(1000, 4000, 40_000), ...publish()];
  const steps: Step[] = [
    ...sometimes(75, publish()),
    ...departure,
    ...absence,
    ...sometimes(75, publish()),
    ...sometimes(85, meeting),
    ...sometimes(15, stop(sender)),
    ...sometimes(60, [{ do: "partition", side: [sender] }, wait(1000, 4000)]),
    { do: "heal" },
    wait(0, 10_000),
  ];
  const nodes = [sender, ...others].map((name) => ({ name, subscribes: true, resumes: dice.chance(20) }));
  return {
    seed,
    ...(dice.chance(25) && { signedClaims: "enforce" }),
    ...(dice.chance(30) && { keptMessages: 16 }),
    nodes,
    devices: [],
    steps,
  };
}
