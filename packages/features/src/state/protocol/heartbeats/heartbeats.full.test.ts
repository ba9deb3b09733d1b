import { Rng } from "@hearsay/core";
import { describe, expect, it, test } from "vitest";
import { decodeStateMessage } from "../codec/decode.ts";
import { encodeHeartbeat, MessageBuilder, messageOverhead } from "../codec/encode.ts";
import type { Rumour } from "../codec/messages.ts";
import { type Heartbeat, Section } from "../codec/messages.ts";
import { checkedConfig, type StateConfig, stateDefaults } from "../config/config.ts";
import { NodeMaps } from "../maps/node-maps.ts";
import { OwnerMap } from "../maps/owner-map.ts";
import { generationHash, ProcessGenerations } from "../maps/process-generations.ts";
import { Peers } from "../model/peers.ts";
import { ReplicatedState } from "../replicated-state.ts";
import { inspect } from "../testing/internals.ts";
import { endpointOf, Net, nameOf, wallStartMs } from "../testing/net.ts";
import { Heartbeats } from "./heartbeats.ts";

/** The heartbeats of one node that knows others `o1` … with generation 1. */
function setUp(others: number, settings: Partial<StateConfig> = {}) {
  const config = checkedConfig({ heartbeatIntervalMs: 1000, ...settings });
  const maps = new NodeMaps("n", 1, config, () => {});
  const peers = new Peers("self", undefined);
  const told: Heartbeat[] = [];
  const heartbeats = new Heartbeats(config, maps, peers, (heartbeat) => told.push(heartbeat));
  for (let i = 1; i <= others; i++) begin(maps, `o${i}`, 1);
  for (let i = 1; i <= others; i++) peers.set({ name: `o${i}`, endpoint: endpointOf(i), alive: true });
  const hear = (owner: string, heartbeat: number, now: number, generation = 1) =>
    heartbeats.takeShort({ hash: generationHash(owner, generation), heartbeat }, now);
  const packet = (remainingBytes = 1300) => {
    const builder = new MessageBuilder(remainingBytes);
    heartbeats.fill(builder);
    return read(builder);
  };
  return { maps, peers, heartbeats, told, hear, packet };
}

function begin(maps: NodeMaps, owner: string, generation: number): void {
  maps.admit(owner);
  maps.apply({ owner, generation, from: 0, to: 0, lastGcVersion: 0, writes: [] }, 0);
}

function read(builder: MessageBuilder): Rumour {
  const bytes = builder.finish({ mode: "push", initiator: true, rumour: true, roots: undefined });
  return decodeStateMessage(bytes, 100) as Rumour;
}

describe("the queue of heartbeats", () => {
  it("sends each three times, its own first, then the least sent, always with the latest value", () => {
    const { heartbeats, hear, packet } = setUp(3);
    const hashes = () => packet().shortHeartbeats.map(({ hash, heartbeat }) => [name(hash), heartbeat]);
    const name = (hash: number) => ["n", "o1", "o2", "o3"].find((owner) => generationHash(owner, 1) === hash);
    expect(hashes()).toEqual([]);
    hear("o1", 5, 0);
    expect(hashes()).toEqual([["o1", 5]]);
    hear("o2", 7, 0);
    heartbeats.heartbeat();
    expect(hashes()).toEqual([
      ["n", 1],
      ["o2", 7],
      ["o1", 5],
    ]);
    hear("o1", 6, 0);
    expect(hashes()).toEqual([
      ["n", 1],
      ["o1", 6],
      ["o2", 7],
    ]);
    expect(hashes()).toEqual([
      ["n", 1],
      ["o1", 6],
      ["o2", 7],
    ]);
    expect(hashes()).toEqual([["o1", 6]]);
    expect(hashes()).toEqual([]);
    expect(heartbeats.waiting).toBe(0);
  });

  it("starves no member when there are more heartbeats than space", () => {
    const { hear, packet } = setUp(100, { heartbeatsPerPacket: 10 });
    const told = new Map<number, number>();
    for (let round = 1; round <= 20; round++) {
      for (let i = 1; i <= 100; i++) hear(`o${i}`, round, 1000 * round);
      const { shortHeartbeats } = packet();
      expect(shortHeartbeats).toHaveLength(10);
      for (const { hash } of shortHeartbeats) told.set(hash, (told.get(hash) ?? 0) + 1);
    }
    expect(told.size).toBe(100);
    expect([...told.values()].every((times) => times === 2)).toBe(true);
  });

  it("respects the size limit in both forms", () => {
    const { hear, packet, heartbeats } = setUp(100);
    for (let i = 1; i <= 100; i++) hear(`o${i}`, 1, 0);
    const { shortHeartbeats } = packet(400);
    // 3 bytes for the length, 5 for each heartbeat.
    expect(shortHeartbeats).toHaveLength(Math.floor((400 - messageOverhead - 3) / 5));
    expect(packet(messageOverhead).shortHeartbeats).toEqual([]);
    expect(heartbeats.waiting).toBe(100);
  });

  it("drops and refuses heartbeats of generations that have ended", () => {
    const { maps, hear, packet, heartbeats, told } = setUp(2);
    hear("o1", 50, 0);
    hear("o2", 50, 0);
    begin(maps, "o1", 2);
    maps.forget("o2");
    expect(heartbeats.waiting).toBe(0);
    expect(hear("o1", 51, 1000)).toBe("beat-unknown");
    expect(hear("o2", 51, 1000)).toBe("beat-unknown");
    expect(hear("o1", 1, 1000, 2)).toBe("news");
    expect(packet().shortHeartbeats).toEqual([{ hash: generationHash("o1", 2), heartbeat: 1 }]);
    expect(told.map(({ generation, heartbeat }) => [generation, heartbeat])).toEqual([
      [1, 50],
      [1, 50],
      [2, 1],
    ]);
  });
});

