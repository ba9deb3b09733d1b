/** Draws histories in which gateways and publishers restart and are replaced while firmware is rolled out to devices. */
import { Dice } from "./dice.ts";
import type { DeviceSpec, History, NodeSpec, Step } from "./history.ts";

export const FIRMWARE_SEEDS = 8_000_000;
/** From here on, images pass their check, and one to all four canaries never wake again. */
export const NEVER_WAKES_SEEDS = 8_100_000;
/** From here on, the pool loses so many gateways for good that no member may decide. */
export const LOST_GATEWAYS_SEEDS = 8_200_000;

/** Four seeds in a row: a good image; one that bricks as many canaries as the plan allows; and two that brick more. */
const IMAGES = [
  { bricks: 0, healthy: 0.99 },
  { bricks: 1, healthy: 0.75 },
  { bricks: 1, healthy: 0.99 },
  { bricks: 2, healthy: 0.75 },
];

const wait = (ms: number): Step => ({ do: "wait", ms });
const start = (on: string): Step[] => [
  { do: "start", on },
  { do: "await", on },
];
const leave = (on: string): Step[] => [
  { do: "stop", on, by: "leave" },
  { do: "await", on },
];

export function drawFirmwareHistory(seed: number): History {
  const history = drawRestarts(seed);
  if (seed > LOST_GATEWAYS_SEEDS) return { ...history, ...drawLostGateways(new Dice(seed)) };
  if (seed <= NEVER_WAKES_SEEDS) return history;
  return { ...history, firmware: { ...history.firmware!, bricks: 1 + (seed % 4), neverWakes: true } };
}

/** One of two gateways is lost, or two of three. */
function drawLostGateways(dice: Dice): Pick<History, "nodes" | "steps"> {
  const lost = dice.pick([["g1"], ["g1", "g2"]]);
  return {
    nodes: ["g0", ...lost].map((name) => ({ name, isGateway: true })),
    steps: [
      wait(22_000),
      { do: "roll-out", on: "g0", version: "v1", hasFile: true },
      wait(dice.below(20_000)),
      ...lost.map((on): Step => ({ do: "stop", on, by: dice.pick(["crash", "power-cut"]), isFinal: true })),
    ],
  };
}

function drawRestarts(seed: number): History {
  const dice = new Dice(seed);
  // The desk never stops, so the pool's state survives.
  const nodes: NodeSpec[] = [{ name: "desk" }];
  const add = (letter: string, spec: Omit<NodeSpec, "name">) => {
    const name = `${letter}${nodes.length}`;
    nodes.push({ name, ...spec, ...(dice.chance(50) && { hasStateFile: true }) });
    return name;
  };
  const gateways = Array.from({ length: 1 + dice.below(3) }, () => add("g", { isGateway: true }));
  let publisher = add("p", { isGuest: true });
  let hasLostMachine = false;

  const restart = (names: readonly string[]): Step[] => [
    ...names.map((on): Step => ({ do: "stop", on, by: dice.pick(["crash", "power-cut", "close", "leave"]) })),
    wait(dice.pick([0, 2000, 20_000])),
    ...names.flatMap(start),
  ];
  const replaceGateway = (): Step[] => {
    const successor = add("g", { isGateway: true, isGuest: true });
    const on = gateways.splice(dice.below(gateways.length), 1, successor)[0]!;
    // A second failed member could take the majority that the judges need.
    const isLost = !hasLostMachine && dice.chance(60);
    hasLostMachine ||= isLost;
    // Within one period, the successor fetches the images, and the devices learn its address.
    return [
      ...start(successor),
      wait(10_000),
      ...(isLost ? [{ do: "stop", on, by: "power-cut" } as const] : leave(on)),
    ];
  };
  const replacePublisher = (): Step[] => {
    const former = publisher;
    publisher = add("p", { isGuest: true });
    return [...leave(former), ...start(publisher)];
  };
  const restartGateways = () => restart(dice.some(gateways, 50));
  const faults = [
    restartGateways,
    restartGateways,
    replaceGateway,
    replaceGateway,
    () => restart([publisher]),
    replacePublisher,
  ];

  const steps = [...start(publisher), wait(22_000)];
  steps.push({ do: "roll-out", on: publisher, version: "v1", hasFile: true }, wait(6000));
  for (let left = 2 + dice.below(4); left > 0; left--) steps.push(wait(dice.below(15_000)), ...dice.pick(faults)());
  // The first gateways return at the end of a history. The verdict must not need them.
  steps.push(...leave(publisher), wait(dice.pick([0, 100_000])));

  const devices = Array.from({ length: 10 }, (_, i): DeviceSpec => ({ name: `d${i}`, power: "battery" }));
  const firmware = { ...IMAGES[seed % IMAGES.length]!, installMs: dice.pick([0, 12_000]) };
  return { seed, firmware, nodes, devices, steps };
}
