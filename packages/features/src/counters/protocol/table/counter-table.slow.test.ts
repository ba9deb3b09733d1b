import fc from "fast-check";
import { describe, expect, it } from "vitest";
import type { GenerationDelta } from "./counter-generation.ts";
import { CounterTable } from "./counter-table.ts";

describe("a counter", () => {
  it("is the sum of additions minus the sum of subtractions", () => {
    const table = new CounterTable({ writer: "a", counterGeneration: 1 });
    table.add("requests", 5);
    table.add("requests", -7);
    table.add("errors", 1);
    expect(table.value("requests")).toBe(-2n);
    expect(table.value("nobody")).toBe(0n);
    expect(table.names()).toEqual(["requests", "errors"]);
    expect(table.contribution("a", "requests")).toBe(-2n);
  });

  it("is exact beyond 2^53, and refuses an addition if the sum of one process would exceed it", () => {
    const all = new CounterTable({ writer: "z", counterGeneration: 1 });
    for (let i = 0; i < 5; i++) {
      const table = new CounterTable({ writer: `n${i}`, counterGeneration: 1 });
      table.add("bytes", Number.MAX_SAFE_INTEGER);
      expect(() => table.add("bytes", 1)).toThrow(expect.objectContaining({ code: "counter-overflow" }));
      for (const delta of table.deltas()) all.merge(delta);
    }
    all.add("bytes", 1);
    expect(all.value("bytes")).toBe(5n * BigInt(Number.MAX_SAFE_INTEGER) + 1n);
  });

  it.each([
    ["", 1, "counter-name"],
    ["x".repeat(129), 1, "counter-name"],
    ["x", 0.5, "counter-amount"],
    ["x", Number.POSITIVE_INFINITY, "counter-amount"],
    ["x", 2 ** 53, "counter-amount"],
  ])("refuses %o plus %d", (name, amount, code) => {
    const table = new CounterTable({ writer: "a", counterGeneration: 1 });
    expect(() => table.add(name, amount)).toThrow(expect.objectContaining({ code }));
    expect(table.names()).toEqual([]);
  });

  it("is refused beyond the maximum number, from the caller and from other members", () => {
    const table = new CounterTable({ writer: "a", counterGeneration: 1, maxNames: 1, maxGenerations: 3 });
    table.add("x", 1);
    expect(() => table.add("y", 1)).toThrow(expect.objectContaining({ code: "counters-full" }));
    expect(table.merge(deltaBy("b", [["y", 1]]))).toBe("full");
    expect(table.merge(deltaBy("b", [["x", 1]]))).toBe("news");
    expect(table.merge(deltaBy("c", [["x", 1]]))).toBe("news");
    expect(table.merge(deltaBy("d", [["x", 1]]))).toBe("full");
    expect(table.value("x")).toBe(3n);
  });
});

describe("merging", () => {
  it("refuses a delta that starts above the version held", () => {
    const source = new CounterTable({ writer: "b", counterGeneration: 1 });
    source.add("x", 1);
    source.add("y", 1);
    const id = [...source.deltas()][0]!.id;
    const table = new CounterTable({ writer: "a", counterGeneration: 1 });
    expect(table.merge(source.deltaOf(id, 1)!)).toBe("gap");
    expect(table.versionOf(id)).toBe(0);
  });

  it("never decreases a sum, whatever a later version contains", () => {
    const table = new CounterTable({ writer: "a", counterGeneration: 1 });
    const delta = deltaBy("b", [["x", 9]]);
    table.merge(delta);
    const lower = { counter: "x", plus: 2, minus: 0, version: 2 };
    expect(table.merge({ ...delta, from: 1, to: 2, tallies: [lower] })).toBe("news");
    expect(table.value("x")).toBe(9n);
  });

  it("is commutative, associative and idempotent, with and without compaction", () => {
    fc.assert(
      fc.property(histories, fc.array(fc.nat(), { maxLength: 60 }), fc.array(fc.nat(7)), (adds, order, compacted) => {
        const deltas = deltasOf(adds);
        const straight = new CounterTable({ writer: "me", counterGeneration: 0 });
        for (const delta of deltas) straight.merge(delta);
        // Shuffled, with repetitions and compaction in between; then once in order, so that nothing is missing.
        const other = new CounterTable({ writer: "other", counterGeneration: 0 });
        order.forEach((at, i) => {
          if (deltas.length > 0) other.merge(deltas[at % deltas.length]!);
          if (compacted[i] !== undefined) other.compact(`w${compacted[i]}`);
        });
        for (const delta of deltas) other.merge(delta);
        for (const name of counters) expect(other.value(name)).toBe(straight.value(name));
        expect(other.checksums()).toEqual(straight.checksums());
      }),
    );
  });

  it("is exact after crashes, restarts, compaction by several members, and returns of compacted writers", () => {
    fc.assert(
      fc.property(fc.array(command, { maxLength: 120 }), (commands) => {
        const pool = new Pool(4);
        for (const one of commands) pool.run(one);
        pool.meet();
        const expected = pool.expected();
        for (const table of pool.tables)
          for (const name of counters) expect(table.value(name)).toBe(expected.get(name) ?? 0n);
      }),
      { numRuns: 300 },
    );
  });
});