describe("the interval of the own heartbeat", () => {
  it("keeps the number of heartbeats received within the budget", () => {
    for (const [others, everyMs] of [
      [0, 1000],
      [9, 1000],
      [32, 1000],
      [99, 3094],
      [999, 31_219],
    ] as const) {
      const { heartbeats } = setUp(others);
      expect(heartbeats.everyMs).toBeCloseTo(everyMs, -1);
      expect((1000 * others) / heartbeats.everyMs).toBeLessThanOrEqual(32);
    }
    expect(setUp(999, { heartbeatBudgetPerSecond: 999 }).heartbeats.everyMs).toBe(1000);
    expect(setUp(999, { heartbeatIntervalMs: 0 }).heartbeats.everyMs).toBe(0);
  });

  it("follows the size of the pool, also while waiting", () => {
    const state = new ReplicatedState({
      name: "n",
      generation: 1,
      rng: new Rng(2),
      config: { heartbeatIntervalMs: 1000, syncIntervalMs: 1e9 },
    });
    state.start(0, wallStartMs);
    for (let i = 1; i < 1000; i++) state.setPeer(nameOf(i), endpointOf(i), "alive", 0);
    expect(state.heartbeatEveryMs).toBeCloseTo(31_219, 0);
    const heartbeat = () => inspect(state).owners[0]!.heartbeat;
    // The heartbeat has no timer of its own: other calls every second increment it.
    let now = 0;
    const runTo = (end: number) => {
      for (; now <= end; now += 1000) state.handleTimeout(now);
    };
    runTo(312_190);
    // Ten intervals with a jitter of a tenth; the first one is shortened at random.
    expect(heartbeat()).toBeGreaterThan(8);
    expect(heartbeat()).toBeLessThan(12);
    const before = heartbeat();
    for (let i = 1; i < 999; i++) state.removePeer(nameOf(i));
    runTo(322_190);
    expect(heartbeat() - before).toBeGreaterThan(8);
  });
});

test("a node that is told again and again that heartbeats are needed goes on sending them", () => {
  const config = { heartbeatIntervalMs: 1000, gossipNodes: 0 };
  const node = new ReplicatedState({ name: "n", generation: 1, rng: new Rng(1), config });
  node.start(0, wallStartMs);
  for (let now = 0; now <= 10_000; now += 100) {
    node.setHeartbeatsNeeded(true, now);
    node.handleTimeout(now);
  }
  expect(inspect(node).owners[0]!.heartbeat).toBeGreaterThan(7);
});

test("a member's heartbeats arrive one and a half rounds later than they are sent, on average", () => {
  const heardMs = (settings: Partial<StateConfig>) => setUp(3, settings).heartbeats.heardMs;
  expect([heardMs({}), heardMs({ syncNodes: 3 }), heardMs({ heartbeatSpread: "gossip" })]).toEqual([2500, 1500, 1300]);
  expect(heardMs({ heartbeatIntervalMs: 0 })).toBe(0);
});

