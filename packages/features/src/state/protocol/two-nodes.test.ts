/** The packets of two nodes, one by one: how they find a difference, and how one of them hands everything over. */

import { Rng } from "@hearsay/core";
import { describe, expect, it } from "vitest";
import { CounterSync } from "../../counters/protocol/counter-sync.ts";
import { CounterTable } from "../../counters/protocol/table/counter-table.ts";
import { leafOf } from "./codec/hash-tree.ts";
import { type StateConfig, stateDefaults } from "./config/config.ts";
import { SharedMap } from "./maps/shared-map.ts";
import { ReplicatedState } from "./replicated-state.ts";
import { forged } from "./testing/forge.ts";
import { inspect } from "./testing/internals.ts";
import { bytes, endpointOf, text, wallStartMs } from "./testing/net.ts";

type Pair = [ReplicatedState, ReplicatedState];

function pair(config: Partial<StateConfig> = {}): Pair {
  const nodes = [0, 1].map((i) => {
    const all = { gossipNodes: 0, reachOutShare: 0, ...config };
    const node = new ReplicatedState({ name: `n${i}`, generation: 1, rng: new Rng(i), config: all });
    node.start(0, wallStartMs);
    return node;
  }) as Pair;
  nodes.forEach((node, i) => void node.setPeer(`n${1 - i}`, endpointOf(1 - i), "alive", 0));
  return nodes;
}

/** Delivers packets, but no streams, until none is left. Returns their sizes. */
function talk(nodes: Pair, now = 0): number[] {
  const sizes: number[] = [];
  for (let i = 0, quiet = 0; quiet < 2; i = 1 - i) {
    const packet = nodes[i]!.pollPacket();
    quiet = packet ? 0 : quiet + 1;
    if (!packet) continue;
    sizes.push(packet.bytes.length);
    nodes[1 - i]!.handlePacket(endpointOf(i), packet.bytes, now);
  }
  return sizes;
}

/** The first node opens an exchange. */
function exchange(nodes: Pair): number[] {
  for (;;) {
    nodes[0].handleTimeout(nodes[0].nextDeadline());
    const sizes = talk(nodes);
    if (sizes.length > 0) return sizes;
  }
}

const fill = (node: ReplicatedState, count: number, value = "v") => {
  for (let k = 0; k < count; k++) node.setShared(`k${k}`, bytes(value), 0);
};

describe("an exchange", () => {
  it.each([
    { keys: 1, packets: 4 },
    { keys: 16, packets: 4 },
    // More than 16 keys are not listed, but divided by their hashes.
    { keys: 17, packets: 4 },
    { keys: 300, packets: 6 },
  ])("finds one changed key of $keys in $packets packets", ({ keys, packets }) => {
    const nodes = pair();
    for (const node of nodes) fill(node, keys);
    while (nodes[0].roots.join() !== nodes[1].roots.join()) exchange(nodes);
    nodes[1].setShared("k0", bytes("new"), 0);
    const sizes = exchange(nodes);
    expect([sizes.length, text(nodes[0].getShared("k0")?.value)]).toEqual([packets, "new"]);
    expect(exchange(nodes)).toHaveLength(1);
  });

  it("finds all keys of a part of the tree whose list is larger than a packet, a random share each time", () => {
    const [first, ...rest] = Array.from({ length: 30_000 }, (_, i) => `${i}`.padStart(120, "k"));
    const keys = [first!, ...rest.filter((key) => leafOf(key) === leafOf(first!))];
    expect(keys.length).toBeGreaterThan(5);
    const [a, b] = pair({ maxPacketBytes: 600 });
    for (const key of keys) b.setShared(key, bytes("v"), 0);
    // The node that opens an exchange lists the keys. A node without keys opens none, so `b` begins.
    for (let count = 0; a.roots.join() !== b.roots.join(); count++) {
      expect(count).toBeLessThan(200);
      expect(Math.max(...exchange(count % 2 === 0 ? [b, a] : [a, b]))).toBeLessThanOrEqual(600);
    }
    expect(a.sharedEntries()).toHaveLength(keys.length);
  });

  it("keeps each packet within its size", () => {
    const nodes = pair({ maxPacketBytes: 512 });
    fill(nodes[0], 200);
    fill(nodes[1], 100, "other");
    let rounds = 0;
    for (; nodes[0].roots.join() !== nodes[1].roots.join(); rounds++)
      expect(Math.max(...exchange(nodes))).toBeLessThanOrEqual(512);
    // Each packet brings what fits.
    expect(rounds).toBeLessThan(80);
  });
});

