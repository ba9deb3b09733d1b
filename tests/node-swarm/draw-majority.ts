/** Draws the histories of a cache with the option `majority`. */
import { Dice } from "./dice.ts";
import { drawOwnerHistory, OWNER_SEEDS } from "./draw-owners.ts";
import { drawRecoveryHistory, RECOVERY_SEEDS } from "./draw-recovery.ts";
import type { History, Step, Use } from "./history.ts";

/** The seeds above this number have these histories. */
export const MAJORITY_SEEDS = 5_000_000;

const owners = { parts: ["cache"], saveMs: 0, hasMajority: true } as const;
const wait = (ms: number): Step => ({ do: "wait", ms });

/** Each function takes a seed, and the number of the history within its kind. */
const KINDS: readonly ((seed: number, number: number) => History)[] = [
  drawRestartInPartition,
  drawLostMachine,
  (_, number) => ({ ...drawOwnerHistory(OWNER_SEEDS + number, owners.parts), owners }),
  (_, number) => {
    const history = drawRecoveryHistory(RECOVERY_SEEDS + number);
    return { ...history, servers: { ...history.servers!, hasMajority: true } };
  },
];

export function drawMajorityHistory(seed: number): History {
  const index = seed - MAJORITY_SEEDS - 1;
  return { ...KINDS[index % KINDS.length]!(seed, 1 + Math.floor(index / KINDS.length)), seed };
}

/** All servers load the logins. Each then ends some of them, and all keep reading. */
function logouts(dice: Dice, servers: readonly string[]): Step[] {
  const use = (draw: () => Use) => servers.map((on): Step => ({ do: "use", on, ...draw() }));
  return [
    ...use(() => ({ call: "fetch" })),
    wait(700),
    ...use(() => ({ call: "delete", keys: dice.pick(["ab", "cd", "ef"]) })),
    ...use(() => ({ call: "get", times: 4, everyMs: 700 })),
    wait(dice.pick([2500, 6000])),
  ];
}

function stop(dice: Dice, on: string): Step[] {
  return [
    { do: "stop", on, by: dice.pick(["leave", "crash"]) },
    { do: "await", on },
  ];
}

const namesOf = (length: number) => Array.from({ length }, (_, i) => `n${i}`);

function historyOf(seed: number, names: readonly string[], steps: readonly Step[]): History {
  const nodes = [...names.map((name) => ({ name })), { name: "g0", isGuest: true }];
  return { seed, owners, nodes, devices: [], steps };
}

/** The owner n1 decides between two equal sides. It stops shortly before or during their partition, and restarts on either side. */
function drawRestartInPartition(seed: number): History {
  const dice = new Dice(seed);
  const names = namesOf(dice.pick([3, 3, 5]));
  const side = names.slice(Math.ceil(names.length / 2));
  const partition: Step = { do: "partition", side };
  const steps = logouts(dice, names);
  if (dice.chance(40)) steps.push(...stop(dice, "n1"), wait(dice.pick([0, 300, 700, 1500])), partition);
  else steps.push(partition, wait(dice.pick([0, 3000, 12_000])), ...stop(dice, "n1"));
  if (dice.chance(30)) steps.push({ do: "start", on: "g0" });
  steps.push(wait(dice.pick([300, 3000, 12_000])));
  if (dice.chance(50)) steps.push({ do: "partition", side: [...side, "n1"] });
  steps.push({ do: "start", on: "n1" });
  for (const ms of [1000, 12_000]) steps.push(wait(ms), ...logouts(dice, [...names, "g0"]));
  steps.push({ do: "heal" }, ...logouts(dice, names));
  return historyOf(seed, names, steps);
}

/** A machine with one or two owners is lost for good. Then n1 restarts once or twice, and a replacement joins at any time. */
function drawLostMachine(seed: number): History {
  const dice = new Dice(seed);
  const names = namesOf(dice.pick([3, 3, 4, 5]));
  const lost = names.slice(dice.pick([-1, -1, -2]));
  const steps = logouts(dice, names);
  for (const on of lost) steps.push({ do: "stop", on, by: "power-cut", isFinal: true });
  const events = Array.from({ length: dice.pick([1, 2]) }, (): Step[][] => [
    stop(dice, "n1"),
    [{ do: "start", on: "n1" }],
  ]).flat();
  events.splice(dice.below(events.length + 1), 0, [{ do: "start", on: "g0" }]);
  for (const event of events) steps.push(wait(dice.pick([30, 1500, 4000, 15_000])), ...event);
  steps.push(...logouts(dice, names));
  return historyOf(seed, names, steps);
}
