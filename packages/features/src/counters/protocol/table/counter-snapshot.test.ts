import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { CounterTable } from "./counter-table.ts";

const names = ["x", "y", "zähler"];
const adds = fc.array(
  fc.record({ at: fc.nat(3), counter: fc.constantFrom(...names), amount: fc.maxSafeInteger().map((n) => n % 2 ** 45) }),
  { maxLength: 60 },
);

describe("a snapshot", () => {
  it("restores the table exactly, compacted generations included, and is idempotent", () => {
    fc.assert(
      fc.property(adds, fc.option(fc.nat(3)), (list, compacted) => {
        const tables = Array.from({ length: 4 }, (_, i) => new CounterTable({ writer: `w${i}`, counterGeneration: 1 }));
        for (const { at, counter, amount } of list) tables[at]!.add(counter, amount);
        for (const table of tables.slice(1)) for (const delta of table.deltas()) tables[0]!.merge(delta);
        if (compacted !== null) tables[0]!.compact(`w${compacted}`);
        const bytes = tables[0]!.save();
        const back = new CounterTable({ writer: "w0", counterGeneration: 2 });
        for (let i = 0; i < 2; i++) expect(back.restore(bytes)).toEqual({ refused: 0 });
        expect(back.checksums()).toEqual(tables[0]!.checksums());
        for (const name of names) expect(back.value(name)).toBe(tables[0]!.value(name));
        expect(back.compactedGenerations).toBe([...tables[0]!.deltas()].filter(({ writer }) => writer === "").length);
        // Saved again by the new process, the snapshot is the same.
        expect(back.save()).toEqual(bytes);
      }),
    );
  });

  it("preserves acknowledged additions that no peer has received when the writer crashes", () => {
    const other = new CounterTable({ writer: "b", counterGeneration: 1 });
    other.add("x", 1_000);
    let writer = new CounterTable({ writer: "a", counterGeneration: 1 });
    let acknowledged = 1_000n;
    for (let counterGeneration = 2; counterGeneration < 12; counterGeneration++) {
      for (const delta of other.deltas()) writer.merge(delta);
      writer.add("x", counterGeneration);
      const stored = writer.save("own");
      acknowledged += BigInt(counterGeneration);
      writer.add("x", 1_000_000);
      // The process crashes. Its later additions were neither saved nor sent.
      writer = new CounterTable({ writer: "a", counterGeneration });
      writer.restore(stored);
    }
    for (const delta of writer.deltas()) other.merge(delta);
    expect(other.value("x")).toBe(acknowledged);
    // Only the process's own generations: the other members have theirs.
    expect(writer.value("x")).toBe(acknowledged - 1_000n);
  });

  it("restores generations that were split into several pieces", () => {
    const table = new CounterTable({ writer: "a", counterGeneration: 1 });
    for (let i = 0; i < 20_000; i++) table.add(`counter ${i}`, i + 1);
    const back = new CounterTable({ writer: "a", counterGeneration: 2 });
    expect(back.restore(table.save())).toEqual({ refused: 0 });
    expect(back.checksums()).toEqual(table.checksums());
    const small = new CounterTable({ writer: "a", counterGeneration: 2, maxNames: 10 });
    expect(small.restore(table.save()).refused).toBeGreaterThan(0);
    expect(small.names()).toEqual([]);
  });

  it("is refused as a whole if it is truncated, extended, changed in any byte or of another format", () => {
    const table = new CounterTable({ writer: "a", counterGeneration: 1 });
    table.add("x", 5);
    const bytes = table.save();
    const back = new CounterTable({ writer: "a", counterGeneration: 2 });
    const refused = expect.objectContaining({ code: "counter-snapshot" });
    for (let i = 0; i < bytes.length; i++) {
      const changed = bytes.slice();
      changed[i]! ^= 1 << (i % 8);
      expect(() => back.restore(changed)).toThrow(refused);
      expect(() => back.restore(bytes.slice(0, i))).toThrow(refused);
    }
    expect(() => back.restore(Uint8Array.of(...bytes, 0))).toThrow(refused);
    fc.assert(
      fc.property(fc.uint8Array(), (noise) => {
        expect(() => back.restore(noise)).toThrow(refused);
      }),
    );
    expect(back.names()).toEqual([]);
  });

  it("of the generation in use is merged, and the process continues under a new generation", () => {
    const table = new CounterTable({ writer: "a", counterGeneration: 1 });
    table.add("x", 5);
    const again = new CounterTable({ writer: "a", counterGeneration: 1 });
    again.restore(table.save());
    again.add("x", 2);
    for (const delta of again.deltas()) table.merge(delta);
    expect([again.value("x"), table.value("x")]).toEqual([7n, 7n]);
  });
});
