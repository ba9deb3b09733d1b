/** A node's own map: what others say about it, and how many deletions it remembers. */

import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { decodeStateMessage } from "../codec/decode.ts";
import { firstLeaf } from "../codec/hash-tree.ts";
import type { ExchangeStep, OwnerDelta, OwnerLine } from "../codec/messages.ts";
import type { StateConfig } from "../config/config.ts";
import { stateDefaults } from "../config/config.ts";
import type { StateEvent } from "../model/types.ts";
import { ReplicatedState } from "../replicated-state.ts";
import { forged } from "../testing/forge.ts";
import { inspect } from "../testing/internals.ts";
import { bytes, endpointOf, text, wallStartMs } from "../testing/net.ts";
import { NodeMaps } from "./node-maps.ts";

function start(config: Partial<StateConfig> = {}): ReplicatedState {
  const node = new ReplicatedState({
    name: "n",
    generation: 10,
    rng: new Rng(1),
    config: { gossipNodes: 0, ...config },
  });
  node.start(0, wallStartMs);
  return node;
}

test("a node begins a new generation if others hold keys that it has not written, once in five seconds", () => {
  const node = start();
  node.set("k", bytes("v"), 0);
  const claim = (parts: Partial<OwnerDelta>, now: number) => {
    const delta = { owner: "n", generation: node.generation, from: 0, to: 1, lastGcVersion: 0, writes: [], ...parts };
    node.handlePacket(endpointOf(1), forged({ deltas: [delta] }), now);
    return node.generation;
  };
  expect([claim({}, 0), claim({ generation: 9, to: 99 }, 0)]).toEqual([10, 10]);
  expect([claim({ to: 2 }, 1000), claim({ to: 2 }, 5999), claim({ to: 2 }, 6000)]).toEqual([11, 11, 12]);
  // An earlier process had a later clock.
  expect(claim({ generation: 50, to: 0 }, 20_000)).toBe(51);
  expect(claim({ lastGcVersion: 2 }, 40_000)).toBe(52);
  // No member can raise it so far that this node could not supersede it.
  expect(claim({ generation: 2 ** 52 }, 60_000)).toBe(52);
  expect(text(node.get("k"))).toBe("v");
});

test("a node remembers as many deletions as it may have keys", () => {
  const node = start({ maxKeysPerOwner: 3 });
  for (let i = 0; i < 10; i++) {
    node.set(`k${i}`, bytes("v"), 0);
    expect([node.delete(`k${i}`, 0), node.delete(`k${i}`, 0)]).toEqual([true, false]);
  }
  expect(inspect(node).owners[0]).toMatchObject({ keys: 0, tombstones: 3, lastGcVersion: 14, maxVersion: 20 });
});

test("the keys of a dead member are kept from its first report on", () => {
  const maps = new NodeMaps("n", 1, { ...stateDefaults, deadListedMs: 1000, deadKeptMs: 5000 }, () => {});
  maps.admit("o");
  maps.markDead("o", 0);
  maps.markDead("o", 900);
  maps.collect(999);
  expect([maps.isListed("o"), maps.isOrphaned("o")]).toEqual([true, true]);
  maps.collect(1000);
  expect([maps.isListed("o"), maps.find("o") !== undefined]).toEqual([false, true]);
  maps.collect(5000);
  expect(maps.find("o")).toBeUndefined();
});

test.each(["a digest", "an offer"])("a node requests nothing of %s that it would refuse", (kind) => {
  const node = start();
  node.setPeer("o", endpointOf(1), "alive", 0);
  node.setPeer("silent", endpointOf(2), "alive", 0);
  node.setShared("k", bytes("v"), 0);
  const line: OwnerLine = { owner: "o", generation: 5, maxVersion: 3, lastGcVersion: 0, hash: 0 };
  const key = { key: "k", ms: wallStartMs + 1, count: 0, writer: "o", dead: false, hash: 1 };
  let now = 0;
  const pulled = () => {
    node.handleTimeout(now);
    const id = node.pollStream()?.id;
    if (id === undefined) return undefined;
    const request = node.streamPayload(id);
    node.handleStreamEnd(id);
    return request;
  };
  const wants = (owners: OwnerLine[], keys: (typeof key)[]) => {
    const digest = { node: kind === "an offer" ? 0 : firstLeaf, complete: false };
    const digests = [
      { ...digest, tree: 0 as const, owners, keys: [] },
      { ...digest, tree: 1 as const, owners: [], keys },
    ];
    // Pulls are paced. The wall clock stands still meanwhile.
    now += 1000;
    node.setWallClock(wallStartMs, now);
    node.handlePacket(endpointOf(1), forged({ digests }), now);
    const answer = kind === "an offer" ? pulled() : node.pollPacket()?.bytes;
    if (answer === undefined) return [];
    const { ownerWants, keyWants } = decodeStateMessage(answer, 100) as ExchangeStep;
    return [...ownerWants.map(({ owner }) => owner), ...keyWants].sort();
  };
  const late = wallStartMs + stateDefaults.maxDriftMs;
  expect(wants([line], [key, { ...key, key: "new", ms: late }])).toEqual(["k", "new", "o"]);
  expect(
    wants(
      [
        { ...line, generation: 2 ** 52 },
        { ...line, owner: "stranger" },
      ],
      [],
    ),
  ).toEqual([]);
  expect(
    wants(
      [],
      [
        { ...key, ms: late + 1 },
        { ...key, key: "new", ms: late + 1 },
      ],
    ),
  ).toEqual([]);
});

