/**
 * Known problems of gossip-based state replication, and attacks on it, in simulated pools. A comment names the report from
 * which a case is taken.
 */

import { describe, expect, it } from "vitest";
import type { SharedWrite } from "../../packages/features/src/state/protocol/codec/messages.ts";
import type { ReplicatedState } from "../../packages/features/src/state/protocol/replicated-state.ts";
import { type Forgery, forged } from "../../packages/features/src/state/protocol/testing/forge.ts";
import { inspect } from "../../packages/features/src/state/protocol/testing/internals.ts";
import {
  bytes,
  endpointOf,
  Net,
  type NetOptions,
  nameOf,
  text,
  wallStartMs,
} from "../../packages/features/src/state/protocol/testing/net.ts";

const hour = 3600_000;
/** Address of members that are gone, of which only the state is left. */
const nowhere = { address: "10.9.9.9", port: 9 };

function pool(nodes: number, options: Partial<NetOptions> = {}): Net {
  return new Net({ nodes, seed: 41, tickMs: 50, ...options });
}

/** A pool whose members hold each other's empty maps. Members exchange these only while some member has a key. */
function acquaintedPool(nodes: number, options: Partial<NetOptions> = {}): Net {
  const net = pool(nodes, options);
  net.nodes[0]!.set("first", bytes("v"), net.now);
  net.until(() => net.isEqual(), 10_000);
  return net;
}

/** Delivers a forged message to a node, which sends its reply to a real member. */
function forge(net: Net, to: number, parts: Forgery): void {
  net.nodes[to]!.handlePacket(endpointOf(1), forged(parts), net.now);
}

/** Adds owners with one key each to all nodes. */
function ghosts(net: Net, names: readonly string[]): void {
  for (const name of names) {
    const writes = [{ key: "k", version: 1, value: bytes(`of ${name}`) }];
    const delta = { owner: name, generation: wallStartMs, from: 0, to: 1, lastGcVersion: 0, writes };
    const packet = forged({ deltas: [delta] });
    for (const node of net.nodes) {
      node.setPeer(name, nowhere, "alive", net.now);
      node.handlePacket(nowhere, packet, net.now);
    }
  }
  while (net.nodes.some((node) => node.pollTransmit({ buffer: new Uint8Array(2000), length: 0, to: nowhere })));
}

const namesOf = (count: number) => Array.from({ length: count }, (_, i) => `gone-${i}`);

/** Packets of a node in each round, and their mean size, over `ms`. */
function restOf(net: Net, ms: number): { perRound: number; size: number } {
  const { packets, packetBytes } = net;
  net.run(ms);
  const sent = net.packets - packets;
  return { perRound: sent / (net.up.size * (ms / 1000)), size: (net.packetBytes - packetBytes) / sent };
}

const sharedKeys = (node: ReplicatedState) =>
  node
    .sharedEntries()
    .map(({ key }) => key)
    .sort();
const valuesOf = (node: ReplicatedState, owner: string) =>
  Object.fromEntries(node.entries(owner).map(({ key, value }) => [key, text(value)]));