describe("compaction", () => {
  it("preserves the contribution and accepts later changes of a generation that had not ended", () => {
    const writer = new CounterTable({ writer: "w", counterGeneration: 1 });
    const [a, b] = ["a", "b"].map((name) => new CounterTable({ writer: name, counterGeneration: 1 })) as [
      CounterTable,
      CounterTable,
    ];
    writer.add("x", 5);
    send(writer, a);
    writer.add("x", 2);
    send(writer, b);
    // Both members compact the writer at the same time, with different versions of its generation.
    expect([a.compact("w"), b.compact("w")]).toEqual([1, 1]);
    expect(a.contribution("w", "x")).toBe(0n);
    writer.add("x", 100);
    send(a, b);
    send(b, a);
    expect([a.value("x"), b.value("x")]).toEqual([7n, 7n]);
    send(writer, a);
    send(a, b);
    expect([a.value("x"), b.value("x")]).toEqual([107n, 107n]);
    expect(b.compactedGenerations).toBe(1);
  });

  it("never affects the process's own generation", () => {
    const table = new CounterTable({ writer: "a", counterGeneration: 2 });
    table.merge(deltaBy("a", [["x", 3]]));
    table.add("x", 1);
    expect(table.compact("a")).toBe(1);
    table.add("x", 1);
    expect(table.value("x")).toBe(5n);
  });

  it("is visible to a new member", () => {
    const table = new CounterTable({ writer: "a", counterGeneration: 1 });
    table.merge(deltaBy("w", [["x", 3]]));
    table.compact("w");
    const newcomer = new CounterTable({ writer: "n", counterGeneration: 1 });
    send(table, newcomer);
    expect(newcomer.value("x")).toBe(3n);
    expect(newcomer.compactedGenerations).toBe(1);
  });
});

const counters = ["x", "y", "z"];
const histories = fc.array(
  fc.record({ writer: fc.nat(7), counter: fc.constantFrom(...counters), amount: fc.integer({ min: -50, max: 50 }) }),
  { maxLength: 40 },
);

const command = fc.oneof(
  {
    weight: 4,
    arbitrary: fc.record({
      type: fc.constant("add" as const),
      at: fc.nat(3),
      counter: fc.constantFrom(...counters),
      amount: fc.integer(),
    }),
  },
  { weight: 4, arbitrary: fc.record({ type: fc.constant("tell" as const), at: fc.nat(3), to: fc.nat(3) }) },
  { weight: 2, arbitrary: fc.record({ type: fc.constant("late" as const), to: fc.nat(3), which: fc.nat() }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant("restart" as const), at: fc.nat(3) }) },
  { weight: 2, arbitrary: fc.record({ type: fc.constant("fold" as const), at: fc.nat(3), whom: fc.nat(3) }) },
);
type Command = typeof command extends fc.Arbitrary<infer T> ? T : never;

/** Members that exchange deltas, and a simple record of all additions. */
class Pool {
  readonly tables: CounterTable[];
  readonly #adds: { counterGeneration: string; version: number; counter: string; amount: number }[] = [];
  readonly #sent: GenerationDelta[] = [];
  readonly #generationIds: string[] = [];
  #generations = 0;

