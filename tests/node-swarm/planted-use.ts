/** Bugs that show in ordinary use, each with a history in which the swarm must report it. */
import type { HearsayNode } from "hearsay";
import { vi } from "vitest";
import { Tallies } from "../../packages/features/src/counters/protocol/table/counter-tallies.ts";
import { BridgeStability } from "../../packages/fleet/src/levels/protocol/bridge-stability.ts";
import { valueFor } from "./checker.ts";
import type { History, Step } from "./history.ts";
import { type Case, historyOf, patch, type SourceBug, wait } from "./planted.ts";
import type { SampleName } from "./samples.ts";

const add = (counter: string): Step => ({ do: "add", on: "n0", counter, scope: "zone" });

/** All counts of a process get one version, for which peers refuse their packet. */
const equalVersions: SourceBug = {
  spy() {
    const { since } = Tallies.prototype;
    return vi.spyOn(Tallies.prototype, "since").mockImplementation(function (this: Tallies, ...args) {
      const tallies = since.apply(this, args);
      return tallies.map((tally) => ({ ...tally, version: tallies.at(-1)!.version }));
    });
  },
};

/** A bridge confirms the messages of new channels early, also during its leave, which then waits for each of them. */
const alwaysStable: SourceBug = { spy: () => vi.spyOn(BridgeStability.prototype, "isStable").mockReturnValue(true) };

/** A member writes each shared key back that it gets from a peer. */
function echoes(node: HearsayNode): void {
  void (async () => {
    for await (const { key, after, writer } of node.shared.watch(""))
      if (writer !== node.name) await node.shared.set(key, after!);
  })().catch(() => {});
}

/** Each value of a key carries the earlier ones along. */
function appends(node: HearsayNode): void {
  let writes = 0;
  patch(
    node.state,
    "set",
    (real) => (key: string, value: number) => real(key, key === "load" ? valueFor(0, 300 * ++writes) : value),
  );
}

/** A node remembers each own key that it has ever set. */
function remembersKeys(node: HearsayNode): void {
  const leak = new (class Leak {
    readonly keys = new Set<string>();
  })();
  Object.assign(node, { leak }).on("state-change", ({ key }) => leak.keys.add(key));
}

const guests = ["g0", "g1", "g2", "g3"];
const shopOf = (steps: readonly Step[], samples: readonly SampleName[] = ["ownKeys"]): History =>
  historyOf(steps, {
    shop: { samples, ordersPerSecond: 0.2, routes: 0 },
    nodes: [...["n0", "n1", "n2"].map((name) => ({ name })), ...guests.map((name) => ({ name, isGuest: true }))],
  });
const periods = guests.flatMap((on): Step[] => [
  wait(55_000),
  { do: "start", on },
  wait(3000),
  { do: "stop", on, by: "leave" },
  wait(2000),
  { do: "end-period" },
]);

export const useCases: readonly Case[] = [
  ["drops: malformed", equalVersions, historyOf([add("a"), add("b")])],
  ["rest: traffic", echoes, historyOf([{ do: "set", on: "n0", key: "a", scope: "zone", bytes: 0 }])],
  [
    "leaves: waits for new work",
    alwaysStable,
    historyOf([wait(15_000)], {
      nodes: ["eu", "eu", "eu", "us", "us", "us"].map((zone, i) => ({ name: `n${i}`, zone })),
    }),
  ],
  [
    "leaves: too long",
    (node) => patch(node, "leave", (real) => () => real()),
    historyOf([
      { do: "partition", side: ["n0"] },
      { do: "set", on: "n0", key: "a", scope: "zone", bytes: 0 },
      { do: "stop", on: "n0", by: "leave", timeoutMs: 500 },
      wait(2000),
    ]),
  ],
  ["samples: ownKeys", (node) => patch(node.state, "set", () => async () => {}), shopOf([wait(8000)])],
  ["samples: warning", equalVersions, shopOf([wait(8000)], ["total", "parts"])],
  [
    "samples: near-limit",
    (node) => patch(node, "health", (real) => () => ({ ...real(), reasons: [{ code: "near-limit" }] })),
    shopOf([]),
  ],
  ["growth: traffic", appends, shopOf(periods)],
  ["growth: download", appends, shopOf(periods)],
  ["growth: Leak.keys", remembersKeys, shopOf(periods)],
];
