import { expect, test } from "vitest";
import { CounterConflicts } from "./counter-conflicts.ts";
import { CounterTable } from "./counter-table.ts";

function setUp(tallies: number) {
  const writer = new CounterTable({ writer: "w", counterGeneration: 1 });
  for (let i = 0; i < tallies; i++) writer.add(`c${i}`, 1);
  const table = new CounterTable({ writer: "me", counterGeneration: 1 });
  const whole = writer.deltaOf(writer.ownId, 0)!;
  table.merge({ ...whole, tallies: whole.tallies.slice(1) });
  const conflicts = new CounterConflicts(table);
  /** The rounds, from now on, in which a copy is due. */
  const dueRounds = (count: number, differenceIn = (_round: number) => 1) =>
    [...Array(count).keys()].filter((round) => {
      conflicts.onRound();
      return conflicts.isCopyDue(whole.id, table.contentOf(whole.id) + differenceIn(round));
    });
  return { dueRounds, repair: () => table.merge(whole) };
}

test("a copy waits longer for a longer generation, up to half a minute", () => {
  expect([10, 101, 5000].map((tallies) => setUp(tallies).dueRounds(65).slice(0, 2))).toEqual([
    [0, 1],
    [5, 10],
    [30, 60],
  ]);
});

test("a difference that changes with each drop causes no copy", () => {
  expect(setUp(5000).dueRounds(100, (round) => 1 + Math.floor(round / 20))).toEqual([]);
});

test("after a copy has restored a tally, the next copies follow at once", () => {
  const { dueRounds, repair } = setUp(5000);
  repair();
  expect(dueRounds(20)).toEqual([...Array(10).keys()]);
});
