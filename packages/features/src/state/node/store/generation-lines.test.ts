/** Tests the lines of counter generations: they are read as they were written, and damaged ones are refused. */

import fc from "fast-check";
import { expect, test } from "vitest";
import { CounterTable } from "../../../counters/protocol/table/counter-table.ts";
import { generationLine, mergeGenerations, parseGenerationLine } from "./generation-lines.ts";

const count = fc.nat(1000);
const lives = fc
  .record({
    id: fc.stringMatching(/^[0-9a-f]{16}$/),
    writer: fc.string({ maxLength: 20 }),
    from: count,
    more: count,
    rows: fc.array(
      fc.record({
        counter: fc.string({ minLength: 1, maxLength: 30 }),
        plus: fc.maxSafeNat(),
        minus: count,
        version: count,
      }),
    ),
  })
  .map(({ id, writer, from, more, rows }) => {
    const to = from + more;
    return { id, writer, from, to, tallies: rows.map((row) => ({ ...row, version: Math.min(row.version, to) })) };
  });

test("generations are read as they were written, each on one line", () => {
  fc.assert(
    fc.property(lives, (life) => {
      const line = generationLine(life);
      expect(line.indexOf("\n")).toBe(line.length - 1);
      expect(parseGenerationLine(line.slice(0, -1))).toEqual(life);
    }),
  );
});

test("a line that was cut or changed anywhere is not read", () => {
  const line = generationLine({
    id: "0123456789abcdef",
    writer: "ä",
    from: 0,
    to: 1,
    tallies: [{ counter: "n", plus: 1, minus: 0, version: 1 }],
  });
  for (let i = 0; i < line.length - 1; i++) {
    expect(parseGenerationLine(line.slice(0, i))).toBeUndefined();
    expect(parseGenerationLine(`${line.slice(0, i)}\0${line.slice(i + 1, -1)}`)).toBeUndefined();
  }
});

test("a line with a correct checksum but wrong fields is not read", () => {
  const good = { id: "0123456789abcdef", writer: "a", from: 0, to: 2 };
  const row = { counter: "n", plus: 1, minus: 0, version: 1 };
  const bad: unknown[] = [
    { ...good, id: "xyz" },
    { ...good, from: 3 },
    { ...good, to: -1 },
    { ...good, writer: "x".repeat(256) },
    { ...good, writer: 5 },
  ];
  for (const life of bad)
    expect(parseGenerationLine(generationLine({ ...(life as typeof good), tallies: [row] }).trimEnd())).toBeUndefined();
  for (const change of [{ counter: "" }, { plus: -1 }, { minus: 0.5 }, { version: 3 }, { counter: "x".repeat(129) }]) {
    expect(
      parseGenerationLine(generationLine({ ...good, tallies: [{ ...row, ...change }] }).trimEnd()),
    ).toBeUndefined();
  }
});

test("a line after one with only void counts is no gap, but a line after a missing one is", () => {
  const table = new CounterTable({ writer: "a", counterGeneration: 1 });
  table.isVoid = (name) => name === "ended";
  const lineOf = (counter: string, to: number) => {
    const tallies = [{ counter, plus: 7, minus: 0, version: to }];
    return { id: "0123456789abcdef", writer: "a", from: to - 1, to, tallies };
  };
  expect(mergeGenerations(table, [lineOf("ended", 1), lineOf("orders", 2), lineOf("late", 4)])).toBe(1);
  expect([table.value("orders"), table.value("late")]).toEqual([7n, 0n]);
});
