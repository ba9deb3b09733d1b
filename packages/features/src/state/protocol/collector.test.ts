import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { ReplicatedState } from "./replicated-state.ts";
import { inspect } from "./testing/internals.ts";
import { Net, wallStartMs } from "./testing/net.ts";

const graceMs = 20_000;
const endpoint = { address: "10.0.0.2", port: 7946 };

/** A node that has deleted a shared key, which another one has, and now sees that one in some state. */
function after(status: "alive" | "dead" | "unknown"): number {
  const net = new Net({ nodes: 2, config: { tombstoneGraceMs: graceMs } });
  const node = net.nodes[0]!;
  node.setShared("k", Uint8Array.of(1), net.now);
  net.until(() => net.isEqual(), 5000);
  net.up.delete(1);
  node.deleteShared("k", net.now);
  if (status === "unknown") node.removePeer("node-1");
  else node.setPeer("node-1", endpoint, status, net.now);
  net.run(5 * graceMs);
  return inspect(node).sharedTombstones;
}

test("a node keeps deletions for members that may return, also if it knows only dead ones", () => {
  expect(after("dead")).toBe(1);
  expect(after("alive")).toBe(1);
  expect(after("unknown")).toBe(0);
});

/** A node with a key, whose only other timer is that of the collections. */
function start(config: object) {
  const all = { syncIntervalMs: 1e12, gossipNodes: 0, ...config };
  const node = new ReplicatedState({ name: "n", generation: 1, rng: new Rng(1), config: all });
  node.start(0, wallStartMs);
  node.set("k", Uint8Array.of(1), 0);
  return node;
}

test("expired data are removed every ten seconds, or in a quarter of the shortest time for which they are kept", () => {
  for (const [config, everyMs] of [
    [{}, 10_000],
    [{ tombstoneGraceMs: 20_000 }, 5000],
    [{ deadListedMs: 8000 }, 2000],
  ] as const) {
    const node = start(config);
    expect([node.nextDeadline(), node.latestDeadline(0)]).toEqual([everyMs, 1.25 * everyMs]);
    // A write does not postpone it.
    node.set("k", Uint8Array.of(2), everyMs / 2);
    expect(node.nextDeadline()).toBe(everyMs);
    node.handleTimeout(everyMs + 100);
    expect(node.nextDeadline()).toBe(2 * everyMs + 100);
  }
});

test("a node that has heard from no peer keeps only deletions of an earlier run, which others may not know", () => {
  const config = { tombstoneGraceMs: graceMs };
  const after = (isRestored: boolean) => {
    const first = start(config);
    first.setShared("k", Uint8Array.of(1), 0);
    first.deleteShared("k", 0);
    const node = isRestored ? start(config) : first;
    if (isRestored) node.restoreShared(first.saveShared(), 0);
    node.setPeer("p", endpoint, "dead", 0);
    for (let now = 0; now <= 5 * graceMs; now += 1000) node.handleTimeout(now);
    return inspect(node).sharedTombstones;
  };
  expect([after(false), after(true)]).toEqual([0, 1]);
});
