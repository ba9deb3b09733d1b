/** Short histories in which a member behind a thin link differs from its pool by more than the link carries in a stream's time limit. */
import { repairMs } from "./checkers/repairs.ts";
import { Dice } from "./dice.ts";
import type { History, Step } from "./history.ts";

/** The seeds above this one have such histories. */
export const REPAIR_SEEDS = 9_000_000;

/** Three seeds in a row have shared keys, own keys, and signed own keys, which travel as a whole. */
export function drawRepairHistory(seed: number): History {
  const dice = new Dice(seed);
  const names = Array.from({ length: 3 + dice.below(3) }, (_, i) => `n${i}`);
  const remote = names.at(-1)!;
  const bytesPerSecond = dice.pick([16_000, 32_000, 64_000]);
  const difference = bytesPerSecond * dice.pick([15, 25]);
  const bytes = dice.pick([2000, 5000, 40_000]);
  const map = seed % 3 === 1 ? "shared" : "state";
  const isSigned = seed % 3 === 0;
  const wait = (ms: number): Step => ({ do: "wait", ms });
  const fill = (on: string): Step[] => [
    { do: "fill", on, map, count: Math.floor(difference / bytes), bytes },
    wait(dice.pick([3000, 25_000])),
    { do: "link", on: remote, bytesPerSecond },
  ];
  const cut = (writer: string): Step[] => [{ do: "partition", side: [remote] }, ...fill(writer), { do: "heal" }];
  const restart: Step[] = [{ do: "stop", on: remote, by: "crash" }, ...fill("n0"), { do: "start", on: remote }];
  const outage = dice.pick([cut("n0"), cut(remote), restart]);
  // Each peer pulls a signed map for itself, and none has a part to pass on meanwhile.
  const copies = isSigned && outage.some((step) => step.do === "fill" && step.on === remote) ? names.length - 1 : 1;
  const interruption: Step[] = [wait(7000), { do: "partition", side: [remote] }, wait(12_000), { do: "heal" }];
  return {
    seed,
    repairs: { copies },
    ...(isSigned && { signedClaims: "enforce" }),
    nodes: names.map((name) => ({ name })),
    devices: [],
    steps: [
      ...outage,
      ...(dice.chance(30) ? interruption : []),
      wait(repairMs(copies * difference, bytesPerSecond) + 2000),
    ],
  };
}
