/** Short histories in which members join a pool whose data takes time to fetch, while members leave, crash, restart and pause. */
import { Dice } from "./dice.ts";
import type { History, Step } from "./history.ts";

/** The seeds above this one have such histories. */
export const START_SEEDS = 12_000_000;

/** In each odd seed, the joiners replace all earlier members, which leave without waiting for their readiness. */
export function drawStartHistory(seed: number): History {
  const dice = new Dice(seed);
  const isReplacement = seed % 2 === 1;
  const holders = Array.from({ length: dice.pick([1, 1, 2]) }, (_, i) => `n${i}`);
  const joiners = Array.from(
    { length: dice.pick(isReplacement ? [2, 3] : [1, 2, 3]) },
    (_, i) => `n${holders.length + i}`,
  );
  const names = [...holders, ...joiners];
  const [count, bytes] = dice.pick([
    [60, 6000],
    [200, 2000],
    [600, 300],
  ]);
  const bytesPerSecond = dice.pick([125_000, 500_000, 2_000_000]);
  const turnMs = dice.pick([0, 0, 20, 50]);
  const moment = (): Step => ({ do: "wait", ms: dice.pick([0, 20, 100, 200, 400, 1000]) });
  const busy = (on: string): Step[] => (turnMs > 0 ? [{ do: "turn", on, ms: turnMs }] : []);
  const leave = (on: string): Step => ({ do: "stop", on, by: "leave", timeoutMs: 8500 });
  const fault = (on: string): Step[] =>
    dice.pick<Step[]>([
      [leave(on)],
      [{ do: "stop", on, by: dice.pick(["crash", "power-cut"]) }],
      [{ do: "stop", on, by: "crash" }, moment(), { do: "start", on }],
      [{ do: "pause", on, ms: dice.pick([500, 2000, 6000, 12_000]) }],
    ]);

  const events = joiners.map((on): Step[] => [{ do: "start", on }, { do: "wait", ms: 5 * turnMs + 20 }, ...busy(on)]);
  if (isReplacement) events.push(...holders.map((on) => [leave(on)]));
  for (let left = dice.below(3) + (isReplacement ? 0 : 1); left > 0; left--)
    events.splice(1 + dice.below(events.length), 0, fault(dice.pick(names)));
  return {
    seed,
    starts: { fetchMs: (1000 * count * bytes) / bytesPerSecond + 40 * turnMs },
    nodes: names.map((name) => ({ name, ...(joiners.includes(name) && { isGuest: true }) })),
    devices: [],
    steps: [
      { do: "fill", on: "n0", map: "shared", count, bytes },
      ...holders.map((on): Step => ({ do: "add", on, counter: `by-${on}`, scope: "zone" })),
      { do: "wait", ms: 3000 },
      ...holders.flatMap((on): Step[] => [{ do: "link", on, bytesPerSecond }, ...busy(on)]),
      ...events.flatMap((steps) => [...steps, moment()]),
      ...names.map((on): Step => ({ do: "await", on })),
      // The earlier members restart after the last step, and are not ready without a seed that runs.
      { do: "start", on: joiners[0]! },
    ],
  };
}
