/** Marks in the table: a deletion removes exactly the counts that it has seen, in whatever order tallies arrive. */
import fc from "fast-check";
import { expect, test } from "vitest";
import type { GenerationDelta } from "./counter-generation.ts";
import { CounterTable } from "./counter-table.ts";

const tableOf = (writer: string) => new CounterTable({ writer, counterGeneration: 1 });
const own = (table: CounterTable): GenerationDelta => table.deltaOf(table.ownId, 0)!;

function reset(table: CounterTable): void {
  const instance = table.instanceOf("n");
  if (instance) table.mark("n", table.marksFor(instance));
}

test("the value is the sum of the additions that no deletion has seen", () => {
  const member = fc.nat(2);
  const step = fc.oneof(
    fc.record({ adds: member }),
    fc.record({ deletes: member }),
    fc.record({ from: member, to: member, of: member }),
  );
  const property = fc.property(fc.array(step, { maxLength: 50 }), fc.constantFrom(1n, -1n), (steps, sign) => {
    const tables = ["a", "b", "c"].map(tableOf);
    let [added, removed] = [0n, 0n];
    for (const one of steps) {
      if ("adds" in one) {
        // Each addition is another bit, so a value shows which additions it includes.
        tables[one.adds]!.add("n", Number(sign * (added + 1n)));
        added = 2n * added + 1n;
      } else if ("deletes" in one) {
        removed |= sign * tables[one.deletes]!.value("n");
        reset(tables[one.deletes]!);
        expect(tables[one.deletes]!.value("n")).toBe(0n);
      } else {
        const delta = tables[one.from]!.deltaOf(tables[one.of]!.ownId, 0);
        if (delta) tables[one.to]!.merge(delta);
      }
    }
    for (const to of tables) for (const delta of tables.flatMap((from) => [...from.deltas()])) to.merge(delta);
    expect(tables.map((table) => table.value("n"))).toEqual(Array(3).fill(sign * (added & ~removed)));
    expect(tables[0]!.remainders.counters.has("n")).toBe(added !== removed);
  });
  fc.assert(property, { numRuns: 300 });
});

test("replacing a generation withdraws its marks, and the highest other mark counts", () => {
  const [writer, honest, liar, reader] = [tableOf("w"), tableOf("h"), tableOf("l"), tableOf("r")];
  liar.add("other", 1);
  const proven = own(liar);
  writer.add("n", 3);
  honest.merge(own(writer));
  reset(honest);
  writer.add("n", 4);
  liar.merge(own(writer));
  reset(liar);
  for (const table of [writer, honest, liar]) reader.merge(own(table));
  expect(reader.value("n")).toBe(0n);
  reader.replace(proven);
  expect([reader.value("n"), reader.contribution("w", "n"), reader.value("other")]).toEqual([4n, 4n, 1n]);
});

test("a drop removes an instance together with its marks", () => {
  const table = tableOf("w");
  for (const name of ["n", "kept"]) table.add(name, 1);
  reset(table);
  table.drop(({ counter }) => counter === "n");
  expect([table.names(), table.tallyCount, table.remainders.instances.size]).toEqual([["kept"], 1, 1]);
});