describe("a node that leaves", () => {
  it("has handed over when the other one holds all that only it would have", () => {
    const nodes = pair({ streamThresholdBytes: 1e9 });
    const [leaving, staying] = nodes;
    fill(leaving, 100);
    leaving.deleteShared("k5", 0);
    leaving.set("own", bytes("v"), 0);
    leaving.beginLeaving();
    leaving.handOff({ endpoint: endpointOf(1) }, 0);
    expect(leaving.isHandedOff).toBe(false);
    for (let i = 0; i < 200 && !leaving.isHandedOff; i++) {
      leaving.askHandoff();
      expect(Math.max(...talk(nodes))).toBeLessThanOrEqual(1300);
    }
    expect(leaving.isHandedOff).toBe(true);
    expect([staying.sharedEntries().length, text(staying.getOf("n0", "own"))]).toEqual([99, "v"]);
    leaving.askHandoff();
    expect(talk(nodes)).toEqual([]);
  });

  it("counts what the other one lists if that is the same or newer", () => {
    const map = new SharedMap(
      stateDefaults,
      () => {},
      () => {},
    );
    /** Whether this node has handed over after the other one has listed its copy of the map, or of the shared key. */
    const isHandedOver = (kind: "map" | "key", changes: object) => {
      const [node] = pair();
      if (kind === "map") for (const key of ["a", "b"]) node.set(key, bytes("v"), 0);
      else node.setShared("k", bytes("v"), 0);
      const [own] = inspect(node).owners;
      const entry = node.getShared("k");
      if (entry) map.apply(entry, wallStartMs);
      const digest = {
        ...({ tree: kind === "map" ? 0 : 1, node: 0, complete: true } as const),
        owners: kind === "map" ? [{ ...own!, ...changes }] : [],
        keys: kind === "key" ? [{ ...map.line("k")!, ...changes }] : [],
      };
      node.handOff({ endpoint: endpointOf(1) }, 0);
      expect(node.isHandedOff).toBe(false);
      node.handlePacket(endpointOf(1), forged({ digests: [digest] }), 0);
      return node.isHandedOff;
    };
    const ofMap = [
      {},
      { maxVersion: 1 },
      { maxVersion: 3 },
      { generation: 0, maxVersion: 9 },
      { generation: 2, maxVersion: 0 },
    ];
    expect(ofMap.map((changes) => isHandedOver("map", changes))).toEqual([true, false, true, false, true]);
    const ofKey = [
      {},
      { hash: 1, ms: wallStartMs - 1 },
      { hash: 1, ms: wallStartMs + 1 },
      { hash: 1 },
      { key: "other" },
    ];
    expect(ofKey.map((changes) => isHandedOver("key", changes))).toEqual([true, false, true, false, false]);
  });

  it("does not take the answers of other members for those of the one that it has chosen", () => {
    const nodes = pair();
    const [leaving, staying] = nodes;
    fill(leaving, 3);
    while (leaving.roots.join() !== staying.roots.join()) exchange(nodes);
    leaving.handOff({ endpoint: endpointOf(7) }, 0);
    leaving.askHandoff();
    staying.handlePacket(endpointOf(0), leaving.pollPacket()!.bytes, 0);
    const answer = staying.pollPacket()!.bytes;
    for (const from of [endpointOf(1), { address: "10.0.0.9", port: 7 }]) leaving.handlePacket(from, answer, 0);
    expect(leaving.isHandedOff).toBe(false);
    leaving.handlePacket(endpointOf(7), answer, 0);
    expect(leaving.isHandedOff).toBe(true);
  });

  it("does not answer exchanges of others, which must not rely on it, but takes what they send", () => {
    const nodes = pair();
    const [asking, leaving] = nodes;
    fill(asking, 1);
    leaving.setShared("other", bytes("v"), 0);
    leaving.beginLeaving();
    expect(exchange(nodes)).toHaveLength(1);
    asking.handleTimeout(asking.nextDeadline());
    const question = asking.pollPacket()!.bytes;
    expect([leaving.handlePacket(endpointOf(0), question, 0), leaving.pollPacket()]).toEqual([false, undefined]);
    expect([leaving.handlePacket(endpointOf(0), question, 0, true), leaving.pollPacket() !== undefined]).toEqual([
      true,
      true,
    ]);
    expect(leaving.handleStreamRequest(endpointOf(0), question, 0)).toBeUndefined();
    expect(leaving.handleStreamRequest(endpointOf(0), question, 0, true)).toBeDefined();
  });
});

