/**
 * Subscriptions of a federation that begin while the bridges lack old messages: a sender has published more than members retain, and
 * bridges have restarted or were cut off. No subscription may count those messages as lost.
 */
import { Dice } from "./dice.ts";
import type { History, NodeSpec, Step } from "./history.ts";

/** The seeds above this one have such histories. */
export const LATE_SUBSCRIBER_SEEDS = 11_200_000;

const scope = "all";

export function drawLateSubscriberHistory(seed: number): History {
  const dice = new Dice(seed);
  const nodes = ["eu", "us", "eu", "us", "eu"].map(
    (zone, i): NodeSpec => ({ name: `n${i}`, zone, subscribes: dice.chance(i === 1 || i === 2 ? 80 : 15) }),
  );
  const names = nodes.map(({ name }) => name);
  const sender = dice.pick(["n0", "n0", "n2"]);
  const wait = (...ms: number[]): Step => ({ do: "wait", ms: dice.pick(ms) });
  const publish = (...counts: number[]): Step => ({
    do: "publish",
    on: sender,
    scope,
    count: dice.pick(counts),
    bytes: 200,
  });
  const restart = (restarting: readonly string[]): Step[] => [
    ...restarting.map((on): Step => ({ do: "stop", on, by: dice.pick(["leave", "leave", "crash"]) })),
    wait(500, 3000),
    ...restarting.map((on): Step => ({ do: "start", on })),
    wait(100, 1000, 3000),
  ];
  const subscribe = (): Step[] => [
    { do: "subscribe", on: dice.pick(["n3", "n3", ...names]), scope },
    wait(1, 300, 2000),
  ];

  const steps: Step[] = [publish(1, 3, 12), wait(1000)];
  if (dice.chance(40)) steps.push({ do: "partition", side: dice.pick([["n1", "n3"], ["n1"], [sender]]) });
  for (let i = dice.below(3); i > 0; i--) steps.push(publish(3, 12), wait(1000), ...restart([sender]));
  // After this wait, the model takes the messages for older than any later subscription.
  steps.push(publish(12), wait(5000, 12_000));
  if (dice.chance(25)) steps.push(...subscribe());
  steps.push(
    { do: "heal" },
    ...restart(names.filter((name) => dice.chance(name === sender || name === "n1" ? 70 : 25))),
  );
  for (let i = 0; i < 3; i++) {
    steps.push(...subscribe());
    if (dice.chance(50)) steps.push(publish(1, 1, 3), wait(1, 1000));
    if (dice.chance(20)) steps.push(...restart([dice.pick(names)]));
  }
  return { seed, keptMessages: 4, nodes, devices: [], steps };
}