describe("hundreds of dead members", () => {
  // quickwit-oss/quickwit#6653: dead nodes made the digest larger than a datagram, and every exchange failed.
  it("of 600, 500 dead: a round is one small packet, and writes of live members reach all", () => {
    const net = pool(100, { tickMs: 100, config: { deadListedMs: 600_000, deadKeptMs: 2 * hour } });
    const names = namesOf(500);
    ghosts(net, names);
    for (const node of net.nodes) for (const name of names) node.setPeer(name, nowhere, "dead", net.now);
    net.until(() => net.isEqual(), 60_000);
    expect(inspect(net.nodes[7]!).owners.filter(({ isListed }) => isListed)).toHaveLength(600);
    const rest = restOf(net, 10_000);
    // One round in ten also contacts a dead member.
    expect(rest.perRound).toBeLessThan(1.3);
    expect(rest.size).toBeLessThan(40);
    net.nodes[3]!.set("load", bytes("1"), net.now);
    net.nodes[5]!.setShared("leader", bytes("5"), net.now);
    expect(net.until(() => net.isEqual(), 20_000)).toBeLessThan(10_000);
    expect(net.largestPacket).toBeLessThanOrEqual(1300);
  });

  // quickwit-oss/chitchat#155: one node had removed a dead node's state, and got it back from another that had not yet removed
  // it.
  it("do not return from nodes that remove them later", () => {
    const net = pool(6, { config: { deadListedMs: 20_000, deadKeptMs: 60_000 } });
    ghosts(net, ["gone"]);
    for (const [i, node] of net.nodes.entries()) {
      net.run(10_000);
      node.setPeer("gone", nowhere, "dead", net.now);
      expect(net.nodes[i]!.getOf("gone", "k")).toBeDefined();
    }
    net.run(60_000);
    for (const node of net.nodes) expect(node.owners()).not.toContain("gone");
    expect(net.isEqual()).toBe(true);
  });

  // quickwit-oss/chitchat#59: a digest that is never sampled cannot be sent at all in a large cluster with an MTU of 1,400.
  it("5,000 members, half of them dead: no packet of an exchange exceeds a datagram", () => {
    const net = pool(2, { config: { deadListedMs: 600_000, deadKeptMs: 2 * hour, gossipNodes: 0 } });
    const names = namesOf(5000);
    ghosts(net, names);
    for (const node of net.nodes) for (const name of names) node.setPeer(name, nowhere, "dead", net.now);
    net.until(() => net.isEqual(), 10_000);
    expect(restOf(net, 10_000).size).toBeLessThan(40);
    // One owner in ten has a newer version on this node.
    for (let i = 0; i < 5000; i += 10) {
      const writes = [{ key: "k", version: 2, value: bytes("news") }];
      const delta = { owner: `gone-${i}`, generation: wallStartMs, from: 1, to: 2, lastGcVersion: 0, writes };
      forge(net, 0, { deltas: [delta] });
    }
    net.until(() => net.isEqual(), 60_000);
    expect(text(net.nodes[1]!.getOf("gone-4990", "k"))).toBe("news");
    expect(net.largestPacket).toBeLessThanOrEqual(1300);
  });
});

