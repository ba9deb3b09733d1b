/** Deploys in a federation, without any fault: new members publish and subscribe while some of them become bridges. */
import { Dice } from "./dice.ts";
import type { History, NodeSpec, Step } from "./history.ts";

/** The seeds above this one have such histories. */
export const ZONE_DEPLOY_SEEDS = 11_100_000;

const scope = "all";

export function drawZoneDeployHistory(seed: number): History {
  const dice = new Dice(seed);
  const residents = ["eu", "us", "us"].map(
    (zone, i): NodeSpec => ({ name: `n${i}`, zone, subscribes: dice.chance(60) }),
  );
  // The names decide which members become bridges.
  const guests = [0, 1].map((i): NodeSpec => ({ name: `g${i}-${dice.below(100)}`, zone: "us", isGuest: true }));
  const steps: Step[] = [{ do: "wait", ms: dice.pick([5000, 15_000]) }];
  const readers = ["n0", "n2"];
  for (const { name: on } of guests) {
    steps.push({ do: "start", on }, { do: "await", on });
    readers.push(on);
    for (let i = 0; i < 20; i++) {
      steps.push({ do: "publish", on, scope, count: 1, bytes: 0 }, { do: "wait", ms: dice.pick([100, 200, 600]) });
      if (dice.chance(35)) steps.push({ do: "subscribe", on: dice.pick(readers), scope });
      else if (dice.chance(30)) steps.push({ do: "unsubscribe", on: dice.pick(readers), scope });
    }
    if (dice.chance(30)) steps.push({ do: "stop", on: dice.pick([on, "n2"]), by: "leave" });
  }
  return { seed, nodes: [...residents, ...guests], devices: [], steps };
}