test("heartbeats need packets of their own only if a setting says so, and a member can receive them", () => {
  const wants = (others: number, settings: Partial<StateConfig>) => {
    const { heartbeats } = setUp(others, { heartbeatSpread: "gossip", ...settings });
    const before = heartbeats.wantsGossip;
    heartbeats.heartbeat();
    expect(heartbeats.waiting).toBe(1);
    return [before, heartbeats.wantsGossip];
  };
  expect(wants(1, {})).toEqual([false, true]);
  for (const [others, settings] of [
    [0, {}],
    [1, { heartbeatIntervalMs: 0 }],
    [1, { gossipNodes: 0 }],
    [1, { heartbeatSpread: "rounds" }],
  ] as const)
    expect(wants(others, settings)).toEqual([false, false]);
});

describe("an implausible heartbeat", () => {
  it("above the possible value is refused, and does not suppress the real ones", () => {
    const { hear, maps } = setUp(1);
    for (let heartbeat = 1; heartbeat <= 10; heartbeat++)
      expect(hear("o1", 100 + heartbeat, 1000 * heartbeat)).toBe("news");
    // 32 heartbeats in either direction, and four for each second since.
    expect(hear("o1", 110 + 32 + 5, 11_000)).toBe("beat-leap");
    expect(hear("o1", 2 ** 52, 11_000)).toBe("beat-leap");
    expect(hear("o1", 2 ** 52, 11_001)).toBe("beat-leap");
    expect(maps.find("o1")!.heartbeat).toBe(110);
    expect(hear("o1", 111, 11_000)).toBe("news");
    expect(hear("o1", 109, 11_000)).toBe("known");
    expect(hear("o1", 111 + 32 + 4 * 60, 71_000)).toBe("news");
  });

  it("is accepted when the next one continues from it, after a suspension or a forgery", () => {
    const { hear, told } = setUp(2);
    hear("o1", 10, 0);
    expect(hear("o1", 5000, 1000)).toBe("beat-leap");
    expect(hear("o1", 5001, 2000)).toBe("news");
    expect(hear("o1", 5002, 3000)).toBe("news");
    // The very first heartbeat cannot be compared with another.
    expect(hear("o2", 2 ** 52, 0)).toBe("news");
    expect(hear("o2", 700, 1000)).toBe("beat-leap");
    expect(hear("o2", 701, 2000)).toBe("news");
    expect(hear("o2", 2 ** 52, 2500)).toBe("beat-leap");
    expect(hear("o2", 702, 3000)).toBe("news");
    expect(told.filter(({ owner }) => owner === "o2").map(({ heartbeat }) => heartbeat)).toEqual([2 ** 52, 701, 702]);
  });

  it("is counted, in a pool where one node receives forged values for all others", () => {
    const net = new Net({ nodes: 10, seed: 37, config: { heartbeatIntervalMs: 1000 } });
    net.run(30_000);
    const builder = new MessageBuilder(1300);
    for (let i = 1; i < 10; i++)
      builder.add(Section.heartbeats, encodeHeartbeat({ owner: nameOf(i), generation: wallStartMs, heartbeat: 1e9 }));
    const lie = builder.finish({ mode: "push", initiator: true, rumour: true, roots: undefined });
    net.nodes[0]!.handlePacket(endpointOf(99), lie, net.now);
    expect(net.nodes[0]!.counters.drops.get("beat-leap")).toBe(9);
    for (const events of net.events) events.length = 0;
    net.run(20_000);
    for (const events of net.events) {
      const heartbeats = events.filter((event) => event.type === "heartbeat");
      expect(new Set(heartbeats.map(({ owner }) => owner)).size).toBe(9);
      expect(Math.max(...heartbeats.map(({ heartbeat }) => heartbeat))).toBeLessThan(60);
    }
  });
});