describe("a tombstone collected while a node was away", () => {
  const config = { tombstoneGraceMs: 60_000, deadListedMs: 60_000 };

  // quickwit-oss/chitchat#127: a reset larger than the MTU might never bring a node past the others' watermark.
  it.each([false, true])("resets that node's copy, even if this takes many packets (no streams: %s)", (noStreams) => {
    const net = pool(5, { config, noStreams });
    const [owner] = net.nodes;
    for (let k = 0; k < 120; k++) owner!.set(`k${k}`, new Uint8Array(200).fill(k), net.now);
    net.until(() => net.isEqual(), 120_000);
    net.split((i) => (i === 4 ? 1 : 0));
    for (let k = 0; k < 120; k += 3) owner!.delete(`k${k}`, net.now);
    for (let k = 120; k < 200; k++) owner!.set(`k${k}`, new Uint8Array(200).fill(k), net.now);
    net.run(120_000);
    expect(inspect(net.nodes[1]!).owners.find(({ owner }) => owner === "node-0")!.tombstones).toBe(0);
    expect(net.nodes[4]!.getOf("node-0", "k0")).toBeDefined();
    net.heal();
    net.until(() => net.isEqual(), 120_000);
    for (const node of net.nodes) expect(valuesOf(node, "node-0")).toEqual(valuesOf(owner!, "node-0"));
  });

  // quickwit-oss/chitchat#138: each peer removes tombstones at its own time, so several peers may reset a node one after the
  // other.
  it("does not reset the copy again and again while the owner keeps deleting", () => {
    const net = pool(5, { config });
    const [owner] = net.nodes;
    for (let k = 0; k < 300; k++) owner!.set(`k${k}`, new Uint8Array(200).fill(k), net.now);
    net.until(() => net.isEqual(), 60_000);
    net.split((i) => (i === 4 ? 1 : 0));
    const churn = (seconds: number) => {
      for (let s = 0; s < seconds; s++) {
        owner!.set(`hot-${Math.floor(net.now / 1000)}`, bytes("x"), net.now);
        owner!.delete(`hot-${Math.floor(net.now / 1000) - 5}`, net.now);
        net.run(1000);
      }
    };
    churn(150);
    net.heal();
    churn(30);
    const line = (i: number) => inspect(net.nodes[i]!).owners.find(({ owner }) => owner === "node-0")!;
    expect(line(0).maxVersion - line(4).maxVersion).toBeLessThan(10);
    expect(net.nodes[4]!.getOf("node-0", "k299")).toBeDefined();
  });

  // Cassandra's zombie data: keys deleted while a replica was down for longer than gc_grace_seconds return with that replica.
  it("restores no deleted shared key, and keeps what the absent node has written since", () => {
    const net = pool(6, { config });
    for (const key of ["kept", "gone"]) net.nodes[0]!.setShared(key, bytes("v"), net.now);
    net.until(() => net.isEqual(), 20_000);
    net.split((i) => (i === 5 ? 1 : 0));
    net.nodes[1]!.deleteShared("gone", net.now);
    net.run(200_000);
    expect(inspect(net.nodes[0]!).sharedTombstones).toBe(0);
    net.nodes[5]!.setShared("mine", bytes("m"), net.now);
    net.heal();
    net.until(() => net.isEqual(), 120_000);
    for (const node of net.nodes) expect(sharedKeys(node)).toEqual(["kept", "mine"]);
  });
});

describe("a restarted node", () => {
  // CASSANDRA-10969 (scylladb/scylladb#5164): in a cluster older than a year, the generation of a restarted node was refused as
  // implausible.
  it("after two years, with the time as its generation, is accepted", () => {
    const net = pool(4);
    net.nodes[3]!.set("k", bytes("old"), net.now);
    net.until(() => net.isEqual(), 20_000);
    net.up.delete(3);
    for (let i = 0; i < 4; i++) net.setWall(i, 2 * 365 * 24 * hour);
    net.boot(3, wallStartMs + 2 * 365 * 24 * hour);
    net.introduceAll();
    net.nodes[3]!.set("k", bytes("new"), net.now);
    net.until(() => net.isEqual(), 20_000);
    for (const node of net.nodes) expect(valuesOf(node, "node-3")).toEqual({ k: "new" });
  });

  // After the restore of an image, or with a clock set back to the same ms, a node has the same generation again, and as many
  // writes as before, or more.
  it.each([3, 5])("with the same generation, and %d writes instead of 3, does not mix old and new state", (count) => {
    const net = pool(6);
    for (let k = 0; k < 3; k++) net.nodes[3]!.set(`old-${k}`, bytes("old"), net.now);
    net.until(() => net.isEqual(), 20_000);
    net.boot(3, wallStartMs);
    net.introduceAll();
    for (let k = 0; k < count; k++) net.nodes[3]!.set(`new-${k}`, bytes("new"), net.now);
    net.run(30_000);
    expect(net.isEqual()).toBe(true);
    for (const node of net.nodes) expect(valuesOf(node, "node-3")).toEqual(valuesOf(net.nodes[3]!, "node-3"));
    expect(net.nodes[3]!.entries()).toHaveLength(count);
  });

  it("at another address, after its removal, starts with its new state only", () => {
    const net = pool(5);
    net.nodes[4]!.set("k", bytes("old"), net.now);
    net.until(() => net.isEqual(), 20_000);
    net.up.delete(4);
    for (let i = 0; i < 4; i++) net.nodes[i]!.removePeer(nameOf(4));
    net.run(5000);
    for (let i = 0; i < 4; i++) expect(net.nodes[i]!.owners()).not.toContain(nameOf(4));
    const again = net.boot(4, wallStartMs - hour);
    // At first only one member knows of the return, so that the others do not send the old state.
    net.introduce(4, 0);
    net.introduce(0, 4);
    again.set("other", bytes("new"), net.now);
    net.run(10_000);
    expect(valuesOf(net.nodes[0]!, nameOf(4))).toEqual({ other: "new" });
    net.introduceAll();
    net.until(() => net.isEqual(), 20_000);
    expect(valuesOf(net.nodes[2]!, nameOf(4))).toEqual({ other: "new" });
  });
});

