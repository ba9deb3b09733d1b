/** Histories of user events and queries, with short-lived senders, restarts behind partitions, and senders that are cut off. */
import { Dice } from "./dice.ts";
import type { History, Step } from "./history.ts";

/** The seeds above this one have such histories. */
export const EVENT_SEEDS = 7_000_000;

/** Every seed that this number divides has a larger pool, in which news of a join takes several gossip rounds. */
const LARGER_SEEDS = 8;

export function drawEventHistory(seed: number): History {
  const dice = new Dice(seed);
  const isLarger = seed % LARGER_SEEDS === 0;
  const names = Array.from({ length: isLarger ? 16 : 3 + dice.below(3) }, (_, i) => `n${i}`);
  const guests: string[] = [];
  const wait = (...choices: number[]): Step => ({ do: "wait", ms: dice.pick(choices) });
  const send = (on = dice.pick(names)): Step[] => [
    { do: "event", on },
    { do: "query", on, timeoutMs: dice.pick([1, 100, 1000]) },
  ];
  const stop = (on: string): Step => ({ do: "stop", on, by: dice.pick(["crash", "leave"]) });
  const start = (on: string): Step => ({ do: "start", on });
  const heal = (): Step[] => [{ do: "heal" }, wait(1000, 18_000)];

  const script = (): Step[] => {
    const on = `script${guests.length}`;
    guests.push(on);
    return [start(on), wait(3, 3, 10), ...send(on), { do: "stop", on, by: "leave" }, wait(0, 1000, 1000)];
  };
  const restart = (): Step[] => {
    const on = dice.pick(names);
    return [...send(), wait(0, 2000), stop(on), wait(300, 3000), start(on), wait(0, 1000), ...send()];
  };
  // A single new process is found by its pool. Two of them meet each other first.
  const hiddenRestart = (): Step[] => {
    const side = names.slice(0, dice.pick([1, 2, 2]));
    const absence = [...side.map(stop), wait(3000), ...send(names.at(-1)), wait(0, 8000)];
    return [...absence, { do: "partition", side }, ...side.map(start), wait(4000), ...send(), ...heal()];
  };
  const isolation = (): Step[] => {
    const on = dice.pick(names);
    return [{ do: "partition", side: [on] }, wait(0, 70_000), ...send(on), wait(4000, 5000, 15_000), ...heal()];
  };
  // The join raises the new process's clock above the Lamport times of the quiet side.
  const joinOnBusySide = (): Step[] => {
    const [busy, joiner, quiet] = names as [string, string, string];
    const burst = [...send(busy), wait(100), ...send(busy), wait(100), ...send(busy)];
    const join = [stop(joiner), wait(300), start(joiner), wait(12_000)];
    return [{ do: "partition", side: [quiet] }, ...burst, ...join, ...send(quiet), wait(0, 15_000), ...heal()];
  };
  const pause = (): Step[] => [{ do: "pause", on: dice.pick(names), ms: dice.pick([500, 4000]) }, ...send()];
  const loss = (): Step[] => {
    const on = dice.pick(names);
    return [{ do: "link", on, loss: 0.3 }, ...send(), wait(2000), { do: "link", on }];
  };

  const faults = isLarger ? [restart] : [hiddenRestart, isolation, ...dice.some([restart, pause, loss, script], 40)];
  const steps = [...send(), ...Array.from({ length: isLarger ? 8 : 1 }, script).flat(), wait(2000)];
  while (faults.length > 0) {
    const [fault] = faults.splice(dice.below(faults.length), 1);
    steps.push(...fault!(), ...send(), wait(0, 2000));
  }
  if (!isLarger && seed % 2 === 1) steps.push(...joinOnBusySide());
  return {
    seed,
    ...(dice.chance(25) && { signedClaims: "enforce" }),
    ...(isLarger && dice.chance(25) && { maxSmallPool: 8 }),
    hasOnlyEvents: true,
    nodes: [...names.map((name) => ({ name })), ...guests.map((name) => ({ name, isGuest: true }))],
    devices: [],
    steps,
  };
}
