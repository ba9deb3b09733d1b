import { describe, expect, it } from "vitest";
import { decodeCounterMessage, encodeCounterMessage } from "./table/counter-codec.ts";
import type { GenerationDelta } from "./table/counter-generation.ts";
import { CounterTable } from "./table/counter-table.ts";
import { CounterNet } from "./testing/counter-net.ts";

/** A forged delta of a generation: it claims an addition to "x", at the given version. */
function lie(id: string, to: number, plus = 1): GenerationDelta {
  return { id, writer: "n0", from: 0, to, tallies: [{ counter: "x", plus, minus: 0, version: to }] };
}

describe("a forged delta of a writer's own generation", () => {
  it("does not block the writer: it continues under a new generation, and all members agree", () => {
    const net = new CounterNet({ size: 5 });
    net.table(0).add("x", 5);
    net.table(0).add("y", 7);
    net.run(5);
    const before = net.table(0).ownId;
    // Sent to one other member with the highest possible version, so that no version of the writer could be newer.
    net.sync(3).handlePacket("n4", encodeCounterMessage({ type: "delta", generations: [lie(before, 2 ** 48)] }));
    net.table(0).add("y", 100);
    net.run(10);
    expect(net.table(0).ownId).not.toBe(before);
    expect(net.table(0).ownIds).toEqual([before, net.table(0).ownId]);
    net.table(0).add("x", 10);
    net.run(5);
    expect(net.values("x")).toEqual(new Set([15n]));
    expect(net.values("y")).toEqual(new Set([107n]));
    expect(net.stats(0).own).toBeGreaterThan(0);
  });

  it("with the current version is detected by its contents", () => {
    const net = new CounterNet({ size: 5 });
    net.run(1);
    net.table(0).add("x", 5);
    net.table(0).add("y", 7);
    // One member receives the forged delta before the real one, and would consider the real one known.
    net.table(3).merge(lie(net.table(0).ownId, 2));
    net.run(15);
    expect(net.values("x")).toEqual(new Set([5n]));
    expect(net.values("y")).toEqual(new Set([7n]));
    expect(new Set(Array.from({ length: 5 }, (_, i) => net.table(i).checksums().join()))).toHaveProperty("size", 1);
  });

  it("can also come from a second process with the same generation: both switch, and later additions count", () => {
    const [one, two] = [1, 2].map(() => new CounterTable({ writer: "a", counterGeneration: 9 })) as [
      CounterTable,
      CounterTable,
    ];
    one.add("x", 5);
    two.add("y", 3);
    for (let i = 0; i < 3; i++) {
      for (const delta of one.deltas()) two.merge(delta);
      for (const delta of two.deltas()) one.merge(delta);
      one.add("x", 1);
      two.add("x", 1);
    }
    for (const delta of one.deltas()) two.merge(delta);
    for (const delta of two.deltas()) one.merge(delta);
    expect(one.ownId).not.toBe(two.ownId);
    expect([one.value("x"), one.value("y")]).toEqual([two.value("x"), two.value("y")]);
    expect(one.value("y")).toBe(3n);
    // 5, and six additions of 1. Those made before the two processes switched may have been taken for the same ones.
    expect(one.value("x")).toBeGreaterThanOrEqual(9n);
  });
});

describe("forged messages", () => {
  it("with impossible versions are malformed", () => {
    const bytes = encodeCounterMessage({ type: "delta", generations: [lie("0".repeat(16), 2 ** 48 + 1)] });
    expect(decodeCounterMessage(bytes)).toBeUndefined();
  });

  it("that grow a compacted generation cost time in proportion to their size only", () => {
    const table = new CounterTable({ writer: "a", counterGeneration: 1 });
    const id = "ab".repeat(8);
    const began = process.cpuUsage().user;
    for (let at = 0; at < 40_000; at += 20) {
      const tallies = Array.from({ length: 20 }, (_, i) => ({
        // Not in the order of the numbers.
        counter: `c${((at + i) * 7_919) % 40_000}`,
        plus: 1,
        minus: 0,
        version: at + i + 1,
      }));
      expect(table.merge({ id, writer: "", from: at, to: at + 20, tallies })).toBe("news");
    }
    expect(table.compactedGenerations).toBe(1);
    expect(table.deltaOf(id, 39_990)!.tallies.map(({ version }) => version)).toEqual(
      Array.from({ length: 10 }, (_, i) => 39_991 + i),
    );
    // Takes some tenths of a second. Unpacking and packing for each of the 40,000 would take minutes.
    expect((process.cpuUsage().user - began) / 1e6).toBeLessThan(15);
  });
});
