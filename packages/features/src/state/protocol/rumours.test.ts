import { describe, expect, it } from "vitest";
import { decodeStateMessage } from "./codec/decode.ts";
import type { StateMessage } from "./codec/messages.ts";
import { stateDefaults } from "./config/config.ts";
import { NodeMaps } from "./node-maps.ts";
import { Rumours } from "./rumours.ts";
import { SharedMap } from "./shared-map.ts";
import { bytes, Net } from "./testing/net.ts";

function setUp() {
  const maps = new NodeMaps("n", 1, stateDefaults, () => {});
  const shared = new SharedMap(
    stateDefaults,
    () => {},
    () => {},
  );
  const rumours = new Rumours(maps, shared);
  const write = (key: string, size = 10) => {
    const from = maps.own.maxVersion;
    maps.set(key, new Uint8Array(size).fill(from), undefined, 0);
    rumours.addOwner("n", 1, from, maps.own.maxVersion);
  };
  const next = (limit: number) => {
    const packet = rumours.next(1300, 99, limit, 0);
    return packet && (decodeStateMessage(packet, 65_536) as StateMessage);
  };
  return { maps, shared, rumours, write, next };
}

describe("Rumours", () => {
  it("sends each write a fixed number of times, together with earlier ones that are still being sent", () => {
    const { write, next, rumours } = setUp();
    write("a");
    expect(next(2)!.deltas[0]).toMatchObject({ from: 0, to: 1 });
    write("b");
    expect(next(2)!.deltas[0]).toMatchObject({ from: 0, to: 2 });
    expect(next(2)!.deltas[0]).toMatchObject({ from: 1, to: 2 });
    expect(next(2)).toBeUndefined();
    expect(rumours.isEmpty).toBe(true);
  });

  it("sends the current value, and the least sent keys first", () => {
    const { shared, rumours, next } = setUp();
    const note = (key: string, size: number) => {
      shared.write(key, new Uint8Array(size), 0, "n", 1000);
      rumours.addKey(key);
    };
    note("a", 700);
    expect(next(3)!.writes.map(({ key }) => key)).toEqual(["a"]);
    note("b", 700);
    expect(next(3)!.writes.map(({ key }) => key)).toEqual(["b"]);
    shared.write("a", new Uint8Array(1), 0, "n", 2000);
    expect(next(3)!.writes.map(({ key, value }) => [key, value!.length])).toContainEqual(["a", 1]);
  });

  it("ends even if many writes at once exceed a packet", () => {
    const { write, next, rumours, maps } = setUp();
    for (let k = 0; k < 300; k++) write(`k${k}`, 500);
    const told = new Set<number>();
    for (let packets = 0; !rumours.isEmpty; packets++) {
      expect(packets).toBeLessThan(1000);
      for (const { version } of next(2)!.deltas[0]!.writes) told.add(version);
    }
    expect(told.size).toBe(300);
    expect(maps.own.maxVersion).toBe(300);
  });

  it("sends a key again as often if it was written again, and only the latest 4096 keys and members", () => {
    const { shared, rumours, next, maps } = setUp();
    const note = (key: string) => {
      shared.write(key, Uint8Array.of(1), 0, "n", 1000);
      rumours.addKey(key);
    };
    note("a");
    next(2);
    note("a");
    expect([next(2)!.writes.length, next(2)!.writes.length, next(2)]).toEqual([1, 1, undefined]);
    for (let i = 0; i < 4097; i++) note(`k${i}`);
    expect(rumours.length).toBe(4096);
    for (let i = 0; i < 4097; i++) rumours.addOwner(`o${i}`, 1, 0, 1);
    expect(rumours.length).toBe(2 * 4096);
    rumours.clear();
    expect([rumours.isEmpty, next(2)]).toEqual([true, undefined]);
    // A new process of the owner makes the old writes useless.
    maps.set("k", Uint8Array.of(1), undefined, 0);
    rumours.addOwner("n", 0, 0, 1);
    expect([next(2), rumours.isEmpty]).toEqual([undefined, true]);
  });

  it("leaves writes larger than a packet to the exchange", () => {
    const { write, next, rumours } = setUp();
    write("large", 2000);
    expect(next(3)).toBeUndefined();
    expect(rumours.isEmpty).toBe(true);
  });

  it("brings a burst of writes to nearly all members without anti-entropy", () => {
    const net = new Net({ nodes: 50, loss: 0.05, seed: 21, config: { syncIntervalMs: 1e9 } });
    for (let k = 0; k < 20; k++) {
      net.nodes[0]!.set(`k${k}`, bytes("v"), net.now);
      net.run(100);
    }
    net.run(5000);
    // A node that has missed one delta cannot apply the next because of the gap. Overlapping ranges make that rare.
    expect(net.nodes.filter((node) => node.entries("node-0").length === 20).length).toBeGreaterThan(44);
  });
});

describe("NodeMaps", () => {
  it("ignores deltas of members that are unknown, long dead or forgotten", () => {
    const config = { ...stateDefaults, deadListedMs: 1000, deadKeptMs: 2000 };
    const maps = new NodeMaps("n", 1, config, () => {});
    const delta = (version: number) => ({
      owner: "o",
      generation: 1,
      from: 0,
      to: version,
      lastGcVersion: 0,
      writes: [{ key: "k", version, value: Uint8Array.of(version) }],
    });
    expect(maps.apply(delta(1), 0)).toBe("unknown-owner");
    maps.admit("o");
    expect(maps.apply(delta(1), 0)).toBe("applied");
    const root = maps.tree.root;
    maps.markDead("o", 0);
    expect(maps.apply(delta(2), 500)).toBe("applied");
    const listed = maps.tree.root;
    maps.collect(1000);
    expect(maps.apply(delta(3), 1000)).toBe("unknown-owner");
    expect(maps.isListed("o")).toBe(false);
    expect(maps.find("o")?.get("k")).toEqual(Uint8Array.of(2));
    maps.admit("o");
    expect(maps.isListed("o")).toBe(true);
    expect(maps.tree.root).not.toBe(root);
    expect(maps.tree.root).toBe(listed);
    maps.markDead("o", 1000);
    maps.collect(3000);
    expect([maps.find("o"), maps.tree.names(0)]).toEqual([undefined, ["n"]]);
    expect(maps.apply(delta(4), 3000)).toBe("unknown-owner");
  });
});
