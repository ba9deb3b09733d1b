import { describe, expect, it } from "vitest";
import { stateDefaults } from "../config/config.ts";
import { NodeMaps } from "../maps/node-maps.ts";
import { maxWaiting } from "../model/updates.ts";
import { bytes, Net } from "../testing/net.ts";
import { Rumours } from "./rumours.ts";

function setUp() {
  const rumours = new Rumours();
  const next = (limit: number) => {
    const { updates } = rumours;
    rumours.onSent(limit);
    return updates;
  };
  return { rumours, next };
}

describe("Rumours", () => {
  it("sends each write a fixed number of times, together with earlier ones that are still being sent", () => {
    const { rumours, next } = setUp();
    rumours.add({ owner: "n", generation: 1, from: 0 });
    expect(next(2)).toMatchObject([{ from: 0 }]);
    rumours.add({ owner: "n", generation: 1, from: 1 });
    expect([next(2), next(2), next(2)]).toMatchObject([[{ from: 0 }], [{ from: 1 }], []]);
  });

  it("sends a key again as often if it was written again", () => {
    const { rumours, next } = setUp();
    rumours.add({ key: "a" });
    next(2);
    rumours.add({ key: "a" });
    expect([next(2), next(2), next(2)]).toEqual([[{ key: "a" }], [{ key: "a" }], []]);
  });

  it("drops the writes of an owner's earlier generation", () => {
    const { rumours, next } = setUp();
    rumours.add({ owner: "n", generation: 1, from: 7 });
    rumours.add({ owner: "n", generation: 2, from: 0 });
    expect(next(2)).toEqual([{ owner: "n", generation: 2, from: 0 }]);
  });

  it("keeps only the latest items", () => {
    const { rumours } = setUp();
    for (let i = 0; i <= maxWaiting; i++) rumours.add({ key: `k${i}` });
    expect([rumours.size, rumours.updates[0]]).toEqual([maxWaiting, { key: "k1" }]);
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
