/** Members that hear of deletions at different moments send only deltas that their peers can decode, and lose no live count. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { decodeCounterMessage, encodeCounterMessage } from "./counter-codec.ts";
import { CounterTable } from "./counter-table.ts";

const names = ["a", "b", "c", "d", "e"];
const member = fc.nat(3);
const name = fc.constantFrom(...names);
const step = fc.oneof(
  fc.record({ add: name }),
  fc.record({ hears: member, of: fc.constantFrom("c", "d", "e") }),
  fc.record({ drops: member }),
  fc.record({ from: member, to: member, isConflict: fc.boolean(), most: fc.integer({ min: 1, max: 5 }) }),
);

function copy(from: CounterTable, to: CounterTable, id: string, version: number, most?: number): void {
  const delta = from.deltaOf(id, version, most);
  if (delta === undefined) return;
  const message = { type: "delta", generations: [delta] } as const;
  expect(decodeCounterMessage(encodeCounterMessage(message))).toEqual(message);
  to.merge(delta);
}

test("in any order of additions, deletions, drops and exchanges", () => {
  const property = fc.property(fc.array(step, { minLength: 30, maxLength: 80 }), (steps) => {
    const deleted = [0, 1, 2, 3].map(() => new Set<string>());
    const tables = deleted.map(
      (known, i) =>
        new CounterTable({ writer: `w${i}`, counterGeneration: 1, isVoid: ({ counter }) => known.has(counter) }),
    );
    const writer = tables[0]!;
    const { ownId } = writer;
    writer.add("a", 1);
    for (const one of steps) {
      if ("add" in one) writer.add(writer.isVoid(one.add) ? "b" : one.add, 1);
      else if ("hears" in one) deleted[one.hears]!.add(one.of);
      else if ("drops" in one) tables[one.drops]!.drop(({ counter }) => deleted[one.drops]!.has(counter));
      else {
        const to = tables[one.to]!;
        copy(tables[one.from]!, to, ownId, one.isConflict ? 0 : to.versionOf(ownId), one.most);
      }
    }
    // A raised version that returns to the writer is no sign of a second writer.
    expect(writer.ownId).toBe(ownId);
    for (const table of tables.slice(1)) {
      copy(writer, table, ownId, table.versionOf(ownId));
      expect([table.value("a"), table.value("b")]).toEqual([writer.value("a"), writer.value("b")]);
      expect(table.tallyCount).toBe(table.deltaOf(ownId, 0)!.tallies.length);
    }
  });
  fc.assert(property, { numRuns: 300 });
});

test("a saved generation with equal versions is restored whole, and can be sent", () => {
  const table = new CounterTable({ writer: "me", counterGeneration: 1 });
  const id = "00000000000000aa";
  const versions = { a: 3, b: 4, c: 5, d: 5, e: 5 };
  const tallies = Object.entries(versions).map(([counter, version]) => ({ counter, plus: 2, minus: 0, version }));
  table.merge({ id, writer: "w", from: 0, to: 5, tallies });
  const peer = new CounterTable({ writer: "peer", counterGeneration: 1 });
  copy(table, peer, id, 0);
  expect(names.map((counter) => peer.value(counter))).toEqual([2n, 2n, 2n, 2n, 2n]);
  expect(peer.deltaOf(id, 2)!.tallies.map(({ counter }) => counter)).toEqual(["a", "b", "e"]);
});
