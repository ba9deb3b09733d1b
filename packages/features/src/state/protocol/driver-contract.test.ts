/** What the driver of a state machine relies on: borrowed arguments are not kept, and all counts and events are right. */

import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import type { StateEvent } from "./model/types.ts";
import { ReplicatedState } from "./replicated-state.ts";
import { forged } from "./testing/forge.ts";
import { inspect } from "./testing/internals.ts";
import { bytes, endpointOf, Net, text, wallStartMs } from "./testing/net.ts";

function eventsOf(node: ReplicatedState): StateEvent[] {
  const events: StateEvent[] = [];
  for (let event = node.pollEvent(); event; event = node.pollEvent()) events.push(event);
  return events;
}

function start(name = "n", config = {}): ReplicatedState {
  const node = new ReplicatedState({ name, generation: wallStartMs, rng: new Rng(1), config });
  node.start(0, wallStartMs);
  return node;
}

test("values, addresses and packets can be reused after a call", () => {
  const node = start();
  const value = bytes("v");
  node.set("own", value, 0);
  node.setShared("shared", value, 0);
  value.fill(0);
  expect([text(node.get("own")), text(node.getShared("shared")?.value)]).toEqual(["v", "v"]);
  const [peer, seed, from] = [1, 2, 3].map((port) => ({ address: "10.0.0.1", port })) as {
    address: string;
    port: number;
  }[];
  node.setPeer("peer", peer!, "dead", 0);
  node.setSeeds([seed!]);
  const packet = forged({
    roots: [0, 0],
    writes: [{ key: "k", ms: 1, count: 0, writer: "w", ttlMs: 0, value: bytes("new") }],
  });
  node.handlePacket(from!, packet, 0);
  node.handOff({ endpoint: from! }, 0);
  node.askHandoff();
  for (const endpoint of [peer, seed, from]) endpoint!.port = 99;
  packet.fill(0);
  // The first round contacts the dead peer and the seed.
  node.handleTimeout(1000);
  const ports = new Set<number>();
  for (let sent = node.pollPacket(); sent; sent = node.pollPacket()) ports.add(sent.to.port);
  expect([[...ports].sort(), text(node.getShared("k")?.value)]).toEqual([[1, 2, 3], "new"]);
});

test("an idle round is one packet, and both nodes count it", () => {
  const [a, b] = [start("a", { gossipNodes: 0 }), start("b", { gossipNodes: 0 })];
  for (const [node, name, port] of [
    [a, "b", 2],
    [b, "a", 1],
  ] as const)
    node.setPeer(name, endpointOf(port), "alive", 0);
  a.setShared("k", bytes("v"), 0);
  /** `from` opens an exchange. Returns the size of each packet until it ends. */
  const round = (from: ReplicatedState, to: ReplicatedState) => {
    const sizes: number[] = [];
    from.handleTimeout(Math.max(from.nextDeadline(), 1));
    const nodes = [from, to];
    for (let i = 0, packet = from.pollPacket(); packet; packet = nodes[++i % 2]!.pollPacket()) {
      sizes.push(packet.bytes.length);
      nodes[(i + 1) % 2]!.handlePacket(endpointOf(i % 2), packet.bytes, 1);
    }
    return sizes;
  };
  while (a.roots.join() !== b.roots.join()) round(a, b);
  const before = [a, b].map(({ counters }) => ({ ...counters }));
  const [size, ...more] = round(a, b);
  expect(more).toEqual([]);
  const change = [a, b].map(({ counters }, i) =>
    (["packetsSent", "bytesSent", "bytesReceived"] as const).map((name) => counters[name] - before[i]![name]),
  );
  expect(change).toEqual([
    [1, size, 0],
    [0, 0, size],
  ]);
});

