/** The instances of counters on one member: which one takes an addition, and when it is hidden, forgotten and dropped. */
import { Rng } from "@hearsay/core";
import { FixedWriter } from "@hearsay/wire";
import { describe, expect, test } from "vitest";
import { ReplicatedState } from "../../../state/protocol/replicated-state.ts";
import { instanceIdOf, parseInstance } from "../table/counter-names.ts";
import type { CounterLimits } from "../table/counter-table.ts";
import { EndingCounters } from "./ending-counters.ts";

const [minute, day] = [60_000, 86_400_000];
const fullMinute = 1_800_000_000_000;

function setUp(limits: Partial<CounterLimits> = {}) {
  const state = new ReplicatedState({ name: "a", generation: 1, rng: new Rng(1) });
  state.start(0, fullMinute);
  const pool = { isInformed: true, seesAllZones: true };
  const counters = new EndingCounters({ writer: "a", counterGeneration: 1, ...limits }, state, pool);
  const { table, instances } = counters;
  const add = (amount = 1, ttlMs?: number, name = "hits") => counters.add(name, amount, ttlMs);
  return {
    state,
    pool,
    counters,
    table,
    add,
    value: (name = "hits") => Number(instances.value(name)),
    /** The times of creation of the counter's instances: ms since the start, or "plain". */
    births: () =>
      table
        .names()
        .map(parseInstance)
        .flatMap(({ counter, born }) => (counter !== "hits" ? [] : born === 0 ? "plain" : born - fullMinute)),
    sweepAt(ms: number) {
      counters.onInput(ms);
      counters.sweep();
    },
    deleteOrders(count: number) {
      for (let i = 0; i < count; i++) {
        add(1, undefined, `order/${i}`);
        counters.delete(`order/${i}`);
      }
    },
  };
}

describe("a deletion", () => {
  test("ends one counter, which begins again at zero in the same millisecond", () => {
    const { counters, add, value } = setUp();
    expect(counters.delete("hits")).toBe(false);
    add(5);
    add(3, undefined, "misses");
    expect([counters.delete("hits"), counters.delete("hits")]).toEqual([true, false]);
    expect([value(), counters.instances.names()]).toEqual([0, ["misses"]]);
    add(2);
    expect([value(), counters.instances.contribution("a", "hits"), value("misses")]).toEqual([2, 2n, 3]);
  });

  test("leaves a young lasting instance open for five minutes", () => {
    const { counters, add, births } = setUp();
    for (const ms of [0, 1000, 2000, 5 * minute, 10 * minute, 10 * minute + day, 10 * minute + day + 1]) {
      counters.onInput(ms);
      add();
      if (ms !== 10 * minute) counters.delete("hits");
    }
    expect(births()).toEqual(["plain", 1000, 10 * minute, 10 * minute + day + 1]);
  });

  test("lets the next addition choose another time to live", () => {
    const { counters, add, value } = setUp();
    for (const ttlMs of [undefined, undefined, 5000, 1000]) {
      counters.delete("hits");
      add(1, ttlMs);
    }
    add();
    expect(value()).toBe(2);
    counters.onInput(1000);
    expect(value()).toBe(0);
  });
});

test("a counter with a time to live ends at its time, and is dropped at the first full minute after six more", () => {
  const { counters, table, add, value, sweepAt } = setUp();
  add(1, 500);
  // Later additions neither prolong it nor need a time to live.
  sweepAt(499);
  add(1, 9999);
  add();
  expect([value(), table.size]).toEqual([3, 1]);
  sweepAt(500);
  expect([value(), counters.instances.names()]).toEqual([0, []]);
  add(7);
  sweepAt(7 * minute - 1);
  expect([table.size, value()]).toEqual([2, 7]);
  sweepAt(7 * minute);
  expect([table.size, value(), table.erasures]).toEqual([1, 7, 0]);
});

test("the marks of a counter with a time to live expire with it", () => {
  const { counters, table, add, sweepAt } = setUp();
  add(1, 500);
  counters.delete("hits");
  sweepAt(7 * minute);
  expect(table.names()).toEqual([]);
});

test("a name without room for times can be deleted and used again, but takes no time to live", () => {
  const { counters, pool, add, value } = setUp();
  const name = "x".repeat(128);
  pool.isInformed = false;
  add(5, undefined, name);
  counters.delete(name);
  add(2, undefined, name);
  expect(value(name)).toBe(2);
  add(1, 1000, "y".repeat(111));
  expect(() => add(1, 1000, "y".repeat(112))).toThrow(
    "the counter name must be at most 111 bytes long, received 112 bytes",
  );
});