describe("two nodes under one name", () => {
  // quickwit-oss/chitchat#94: a restarted node stayed in the state twice, with two generations.
  it("cause a bounded number of packets, and the remaining one determines the state", () => {
    const net = acquaintedPool(6);
    // The second process is the sixth node, with the name of the fifth.
    const twin = net.boot(5, wallStartMs + 500, nameOf(4));
    for (const i of net.up) twin.setPeer(nameOf(i), endpointOf(i), "alive", net.now);
    net.nodes[4]!.set("who", bytes("first"), net.now);
    twin.set("who", bytes("second"), net.now);
    const { perRound } = restOf(net, 30_000);
    expect(perRound).toBeLessThan(10);
    net.up.delete(5);
    net.nodes[4]!.set("after", bytes("x"), net.now);
    net.until(() => net.isEqual(), 30_000);
    for (const i of net.up) expect(valuesOf(net.nodes[i]!, nameOf(4))).toEqual({ who: "first", after: "x" });
  });
});

describe("clocks an hour apart", () => {
  it("once corrected, leave no difference, and the writes of the fast node count at once", () => {
    const net = pool(6);
    net.setWall(0, hour);
    net.nodes[0]!.setShared("fast", bytes("1"), net.now);
    net.nodes[0]!.setShared("both", bytes("fast"), net.now);
    net.nodes[0]!.setShared("gone", bytes("1"), net.now);
    net.nodes[0]!.deleteShared("gone", net.now);
    net.nodes[1]!.setShared("both", bytes("right"), net.now);
    net.run(10_000);
    expect(net.nodes[1]!.getShared("fast")).toBeUndefined();
    net.setWall(0, 0);
    net.nodes[0]!.setShared("after", bytes("1"), net.now);
    expect(net.until(() => net.isEqual(), 20_000)).toBeLessThan(10_000);
    for (const node of net.nodes) expect(sharedKeys(node)).toEqual(["after", "both", "fast"]);
    net.nodes[2]!.setShared("both", bytes("last"), net.now);
    net.until(() => net.isEqual(), 20_000);
    for (const node of net.nodes) expect(text(node.getShared("both")?.value)).toBe("last");
  });

  it("a slow clock only makes its node's writes look old", () => {
    const net = pool(6, { config: { tombstoneGraceMs: 600_000 } });
    net.nodes[1]!.setShared("k", bytes("right"), net.now);
    net.setWall(0, -hour);
    net.run(10_000);
    net.nodes[0]!.setShared("slow", bytes("1"), net.now);
    net.nodes[0]!.setShared("k", bytes("slow"), net.now);
    net.run(10_000);
    net.setWall(0, 0);
    net.nodes[0]!.setShared("k", bytes("mended"), net.now);
    net.until(() => net.isEqual(), 20_000);
    for (const node of net.nodes) {
      expect(text(node.getShared("k")?.value)).toBe("mended");
      expect(text(node.getShared("slow")?.value)).toBe("1");
    }
  });

  it("a time to live ends early only on the node with the fast clock", () => {
    const net = pool(4, { config: { maxDriftMs: 2 * hour } });
    net.nodes[1]!.setShared("k", bytes("v"), net.now, 60_000);
    net.setWall(0, hour);
    net.run(20_000);
    expect(net.nodes[0]!.getShared("k")).toBeUndefined();
    for (const node of net.nodes.slice(1)) expect(text(node.getShared("k")?.value)).toBe("v");
    expect(net.isEqual()).toBe(true);
    net.run(50_000);
    for (const node of net.nodes) expect(node.getShared("k")).toBeUndefined();
  });
});