describe("two generations with the same hash", () => {
  /** Generations of the first two nodes with the same hash. Some ten pairs are expected among this many. */
  function twins(): [number, number] {
    const first = new Map<number, number>();
    for (let g = wallStartMs; g < wallStartMs + 200_000; g++) first.set(generationHash(nameOf(0), g), g);
    for (let g = wallStartMs; g < wallStartMs + 200_000; g++) {
      const twin = first.get(generationHash(nameOf(1), g));
      if (twin !== undefined) return [twin, g];
    }
    throw new Error("no two generations with the same hash");
  }

  it("are distinguished, since they are sent with their full names", () => {
    const [a, b] = twins();
    const net = new Net({ nodes: 0, seed: 38, config: { heartbeatIntervalMs: 1000 } });
    for (const [i, generation] of [a, b, ...new Array<number>(6).fill(wallStartMs)].entries()) net.boot(i, generation);
    net.introduceAll();
    net.run(20_000);
    for (const node of net.nodes) node.counters.drops.clear();
    for (const events of net.events) events.length = 0;
    net.run(30_000);
    for (const [i, events] of net.events.entries()) {
      for (const [j, generation] of [a, b].entries()) {
        if (i === j) continue;
        const heartbeats = events.filter((event) => event.type === "heartbeat" && event.owner === nameOf(j));
        expect(heartbeats.length).toBeGreaterThan(5);
        expect(heartbeats.every((event) => event.type === "heartbeat" && event.generation === generation)).toBe(true);
      }
    }
    for (const node of net.nodes) expect([...node.counters.drops.keys()]).toEqual([]);
    // After one of them is removed, the other is sent in compact form again.
    net.up.delete(0);
    for (const i of net.up) net.nodes[i]!.removePeer(nameOf(0));
    net.events[5]!.length = 0;
    net.run(20_000);
    const heartbeats = net.events[5]!.filter((event) => event.type === "heartbeat" && event.owner === nameOf(1));
    expect(heartbeats.length).toBeGreaterThan(3);
  });

  it("are not updated by heartbeats in compact form", () => {
    const [a, b] = twins();
    const generations = new ProcessGenerations();
    const maps = [new OwnerMap(nameOf(0), a), new OwnerMap(nameOf(1), b)] as const;
    const hash = generationHash(nameOf(0), a);
    generations.begin(maps[0]);
    expect(generations.find(hash)).toMatchObject({ map: maps[0] });
    generations.begin(maps[1]);
    expect(generations.find(hash)).toBe("ambiguous");
    generations.end(nameOf(0));
    expect(generations.find(hash)).toMatchObject({ map: maps[1] });
    generations.begin(maps[0]);
    maps[1].generation = b + 1;
    generations.begin(maps[1]);
    expect(generations.find(hash)).toMatchObject({ map: maps[0] });
    generations.end(nameOf(0));
    expect(generations.find(hash)).toBeUndefined();
    const { maps: all, heartbeats } = setUp(0);
    begin(all, nameOf(0), a);
    expect(heartbeats.takeShort({ hash, heartbeat: 1 }, 0)).toBe("news");
    begin(all, nameOf(1), b);
    expect(heartbeats.takeShort({ hash, heartbeat: 2 }, 0)).toBe("beat-ambiguous");
  });
});

describe("at rest, with heartbeats", () => {
  it.each([20, 100])("a round of %d is one small packet", (nodes) => {
    const net = new Net({ nodes, tickMs: 50, config: { heartbeatIntervalMs: 1000 } });
    net.until(() => net.isEqual(), 20_000);
    net.run(15_000);
    const { packets, packetBytes } = net;
    net.run(20_000);
    expect((net.packets - packets) / (nodes * 20)).toBeLessThan(1.1);
    // 32 heartbeats a second, sent three or four times, of six bytes: for any size of the pool.
    expect((net.packetBytes - packetBytes) / (nodes * 20)).toBeLessThan(650);
    // Three times the bytes of a round without heartbeats, so heartbeats were piggybacked.
    expect((net.packetBytes - packetBytes) / (nodes * 20)).toBeGreaterThan(3 * 19);
  });

  it("and without peers a node does not wake up more often for gossip", () => {
    const config = { heartbeatIntervalMs: 1000, heartbeatSpread: "gossip" as const };
    const [node] = new Net({ nodes: 1, config }).nodes;
    let calls = 0;
    for (let now = node!.nextDeadline(); now < 60_000; now = node!.nextDeadline()) {
      node!.handleTimeout(now);
      calls++;
    }
    expect(calls).toBeLessThan(140);
  });
});

describe("settings of heartbeats", () => {
  it.each([
    [{ heartbeatBudgetPerSecond: 0 }, "heartbeatBudgetPerSecond must be at least 0.001, received 0"],
    [{ heartbeatMult: 0 }, "heartbeatMult must be at least 1, received 0"],
    [{ heartbeatsPerPacket: 0 }, "heartbeatsPerPacket must be at least 1, received 0"],
    [{ heartbeatSpread: "all" as "gossip" }, 'heartbeatSpread must be "rounds" or "gossip", received all'],
  ])("out of range are refused: %o", (settings, message) => {
    expect(() => checkedConfig({ ...stateDefaults, ...settings })).toThrow(message);
  });
});