test("a counter that is named like a mark deletes nothing", () => {
  const { table, add, value } = setUp();
  add(5);
  const name = `\0${instanceIdOf("hits")}${table.ownId}`;
  add(3, undefined, name);
  expect([value(), value(name)]).toEqual([5, 3]);
});

test("a counter takes one place, until it is deleted or has expired", () => {
  const { counters, pool, add } = setUp({ maxCounters: 2 });
  const isFull = expect.objectContaining({ code: "counters-full" });
  add();
  pool.isInformed = false;
  add();
  add(1, 1000, "brief");
  expect(() => add(1, undefined, "third")).toThrow(isFull);
  counters.onInput(1000);
  add(1, undefined, "third");
  expect(() => add(1, undefined, "brief")).toThrow(isFull);
  counters.delete("hits");
  expect(counters.counterUsage).toBe(0.5);
  add(1, undefined, "brief");
  expect(counters.counterUsage).toBe(1);
});

test("an uninformed member adds to an instance of its own, which keeps the counter's end", () => {
  const { counters, pool, add, value, births } = setUp();
  add(1, minute);
  pool.isInformed = false;
  for (const ms of [1000, 2000]) {
    counters.onInput(ms);
    add();
  }
  expect([births(), value()]).toEqual([[0, 1000], 3]);
  counters.onInput(minute);
  expect(value()).toBe(0);
});

test("a member that is cut off again avoids the instance of its first partition", () => {
  const { pool, add, births, sweepAt } = setUp();
  for (const ms of [0, day]) {
    pool.isInformed = true;
    sweepAt(ms);
    pool.isInformed = false;
    add();
  }
  expect(births()).toEqual([0, day]);
});

describe("beyond 16,384 deleted counts", () => {
  function crowded() {
    const member = setUp();
    member.add(5);
    member.counters.delete("hits");
    member.sweepAt(1);
    member.deleteOrders(16_384);
    return member;
  }

  test("the oldest instance is forgotten after eleven minutes, and is then refused", () => {
    const { state, table, add, value, births, sweepAt } = crowded();
    const whole = table.deltaOf(table.ownId, 0, 1)!;
    sweepAt(10 * minute);
    expect(births()).toEqual(["plain"]);
    sweepAt(11 * minute);
    expect([births(), table.size, state.deletionRecord.lines.length, table.erasures]).toEqual([[], 3 * 16_384, 1, 1]);
    table.merge({ ...whole, id: "ab".repeat(8) });
    add(2);
    expect([value(), births()]).toEqual([2, [11 * minute]]);
  });

  test.each([{ isInformed: false }, { seesAllZones: false }])("a member with %o forgets nothing", (view) => {
    const { pool, births, sweepAt } = crowded();
    Object.assign(pool, view);
    sweepAt(10 * minute);
    sweepAt(11 * minute);
    expect(births()).toEqual(["plain"]);
  });

  test("a member forgets nothing at the first sweep after a pause", () => {
    const { births, sweepAt } = crowded();
    sweepAt(20 * minute);
    expect(births()).toEqual(["plain"]);
  });
});

test("an instance that another member has forgotten is dropped at once", () => {
  const { state, add, value, sweepAt } = setUp();
  add(5);
  sweepAt(1000);
  state.recordDeletions([{ id: instanceIdOf("hits"), ms: fullMinute, count: 0 }], 1000);
  sweepAt(1001);
  expect(value()).toBe(0);
});

describe("in the stored data of 0.13.0", () => {
  const encodeDeletion = (ms: number) => new FixedWriter().f64(ms).finish();

  test("a record voids the instances born until its time", () => {
    const { state, add, value, births, sweepAt } = setUp();
    add(5);
    state.setShared("\0counter/hits", encodeDeletion(fullMinute), 0);
    expect(value()).toBe(0);
    add(2);
    sweepAt(minute);
    expect([value(), births()]).toEqual([2, [1]]);
  });

  test("a watermark drops expired instances early, but none that is live by this member's clock", () => {
    const { state, table, add, sweepAt } = setUp();
    add(1, 1000, "brief");
    add(1, 2 * minute);
    state.setShared("\0counter/", encodeDeletion(fullMinute + 3 * minute), 0);
    sweepAt(minute);
    expect(table.names().map((name) => parseInstance(name).counter)).toEqual(["hits"]);
  });
});