test("a node describes what it holds", () => {
  const net = new Net({ nodes: 2 });
  const [a, b] = net.nodes as [ReplicatedState, ReplicatedState];
  a.set("kept", bytes("v"), 0);
  a.set("gone", bytes("v"), 0);
  a.delete("gone", 0);
  for (const key of ["x", "y", "z"]) b.setShared(key, bytes("v"), 0);
  b.deleteShared("x", 0);
  expect([inspect(a).isPushing, inspect(b).isPushing]).toEqual([true, true]);
  net.until(() => net.isEqual(), 10_000);
  net.run(5000);
  const line = { generation: wallStartMs, lastGcVersion: 0, heartbeat: 0, isListed: true };
  const idle = { ...line, maxVersion: 0, hash: 0, keys: 0, tombstones: 0 };
  expect(inspect(b)).toEqual({
    name: "node-1",
    generation: wallStartMs,
    roots: a.roots,
    owners: [
      { ...idle, owner: "node-1" },
      { ...line, owner: "node-0", maxVersion: 3, hash: expect.any(Number), keys: 1, tombstones: 1 },
    ],
    sharedKeys: 2,
    sharedTombstones: 1,
    isPushing: false,
    heldWrites: 0,
    heartbeats: 0,
  });
  expect(b.getShared("y")).toMatchObject({
    key: "y",
    value: bytes("v"),
    writer: "node-1",
    ms: wallStartMs,
    count: 1,
    ttlMs: 0,
  });
  expect([a.versionOf("node-0"), b.versionOf("node-0"), b.versionOf("unknown")]).toEqual([3, 3, 0]);
  expect([a, b, start()].map((node) => node.holdsAnything)).toEqual([true, true, false]);
  expect(start().getShared("x")).toBeUndefined();
  expect([b.isLivePeer("node-0"), b.isLivePeer("node-1")]).toEqual([true, false]);
});

test("the keys of a removed member disappear, and each visible one is reported", () => {
  const node = start();
  node.setPeer("o", endpointOf(1), "alive", 0);
  const writes = [
    { key: "kept", version: 1, value: bytes("v") },
    { key: "deleted", version: 2, value: null },
    { key: "expired", version: 3, value: bytes("v"), leftMs: 10 },
  ];
  node.handlePacket(
    endpointOf(1),
    forged({ deltas: [{ owner: "o", generation: 1, from: 0, to: 3, lastGcVersion: 0, writes }] }),
    0,
  );
  node.handleTimeout(10);
  const change = { type: "node-change", owner: "o", isLocal: false };
  expect(eventsOf(node)).toEqual([
    { ...change, key: "kept", before: null, after: bytes("v") },
    { ...change, key: "expired", before: null, after: bytes("v") },
    { ...change, key: "expired", before: bytes("v"), after: null },
  ]);
  node.removePeer("o");
  expect(eventsOf(node)).toEqual([{ ...change, key: "kept", before: bytes("v"), after: null }]);
  expect([node.owners(), node.getOf("o", "kept"), node.isLivePeer("o")]).toEqual([["n"], undefined, false]);
});

test("the shared map is saved with tombstones, times to live and the record of deletions", () => {
  const config = { tombstoneGraceMs: 60_000, deadListedMs: 60_000 };
  const net = new Net({ nodes: 2, config, tickMs: 50 });
  const [node] = net.nodes as [ReplicatedState];
  node.setShared("old", bytes("v"), net.now);
  net.run(3000);
  node.deleteShared("old", net.now);
  net.run(100_000);
  node.setShared("timed", bytes("v"), net.now, 5000);
  node.setShared("deleted", bytes("v"), net.now);
  node.deleteShared("deleted", net.now);
  const again = start("again", config);
  again.setWallClock(node.wallAt(net.now), 0);
  expect(again.restoreShared(node.saveShared(), 0)).toBe(2);
  expect(inspect(again)).toMatchObject({ sharedKeys: 1, sharedTombstones: 1 });
  expect(again.checksum).toBe(node.checksum);
  expect(again.getShared("timed")).toEqual(node.getShared("timed"));
  expect(again.restoreShared(node.saveShared(), 0)).toBe(0);
  again.handleTimeout(5050);
  expect(again.getShared("timed")).toBeUndefined();
});