describe("a clock that stays fast", () => {
  it("ends a time to live on its node only, even long ago by that clock", () => {
    const net = pool(4, { config: { tombstoneGraceMs: 60_000, maxDriftMs: 10_000 } });
    net.nodes[1]!.setShared("timed", bytes("v"), net.now, 500_000);
    net.until(() => net.isEqual(), 20_000);
    // Long enough for all nodes to know that their data is equal.
    net.run(10_000);
    net.setWall(0, 100 * hour);
    net.run(200_000);
    expect(net.nodes[0]!.getShared("timed")).toBeUndefined();
    for (const node of net.nodes.slice(1)) expect(text(node.getShared("timed")?.value)).toBe("v");
  });

  it("does not give a new member the expired key, whose value the others still have", () => {
    const net = pool(3, { config: { maxDriftMs: 2 * hour } });
    net.nodes[1]!.setShared("timed", bytes("v"), net.now, 60_000);
    net.until(() => net.isEqual(), 20_000);
    net.setWall(0, hour);
    net.run(10_000);
    expect(net.nodes[0]!.getShared("timed")).toBeUndefined();
    net.boot(3, wallStartMs + net.now);
    net.introduce(3, 0);
    net.introduce(0, 3);
    net.run(10_000);
    net.introduceAll();
    net.run(10_000);
    expect(text(net.nodes[3]!.getShared("timed")?.value)).toBe("v");
    net.run(40_000);
    expect(net.nodes[3]!.getShared("timed")).toBeUndefined();
  });
});

describe("a key of maximum size at the front of the queue", () => {
  // quickwit-oss/quickwit#4561: important keys were queued after megabytes of unimportant ones.
  it("does not delay other owners or shared keys, even without streams", () => {
    const net = pool(6, { noStreams: true });
    const key = "k".repeat(255);
    const large = new Uint8Array(64 * 1024).fill(7);
    for (let i = 0; i < 5; i++) net.nodes[i]!.set(key, large, net.now);
    net.nodes[0]!.setShared(key, large, net.now);
    net.run(5000);
    net.nodes[5]!.set("ready", bytes("yes"), net.now);
    net.nodes[5]!.setShared("leader", bytes("5"), net.now);
    const knows = (node: ReplicatedState) => node.getOf("node-5", "ready") && node.getShared("leader");
    expect(net.until(() => net.nodes.every(knows), 20_000)).toBeLessThan(5000);
    expect(net.largestPacket).toBeLessThanOrEqual(1300);
  });

  it("goes by stream, in both maps, with the writes queued after it", () => {
    const net = pool(6);
    const key = "k".repeat(255);
    const large = new Uint8Array(64 * 1024).fill(7);
    net.nodes[0]!.set(key, large, net.now);
    net.nodes[0]!.set("behind", bytes("small"), net.now);
    net.nodes[1]!.setShared(key, large, net.now);
    net.until(() => net.isEqual(), 30_000);
    for (const node of net.nodes) {
      expect(text(node.getOf("node-0", "behind"))).toBe("small");
      expect(node.getShared(key)?.value.length).toBe(large.length);
    }
  });
});

describe("a flood of writes", () => {
  it("reaches all nodes, and then traffic returns to its idle level", () => {
    const net = pool(6);
    net.run(2000);
    for (let k = 0; k < 6000; k++) net.nodes[0]!.setShared(`shared-${k}`, bytes(`value ${k}`), net.now);
    for (let k = 0; k < 400; k++) net.nodes[1]!.set(`own-${k}`, new Uint8Array(500).fill(k), net.now);
    net.until(() => net.isEqual(), 60_000);
    net.run(300_000);
    for (const node of net.nodes) expect(inspect(node).isPushing).toBe(false);
    const rest = restOf(net, 20_000);
    expect(rest.perRound).toBeLessThan(1.2);
    expect(rest.size).toBeLessThan(40);
  });
});

