import { describe, expect, it } from "vitest";
import { Net, type NetOptions, nameOf } from "../testing/net.ts";

const withoutRepairs = { syncIntervalMs: 1e9 };

describe.each(["own", "shared"])("%s keys", (kind) => {
  function start(options: NetOptions) {
    const net = new Net(options);
    const written = new Map<string, { writer: number; version: number }>();
    let version = 0;
    const write = (writer: number, size: number, key = `key-${version}`) => {
      const value = new Uint8Array(size);
      new DataView(value.buffer).setUint32(0, ++version);
      net.nodes[writer]![kind === "own" ? "set" : "setShared"](key, value, net.now);
      written.set(key, { writer, version });
    };
    /** Number of latest writes that the running nodes lack. */
    const missing = (keys = [...written.keys()]) =>
      [...net.up].flatMap((i) =>
        keys.filter((key) => {
          const { writer, version } = written.get(key)!;
          const value = kind === "own" ? net.nodes[i]!.getOf(nameOf(writer), key) : net.nodes[i]!.getShared(key)?.value;
          return !value || new DataView(value.buffer, value.byteOffset).getUint32(0) !== version;
        }),
      ).length;
    const writeSteadily = (perSecond: number, size: number, seconds: number) => {
      for (let step = 0; step < 10 * seconds; step++) {
        for (let i = 0; i < perSecond / 10; i++) write(version % options.nodes, size);
        net.run(100);
      }
    };
    return { net, write, writeSteadily, missing, traffic: () => net.packetBytes + net.streamBytes };
  }

  it.each([
    { perSecond: 100, size: 100, copies: 2 },
    { perSecond: 1000, size: 100, copies: 1.7 },
    { perSecond: 10, size: 3000, copies: 1.2 },
  ])("$perSecond writes of $size bytes a second arrive by gossip alone, twice", ({ perSecond, size, copies }) => {
    const { net, writeSteadily, missing, traffic } = start({ nodes: 10, config: withoutRepairs });
    for (let episode = 0; episode < 2; episode++) {
      const before = traffic();
      writeSteadily(perSecond, size, 2);
      net.run(1500);
      expect(missing()).toBe(0);
      expect((traffic() - before) / (10 * 2 * perSecond * size)).toBeLessThan(copies);
      net.run(3000);
      const quiet = traffic();
      net.run(5000);
      expect(traffic()).toBe(quiet);
    }
  });

  it("a write after a burst goes to all neighbours, and needs no stream", () => {
    const { net, write, missing } = start({ nodes: 10, config: withoutRepairs });
    for (let i = 0; i < 2000; i++) write(0, 100);
    net.run(6000);
    const { packets, streams } = net;
    write(0, 100);
    net.run(2000);
    expect([missing(), net.streams - streams]).toEqual([0, 0]);
    // Each node sends up to three batches, the writer four. Each batch gets a confirmation.
    expect(net.packets - packets).toBeGreaterThan(2 * 10);
    expect(net.packets - packets).toBeLessThanOrEqual(2 * (10 * 3 + 1));
  });

  it("the largest value arrives beside steady pulls of smaller ones", () => {
    const { write, writeSteadily, missing } = start({ nodes: 6, config: withoutRepairs });
    write(0, 65_536, "largest");
    writeSteadily(100, 2000, 2);
    expect(missing(["largest"])).toBe(0);
  });

  it("a batch outlasts the loss of the writer's first packets", () => {
    const { net, write, missing } = start({ nodes: 10, config: withoutRepairs });
    net.loss = 1;
    for (let i = 0; i < 15; i++) write(0, 100);
    net.run(250);
    net.loss = 0;
    net.run(1500);
    expect(missing()).toBe(0);
  });

  it("rewrites of a large value merge, and the last one arrives", () => {
    const { net, write, missing, traffic } = start({ nodes: 6 });
    for (let i = 0; i < 200; i++) {
      write(0, 20_000, "status");
      net.run(100);
    }
    expect(traffic() / (5 * 20_000)).toBeLessThan(30);
    net.until(() => missing() === 0, 5000);
  });

  it.each([200, 1000])("a rewritten value is at most 3 s old with an interval of %i ms", (gossipIntervalMs) => {
    const { net, write, missing } = start({ nodes: 3, config: { gossipIntervalMs } });
    for (let episode = 0; episode < 3; episode++) {
      for (let i = 0; i < 20; i++) {
        net.run(500);
        write(0, 3000, "status");
      }
      expect(net.until(() => missing() === 0, 20_000)).toBeLessThanOrEqual(3000);
    }
  });

  it("large values cross a firewall that admits streams in one direction, while the writes go on", () => {
    const { net, write, writeSteadily, missing } = start({ nodes: 6 });
    net.admitsStream = (from, to) => from < 3 || to >= 3;
    writeSteadily(10, 3000, 3);
    write(0, 3000, "outwards");
    write(5, 3000, "inwards");
    writeSteadily(10, 3000, 5);
    expect(missing(["outwards", "inwards"])).toBe(0);
  });

  it("a node that has missed some seconds catches up while the writes go on", () => {
    const { net, writeSteadily, missing } = start({ nodes: 6 });
    net.split((i) => Number(i === 0));
    writeSteadily(200, 100, 4);
    net.heal();
    writeSteadily(200, 100, 10);
    expect(missing(Array.from({ length: 800 }, (_, i) => `key-${i}`))).toBe(0);
  });
});

it("the first round's packets carry a batch of shared keys that exceeds the packets of one neighbour", () => {
  const net = new Net({ nodes: 5, noStreams: true, config: withoutRepairs });
  for (let i = 0; i < 40; i++) net.nodes[0]!.setShared(`key-${i}`, new Uint8Array(100), net.now);
  net.run(250);
  const keys = net.nodes.slice(1).flatMap((node) => node.sharedEntries().map(({ key }) => key));
  expect(new Set(keys).size).toBe(40);
});

it("a transfer of anti-entropy lists few of the keys that both nodes have", () => {
  const net = new Net({ nodes: 2, config: { gossipNodes: 0 } });
  const fill = (prefix: string, count: number) => {
    for (let i = 0; i < count; i++) net.nodes[0]!.setShared(prefix + i, new Uint8Array(100), net.now);
    net.until(() => net.isEqual(), 60_000);
  };
  fill("old/", 15_000);
  for (const prefix of ["first/", "second/"]) {
    const before = net.streamBytes;
    fill(prefix, 400);
    // A list of all keys would take 500 kB.
    expect(net.streamBytes - before).toBeGreaterThan(10_000);
    expect(net.streamBytes - before).toBeLessThan(250_000);
  }
});

it("anti-entropy alone repairs keys whose digest lines fill most of a packet", () => {
  const net = new Net({ nodes: 2, noStreams: true, config: { gossipNodes: 0, maxPacketBytes: 512 } });
  for (const value of [1, 2]) {
    net.nodes[0]!.setShared("k".repeat(255), Uint8Array.of(value), net.now);
    net.run(10_000);
    expect(net.nodes[1]!.getShared("k".repeat(255))?.value).toEqual(Uint8Array.of(value));
  }
});
