/** Limits of what a node takes from others: the limit itself is accepted, and more is refused and counted. */
import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { maxOwners } from "./config/config.ts";
import { ReplicatedState } from "./replicated-state.ts";
import { type Forgery, forged } from "./testing/forge.ts";
import { endpointOf, Net, wallStartMs } from "./testing/net.ts";

const config = { maxKeysPerOwner: 2, maxSharedKeys: 2, maxOwnerBytes: 1000, maxDriftMs: 5000, gossipNodes: 0 };
const yearMs = 365 * 24 * 3600 * 1000;
const value = Uint8Array.of(1);
const delta = {
  owner: "o",
  generation: 1,
  from: 0,
  to: 1,
  lastGcVersion: 0,
  writes: [{ key: "k", version: 1, value }],
};
const write = { key: "k", ms: wallStartMs, count: 0, writer: "o", ttlMs: 0, value };
const several = (count: number) => Array.from({ length: count }, (_, i) => i + 1);
const keysOfOwner = (count: number): Forgery => ({
  deltas: [{ ...delta, to: count, writes: several(count).map((version) => ({ key: `k${version}`, version, value })) }],
});
const sharedKeys = (count: number): Forgery => ({ writes: several(count).map((i) => ({ ...write, key: `k${i}` })) });
const ofGeneration = (generation: number): Forgery => ({ deltas: [{ ...delta, generation }] });
const ofSize = (bytes: number): Forgery => ({
  // A key counts 64 bytes extra.
  deltas: [{ ...delta, writes: [{ key: "k", version: 1, value: new Uint8Array(bytes - 65) }] }],
});

test.each<[string, accepted: Forgery, refused: Forgery]>([
  ["unknown-owner", { deltas: [delta] }, { deltas: [{ ...delta, owner: "stranger" }] }],
  ["delta-gap", { deltas: [delta] }, { deltas: [{ ...delta, from: 1, to: 2, writes: [] }] }],
  ["generation-ahead", ofGeneration(wallStartMs + yearMs), ofGeneration(wallStartMs + yearMs + 1)],
  ["too-many-keys", keysOfOwner(4), keysOfOwner(5)],
  ["too-many-bytes", ofSize(2000), ofSize(2001)],
  ["too-many-keys", sharedKeys(8), sharedKeys(9)],
  ["clock-drift", { writes: [{ ...write, ms: write.ms + 5000 }] }, { writes: [{ ...write, ms: write.ms + 5001 }] }],
])("%s", (reason, accepted, refused) => {
  const dropsOf = (parts: Forgery) => {
    const [node] = new Net({ nodes: 1, config }).nodes as [ReplicatedState];
    node.setPeer("o", endpointOf(1), "alive", 0);
    node.handlePacket(endpointOf(1), forged(parts), 0);
    return Object.fromEntries(node.counters.drops);
  };
  expect([dropsOf(accepted), dropsOf(refused)]).toEqual([{}, { [reason]: 1 }]);
});

test("a node whose clock is not set takes data of processes that started in 2026", () => {
  const node = new ReplicatedState({ name: "n", generation: 1, rng: new Rng(1) });
  node.start(0, 0);
  node.setPeer("o", endpointOf(1), "alive", 0);
  const limit = Date.UTC(2026, 0, 1) + yearMs;
  node.handlePacket(endpointOf(1), forged(ofGeneration(limit + 1)), 0);
  expect(node.versionOf("o")).toBe(0);
  node.handlePacket(endpointOf(1), forged(ofGeneration(limit)), 0);
  expect(node.versionOf("o")).toBe(1);
});

test("at most 1024 packets wait to be sent", () => {
  const [node] = new Net({ nodes: 1, config }).nodes as [ReplicatedState];
  node.setShared("k", value, 0);
  const question = forged({ roots: [0, 0] });
  for (let i = 0; i < 1030; i++) node.handlePacket(endpointOf(1), question, 0);
  expect(node.counters.drops.get("outbox-full")).toBe(6);
  let packets = 0;
  while (node.pollPacket()) packets++;
  expect(packets).toBe(1024);
});

test("keys of at most 65,536 members are kept, this node included", () => {
  const node = new ReplicatedState({ name: "n", generation: 1, rng: new Rng(1) });
  for (let i = 1; i <= maxOwners; i++) node.updatePeer({ name: `${i}`, endpoint: endpointOf(i), alive: true }, 0);
  expect(node.counters.drops.get("member-limit")).toBe(1);
  expect(node.owners()).toHaveLength(65_536);
});