describe("the last live member of a pool", () => {
  it("can delete and write keys after all others have been removed", () => {
    const net = acquaintedPool(2, { tickMs: 500, config: { tombstoneGraceMs: 200_000, maxSharedKeys: 100 } });
    const [last] = net.nodes;
    net.up.delete(1);
    last!.setPeer(nameOf(1), endpointOf(1), "dead", net.now);
    net.run(60_000);
    last!.removePeer(nameOf(1));
    const churn = () => {
      for (let k = 0; k < 400; k++) {
        last!.setShared(`key-${net.now}`, bytes("v"), net.now);
        net.run(500);
        last!.deleteShared(`key-${net.now - 500}`, net.now);
      }
    };
    expect(churn).toThrow("the shared map is full");
    net.run(300_000);
    expect(inspect(last!).sharedTombstones).toBe(0);
    expect(() => last!.setShared("more", bytes("v"), net.now)).not.toThrow();
  });
});

describe("a node with lower limits than the others", () => {
  it("drops the surplus with a reason, and costs little more traffic than the others", () => {
    const net = pool(4, { config: { maxSharedKeys: 1000 } });
    const small = net.boot(3, wallStartMs + 1, nameOf(3), { maxSharedKeys: 10, maxKeysPerOwner: 10 });
    net.introduceAll();
    for (let k = 0; k < 800; k++) net.nodes[0]!.setShared(`key-${k}`, new Uint8Array(100), net.now);
    for (let k = 0; k < 400; k++) net.nodes[1]!.set(`key-${k}`, new Uint8Array(100), net.now);
    net.until(() => net.isEqual([0, 1, 2]), 30_000);
    net.run(30_000);
    expect(small.sharedEntries().length).toBeGreaterThan(0);
    expect(small.counters.drops.get("too-many-keys")).toBeGreaterThan(0);
    const { packetBytes, streams } = net;
    const received = small.counters.bytesReceived;
    net.run(60_000);
    // A round has at most seven packets, however large the difference. Refused writes are not sent by stream again and again.
    expect((net.packetBytes - packetBytes) / 60).toBeLessThan(4 * 2 * 7 * 1300);
    expect(net.streams - streams).toBeLessThan(20);
    expect((small.counters.bytesReceived - received) / 60).toBeLessThan(20_000);
    expect(net.isEqual([0, 1, 2])).toBe(true);
  });
});