  constructor(size: number) {
    this.tables = Array.from({ length: size }, (_, i) => this.#start(i));
  }

  run(one: Command): void {
    switch (one.type) {
      case "add": {
        const table = this.tables[one.at]!;
        table.add(one.counter, one.amount);
        const counterGeneration = this.#generationIds[one.at]!;
        if (one.amount !== 0)
          this.#adds.push({
            counterGeneration,
            version: table.versionOf(counterGeneration),
            counter: one.counter,
            amount: one.amount,
          });
        return;
      }
      case "tell":
        for (const delta of this.tables[one.at]!.deltas()) {
          this.#sent.push(delta);
          this.tables[one.to]!.merge(delta);
        }
        return;
      case "late":
        if (this.#sent.length > 0) this.tables[one.to]!.merge(this.#sent[one.which % this.#sent.length]!);
        return;
      case "restart":
        this.tables[one.at] = this.#start(one.at);
        return;
      case "fold":
        this.tables[one.at]!.compact(`w${one.whom}`);
    }
  }

  meet(): void {
    for (let round = 0; round < 2; round++)
      for (const a of this.tables) for (const b of this.tables) if (a !== b) send(a, b);
  }

  /** The additions known to at least one running member. */
  expected(): Map<string, bigint> {
    const totals = new Map<string, bigint>();
    for (const { counterGeneration, version, counter, amount } of this.#adds) {
      if (!this.tables.some((table) => table.versionOf(counterGeneration) >= version)) continue;
      totals.set(counter, (totals.get(counter) ?? 0n) + BigInt(amount));
    }
    return totals;
  }

  #start(at: number): CounterTable {
    const table = new CounterTable({ writer: `w${at}`, counterGeneration: this.#generations++ });
    // A new table contains only its own generation.
    for (let bucket = 0; bucket < 64; bucket++) for (const id of table.idsOf(bucket)) this.#generationIds[at] = id;
    return table;
  }
}

/** The deltas after each addition, as the writer would send them. */
function deltasOf(adds: readonly { writer: number; counter: string; amount: number }[]): GenerationDelta[] {
  const tables = new Map<number, CounterTable>();
  return adds.flatMap(({ writer, counter, amount }) => {
    const table = tables.get(writer) ?? new CounterTable({ writer: `w${writer}`, counterGeneration: 1 });
    tables.set(writer, table);
    table.add(counter, amount);
    return [...table.deltas()];
  });
}

function deltaBy(writer: string, adds: readonly [string, number][]): GenerationDelta {
  const table = new CounterTable({ writer, counterGeneration: 1 });
  for (const [name, amount] of adds) table.add(name, amount);
  return [...table.deltas()][0]!;
}

function send(from: CounterTable, to: CounterTable): void {
  for (const delta of from.deltas()) to.merge(delta);
}

describe("dropping counters", () => {
  it("gives the same checksums, values and deltas with and without compaction", () => {
    fc.assert(
      fc.property(histories, fc.subarray(counters), (adds, gone) => {
        const [open, compacted] = ["open", "folded"].map((writer) => {
          const table = new CounterTable({ writer, counterGeneration: 0 });
          for (const delta of deltasOf(adds)) table.merge(delta);
          return table;
        }) as [CounterTable, CounterTable];
        for (let i = 0; i < 8; i++) compacted.compact(`w${i}`);
        for (const table of [open, compacted]) {
          table.drop(({ counter }) => gone.includes(counter));
          for (const name of gone) expect(table.value(name)).toBe(0n);
        }
        expect(compacted.names()).toEqual(open.names());
        for (const name of open.names()) expect(compacted.value(name)).toBe(open.value(name));
        const received = (table: CounterTable) =>
          [...table.deltas()].map(({ id, to, tallies }) => ({ id, to, tallies }));
        expect(received(compacted)).toEqual(received(open));
        expect(compacted.checksums()).toEqual(open.checksums());
      }),
      { numRuns: 200 },
    );
  });
});

it("a process whose only counter was removed counts on under a new generation, which others accept", () => {
  const [table, other] = ["a", "b"].map((writer) => new CounterTable({ writer, counterGeneration: 1 })) as [
    CounterTable,
    CounterTable,
  ];
  table.add("old", 1);
  send(table, other);
  const before = table.ownId;
  for (const each of [table, other]) {
    expect(each.drop(({ counter }) => counter === "old")).toBe(1);
    expect([each.names(), each.versionOf(before)]).toEqual([[], 0]);
  }
  expect(table.ownIds).toEqual([table.ownId]);
  expect(table.ownId).not.toBe(before);
  table.add("new", 2);
  send(table, other);
  expect([other.value("new"), other.checksums()]).toEqual([2n, table.checksums()]);
});
