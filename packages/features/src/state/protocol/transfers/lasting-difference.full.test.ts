/** Bulk writes: a large difference reaches all members within seconds, even if the maps already hold many keys. */
import { describe, expect, it } from "vitest";
import { bytes, Net } from "../testing/net.ts";
import { LastingDifference } from "./lasting-difference.ts";

const write = (net: Net, from: number, count: number, value = "v") => {
  for (let i = from; i < from + count; i++) net.nodes[0]!.setShared(`key/${i}`, bytes(value), net.now);
};

describe("bulk writes into a map that holds keys already", () => {
  it.each([
    { there: 0, written: 2000 },
    { there: 1000, written: 2000 },
    { there: 2000, written: 500 },
  ])("$written into $there are everywhere within 10 s", ({ there, written }) => {
    const net = new Net({ nodes: 4, seed: 11, tickMs: 50 });
    write(net, 0, there);
    net.until(() => net.nodes.every((node) => node.sharedEntries().length === there), 60_000);
    net.run(20_000);
    write(net, there, written);
    const ms = net.until(() => net.isEqual(), 60_000);
    expect(ms).toBeLessThan(10_000);
    expect(net.nodes[3]!.sharedEntries()).toHaveLength(there + written);
  });

  // With these seeds, a repair overtakes writes that are on their trees.
  it.each([8, 12, 16, 24])("opens few streams for a steady flow of writes into a large map, with seed %i", (seed) => {
    const net = new Net({ nodes: 4, seed, tickMs: 50 });
    write(net, 0, 2000);
    net.until(() => net.isEqual(), 60_000);
    net.run(20_000);
    const before = net.streams;
    for (let i = 0; i < 200; i++) {
      write(net, (i * 10) % 2000, 10, `at ${i}`);
      net.run(100);
    }
    expect(net.streams - before).toBeLessThan(20);
  });
});

describe("LastingDifference", () => {
  it("waits for three rounds, and longer after an unproductive stream", () => {
    const difference = new LastingDifference(1000);
    const lastsAt = (from: number) => {
      for (let now = from; ; now += 500) if (difference.see(now, false)) return now - from;
    };
    expect(lastsAt(0)).toBe(3000);
    difference.onStream(false);
    expect(lastsAt(10_000)).toBe(6000);
    expect(difference.see(20_000, true)).toBe(false);
    difference.onStream(true);
    expect(lastsAt(30_000)).toBe(3000);
    expect(difference.see(40_000, true)).toBe(true);
  });

  it("waits anew after a stream, also if the difference goes on", () => {
    const difference = new LastingDifference(1000);
    const differs = (...times: number[]) => times.map((now) => difference.see(now, false));
    expect(differs(0, 1000, 2000, 3000)).toEqual([false, false, false, true]);
    difference.onStream(true);
    expect(differs(3500, 4500, 5500, 6500)).toEqual([false, false, false, true]);
  });

  it("treats a difference after a pause as new", () => {
    const difference = new LastingDifference(1000);
    for (const now of [0, 1000, 2000, 5000, 6000, 7000]) expect(difference.see(now, false)).toBe(false);
    expect(difference.see(8000, false)).toBe(true);
  });
});