describe("forged messages", () => {
  it("endless wrong hashes: cause one reply of at most a packet each, and do not disturb the others", () => {
    const net = pool(4, { config: { gossipNodes: 0 } });
    for (let k = 0; k < 500; k++) net.nodes[0]!.setShared(`key-${k}`, new Uint8Array(50), net.now);
    net.until(() => net.isEqual(), 30_000);
    const { counters } = net.nodes[0]!;
    const before = { sent: counters.packetsSent, bytes: counters.bytesSent };
    for (let i = 0; i < 1000; i++) {
      const node = { tree: i % 2 ? 1 : 0, node: i % 273, children: new Array(16).fill(i + 1) } as const;
      forge(net, 0, { roots: [i, i + 1], nodes: [node] });
      if (i % 10 === 0) net.tick();
    }
    const own = (100 * 50) / 1000;
    expect(counters.packetsSent - before.sent).toBeLessThanOrEqual(1000 + 10 * own);
    expect(counters.bytesSent - before.bytes).toBeLessThan(1010 * 1300);
    net.run(5000);
    expect(net.isEqual()).toBe(true);
    expect(restOf(net, 20_000).size).toBeLessThan(40);
  });

  const own = { owner: nameOf(2), lastGcVersion: 0 };
  const evil = (version: number) => [{ key: "evil", version, value: bytes("evil") }];
  it.each<[string, Forgery["deltas"]]>([
    ["the next version", [{ ...own, generation: wallStartMs, from: 3, to: 4, writes: evil(4) }]],
    ["a version far ahead", [{ ...own, generation: wallStartMs, from: 3, to: 2 ** 52, writes: evil(2 ** 52) }]],
    ["a later generation", [{ ...own, generation: wallStartMs + hour, from: 0, to: 9, writes: evil(9) }]],
    [
      "the latest accepted generation",
      [{ ...own, generation: wallStartMs + 364 * 24 * hour, from: 0, to: 9, writes: evil(9) }],
    ],
    ["a generation too new", [{ ...own, generation: wallStartMs + 366 * 24 * hour, from: 0, to: 9, writes: evil(9) }]],
    ["the highest generation", [{ ...own, generation: 2 ** 52, from: 0, to: 2 ** 52, writes: evil(9) }]],
    [
      "an empty map with a watermark",
      [{ ...own, generation: wallStartMs, from: 0, to: 99, lastGcVersion: 99, writes: [] }],
    ],
  ])("another node's map, with %s: the owner's state wins", (_what, deltas) => {
    const net = pool(6);
    for (let k = 0; k < 3; k++) net.nodes[2]!.set(`k${k}`, bytes("mine"), net.now);
    net.until(() => net.isEqual(), 20_000);
    for (const i of [0, 1, 3, 4, 5]) forge(net, i, { deltas: deltas! });
    // This write may get the same version as the forged one.
    net.nodes[2]!.set("k3", bytes("mine"), net.now);
    net.run(20_000);
    net.nodes[2]!.set("k4", bytes("mine"), net.now);
    net.run(10_000);
    const mine = { k0: "mine", k1: "mine", k2: "mine", k3: "mine", k4: "mine" };
    for (const node of net.nodes) expect(valuesOf(node, nameOf(2))).toEqual(mine);
    expect(net.isEqual()).toBe(true);
    // A restart still gives a later generation.
    net.boot(2, wallStartMs + net.now + 100);
    net.introduceAll();
    net.nodes[2]!.set("again", bytes("yes"), net.now);
    net.run(20_000);
    for (const node of net.nodes) expect(valuesOf(node, nameOf(2))).toEqual({ again: "yes" });
  });

  it("timestamps at the drift limit with a full counter: all writes still count, and the clocks recover", () => {
    const maxDriftMs = 60_000;
    const net = pool(6, { config: { maxDriftMs } });
    for (let i = 1; i < 6; i++) net.setWall(i, 20 * i);
    const forgery = (): SharedWrite => {
      const ms = wallStartMs + net.now + maxDriftMs;
      return { key: "k", ms, count: 0xffff, writer: nameOf(1), ttlMs: 0, value: bytes("forged") };
    };
    for (let step = 0; step < 100; step++) {
      forge(net, step % 6, { rumour: true, writes: [forgery()] });
      if (step % 20 === 0) net.nodes[(step / 20) % 6]!.setShared(`mine-${step}`, bytes("v"), net.now);
      net.run(200);
    }
    // A write wins over everything that its writer has received.
    net.until(() => net.isEqual(), 20_000);
    net.nodes[4]!.setShared("k", bytes("right"), net.now);
    net.until(() => net.isEqual(), 20_000);
    for (const node of net.nodes) {
      expect(text(node.getShared("k")?.value)).toBe("right");
      expect(sharedKeys(node)).toEqual(["k", "mine-0", "mine-20", "mine-40", "mine-60", "mine-80"]);
    }
    net.run(2 * maxDriftMs);
    net.nodes[0]!.setShared("later", bytes("v"), net.now);
    expect(net.nodes[0]!.getShared("later")!.ms).toBe(wallStartMs + net.now);
  });
});