describe("counters of two nodes", () => {
  const start = (writer: string, counts: number) => {
    const table = new CounterTable({ writer, counterGeneration: 1 });
    for (let i = 0; i < counts; i++) table.add(`a counter with a long name, number ${i}`, 1);
    const sync = new CounterSync(table, new Rng(1), 0);
    sync.setPeers([writer === "a" ? "b" : "a"]);
    return sync;
  };
  const deliver = (from: CounterSync, to: CounterSync) => {
    let packets = 0;
    for (let packet = from.pollTransmit(); packet; packet = from.pollTransmit(), packets++)
      to.handlePacket(from.table.writer, packet.bytes);
    return packets;
  };

  it("are compared in each round, and again soon while the other one has more than fits an answer", () => {
    const [a, b] = [start("a", 0), start("b", 1000)];
    const times: number[] = [];
    while (times.length < 40) {
      const now = a.nextDeadline();
      a.handleTimeout(now);
      times.push(now);
      while (deliver(a, b) + deliver(b, a) > 0);
    }
    const pauses = times.slice(1).map((at, i) => Math.round(at - times[i]!));
    // Each answer has at most eight packets. After the last full one, the pause is four times as long.
    const soon = pauses.lastIndexOf(100);
    expect(soon).toBeGreaterThan(5);
    expect(pauses.slice(soon + 1).filter((pause) => pause === 400).length).toBeGreaterThanOrEqual(1);
    expect(Math.min(...pauses.slice(-20))).toBeGreaterThanOrEqual(800);
    expect(Math.max(...pauses)).toBeLessThanOrEqual(1200);
    expect(a.table.checksums()).toEqual(b.table.checksums());
  });

  it("are handed over by a node that leaves, and another leaving node does not confirm them", () => {
    const [a, b] = [start("a", 100), start("b", 3)];
    a.transfers.beginLeaving();
    a.transfers.handOff({ name: "b" });
    for (let i = 0; i < 100 && !a.transfers.isHandedOff; i++) {
      a.transfers.askHandoff();
      while (deliver(a, b) + deliver(b, a) > 0);
    }
    expect([a.transfers.isHandedOff, b.table.size]).toEqual([true, 100]);
    a.transfers.askHandoff();
    expect(a.pollTransmit()).toBeUndefined();
    const [c, d] = [start("c", 1), start("d", 1)];
    for (const node of [c, d]) node.transfers.beginLeaving();
    c.transfers.handOff({ name: "d" });
    c.transfers.askHandoff();
    const question = c.pollTransmit()!.bytes;
    expect([d.handlePacket("c", question), d.pollTransmit()]).toEqual([false, undefined]);
    d.handlePacket("c", question, 0, true);
    expect(d.pollTransmit()).toBeDefined();
    expect(d.handlePacket("c", question)).toBe(false);
  });
});
