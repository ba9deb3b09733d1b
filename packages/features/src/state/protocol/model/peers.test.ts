import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { CounterSync } from "../../../counters/protocol/counter-sync.ts";
import { CounterTable } from "../../../counters/protocol/table/counter-table.ts";
import { endpointOf } from "../testing/net.ts";
import { Peers } from "./peers.ts";

const peer = (port: number, alive = true) => ({ name: `p${port}`, endpoint: endpointOf(port), alive });

test("different live peers are chosen, and one dead peer", () => {
  const peers = new Peers("self", undefined);
  expect([peers.isEmpty, peers.oneDead(new Rng(1))]).toEqual([true, undefined]);
  for (let port = 1; port <= 6; port++) peers.set(peer(port));
  peers.set(peer(3, false));
  peers.set(peer(4, false));
  peers.delete("p5");
  expect([peers.aliveCount, peers.isEmpty]).toEqual([3, false]);
  const seen = new Set<string>();
  for (let seed = 1; seed <= 30; seed++) {
    const some = peers.someAlive(2, 1, 1, new Rng(seed)).map(({ name }) => name);
    expect(new Set(some).size).toBe(2);
    for (const name of some) seen.add(name);
    seen.add(`dead ${peers.oneDead(new Rng(seed))!.name}`);
  }
  expect([...seen].sort()).toEqual(["dead p3", "dead p4", "p1", "p2", "p6"]);
  expect(peers.someAlive(9, 1, 1, new Rng(1))).toHaveLength(3);
});

test("which peers take proofs is known by their address, also if another peer has it now", () => {
  const peers = new Peers("self", undefined);
  peers.set(peer(1), true);
  expect([peers.takesProofs(endpointOf(1)), peers.takesProofs(endpointOf(2))]).toEqual([true, false]);
  peers.set({ ...peer(2), endpoint: endpointOf(1) }, true);
  peers.delete("p1");
  expect(peers.takesProofs(endpointOf(1))).toBe(true);
  peers.delete("p2");
  expect(peers.takesProofs(endpointOf(1))).toBe(false);
  peers.set(peer(3), true);
  peers.set(peer(3), false);
  expect(peers.takesProofs(endpointOf(3))).toBe(false);
});

test("a bridge works although no member of another zone takes part in this data", () => {
  const zone = { outside: 5, version: 1, bridges: 2, has: () => true };
  const peers = new Peers("self", zone);
  for (const port of [1, 2, 3]) peers.set(peer(port));
  const counters = new CounterSync(
    new CounterTable({ writer: "n", counterGeneration: 1 }),
    new Rng(1),
    0,
    {},
    undefined,
    zone,
  );
  counters.setPeers(["p1", "p2", "p3"]);
  for (let i = 0; i < 50; i++) {
    for (const chosen of peers.someAlive(2, 2, 2, new Rng(i))) expect(chosen.name).toMatch(/^p/);
    counters.handleTimeout(2000 * i);
    for (let packet = counters.pollTransmit(); packet; packet = counters.pollTransmit())
      expect(packet.to).toMatch(/^p/);
  }
});
