import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { ReplicatedState } from "../../../state/protocol/replicated-state.ts";
import { CounterTable } from "../table/counter-table.ts";
import { deletionKey } from "./counter-deletions.ts";
import { EndingCounters } from "./ending-counters.ts";

const [minute, day] = [60_000, 86_400_000];

function setUp(ownKeys: number) {
  const state = new ReplicatedState({ name: "a", generation: 1, rng: new Rng(1), config: { maxSharedKeys: 1000 } });
  state.start(0, 1_800_000_000_000);
  for (let i = 0; i < ownKeys; i++) state.setShared(`key/${i}`, Uint8Array.of(1), 0);
  const table = new CounterTable({ writer: "a", counterGeneration: 1 });
  const counters = new EndingCounters(table, state);
  /** Deletes a new counter, and returns the life of its record. */
  const remove = (name: string, ttlMs?: number) => {
    counters.add(name, 1, ttlMs);
    counters.delete(name);
    return state.getShared(deletionKey(name))!.ttlMs;
  };
  const removeMany = (count: number) => Array.from({ length: count }, (_, i) => remove(`order/${i}`));
  return { table, counters, remove, removeMany };
}

test.each([0, 600, 800])("beside %i keys, records last a week until they take half of the other places", (keys) => {
  const { counters, removeMany } = setUp(keys);
  const room = 1000 - keys;
  const lives = removeMany(0.7 * room);
  expect(lives.filter((ms) => ms === 7 * day)).toHaveLength(room / 2 + 1);
  expect(lives[0.52 * room]).toBeCloseTo((7 * day) / 4, -2);
  expect([lives.at(-1), counters.deletions.areCrowded]).toEqual([6 * minute, true]);
});

test("few records in a map that the program has nearly filled last a week", () => {
  const { counters, removeMany } = setUp(950);
  expect([new Set(removeMany(50)), counters.deletions.areCrowded]).toEqual([new Set([7 * day]), false]);
});

test("a further deletion does not shorten the counter's record", () => {
  const { remove, removeMany } = setUp(0);
  removeMany(700);
  expect([remove("order/0"), remove("order/699")]).toEqual([7 * day, 6 * minute]);
});

test("a saved copy of the table is renewed if a deleted counter outlasts its record", () => {
  const { table, remove, removeMany } = setUp(0);
  const isErasure = (name: string) => {
    const before = table.erasures;
    remove(name, day);
    table.drop();
    return table.erasures > before;
  };
  expect(isErasure("early")).toBe(false);
  removeMany(700);
  table.drop();
  expect(isErasure("late")).toBe(true);
});