test("after a clock that was ahead has been set, this node's shared writes get a time that others accept", () => {
  const node = start();
  const hour = 3_600_000;
  node.setShared("before", bytes("v"), 0);
  node.setWallClock(wallStartMs + hour, 0);
  node.setShared("deleted", bytes("v"), 0);
  node.setShared("timed", bytes("v"), 0, 5000);
  node.deleteShared("deleted", 0);
  node.setWallClock(wallStartMs, 0);
  const stampOf = (key: string) => node.getShared(key)?.ms;
  expect([stampOf("before"), stampOf("timed"), stampOf("deleted")]).toEqual([wallStartMs, wallStartMs, undefined]);
  expect([node.getShared("timed")?.ttlMs, inspect(node).sharedTombstones]).toEqual([5000, 1]);
  node.setShared("next", bytes("v"), 10);
  expect(stampOf("next")).toBe(wallStartMs + 10);
});

test("the writes that get a new time keep their order, and are sent again", () => {
  const node = start({ gossipNodes: 3 });
  node.setWallClock(wallStartMs + 3_600_000, 0);
  for (const key of ["first", "other", "first"]) node.setShared(key, bytes("v"), 0);
  node.setPeer("o", endpointOf(1), "alive", 0);
  node.setWallClock(wallStartMs, 0);
  const stamps = ["other", "first"].map((key) => node.getShared(key)!);
  expect(stamps).toMatchObject([0, 1].map((count) => ({ ms: wallStartMs, count })));
  node.handleTimeout(10);
  expect(decodeStateMessage(node.pollPacket()!.bytes, 100)).toMatchObject({
    writes: ["other", "first"].map((key) => ({ key, ms: wallStartMs })),
  });
});

test("changes by others are not reported as this node's own, and a deletion of an unknown key not at all", () => {
  const node = start();
  const write = { key: "k", ms: wallStartMs, count: 4, writer: "o", ttlMs: 0, value: bytes("v") };
  node.handlePacket(endpointOf(1), forged({ writes: [write, { ...write, key: "unknown", value: null }] }), 0);
  node.setShared("own", bytes("v"), 0);
  const events: StateEvent[] = [];
  for (let event = node.pollEvent(); event; event = node.pollEvent()) events.push(event);
  expect(events).toEqual([
    {
      type: "shared-change",
      key: "k",
      before: null,
      after: bytes("v"),
      writer: "o",
      stamp: { ms: wallStartMs, count: 4 },
      isLocal: false,
    },
    expect.objectContaining({ key: "own", writer: "n", isLocal: true }),
  ]);
});

test("messages may have as many items as the largest maps of the settings need", () => {
  const mostItems = (config: Partial<StateConfig>) => {
    let most: number | undefined;
    const decode = (_bytes: Uint8Array, _maxValueBytes: number, maxItems?: number) => {
      most = maxItems;
      return "empty" as const;
    };
    const node = new ReplicatedState({ name: "n", generation: 1, rng: new Rng(1), config, decode });
    node.handlePacket(endpointOf(1), new Uint8Array(0), 0);
    return most;
  };
  expect([mostItems({}), mostItems({ maxSharedKeys: 50_000 }), mostItems({ maxKeysPerOwner: 200_000 })]).toEqual([
    524_288, 800_000, 800_000,
  ]);
});

test("heartbeats travel in packets, but not on streams, which only one peer reads", () => {
  const node = start({ heartbeatIntervalMs: 1000 });
  node.setPeer("o", endpointOf(1), "alive", 0);
  node.setShared("k", bytes("v"), 0);
  const question = forged({ roots: [0, 0] });
  const heartbeatsIn = (answer: Uint8Array) =>
    (decodeStateMessage(answer, 100) as ExchangeStep).shortHeartbeats.map(({ heartbeat }) => heartbeat);
  expect(heartbeatsIn(node.handleStreamRequest(endpointOf(1), question, 1500)!)).toEqual([]);
  node.handlePacket(endpointOf(1), question, 1500);
  expect(heartbeatsIn(node.pollPacket()!.bytes)).toHaveLength(1);
});
