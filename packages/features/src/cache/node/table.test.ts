/** The table against delayed and malformed messages, which the test pool does not produce. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { type Message, pack, readMessage } from "./messages.ts";
import { Table } from "./table.ts";

const set = (table: Table, key: string, version = table.version, bytes = 1) =>
  table.run(["set", key, version, 1000, "x".repeat(bytes)], 0)[0];

test.each<[string, (table: Table) => unknown]>([
  ["set", (table) => set(table, "k")],
  ["set that was evicted", (table) => [set(table, "k"), set(table, "other")]],
  ["set that has expired", (table) => [set(table, "k"), table.run(["get", "k"], 1000)]],
  ["set that did not fit", (table) => set(table, "k", table.version, 500)],
  ["delete", (table) => table.run(["delete", "k"], 0)],
  ["clear", (table) => table.clear()],
])("a delayed set does not overtake a %s", (_, write) => {
  const table = new Table(400, 1);
  const { version } = table;
  write(table);
  expect([set(table, "k", version), set(table, "k", table.version + 1)]).toEqual(["conflict", "conflict"]);
  expect(set(table, "k")).not.toBe("conflict");
});

test("any message is refused, or keeps the table within its limit", () => {
  const mostly = (valid: fc.Arbitrary<unknown>) =>
    fc.oneof({ arbitrary: valid, weight: 9 }, { arbitrary: fc.jsonValue(), weight: 1 });
  const [key, number, bytes] = [mostly(fc.string({ maxLength: 1 })), mostly(fc.double()), mostly(fc.string())];
  const verb = mostly(fc.constantFrom("get", "claim", "set", "delete", "renew", "fill"));
  const batchOf = (...fields: fc.Arbitrary<unknown>[]) => fc.array(fc.tuple(...fields), { maxLength: 3 });
  const run = fc.tuple(fc.constant("run"), batchOf(verb, key, number, number, bytes));
  const move = fc.tuple(fc.constant("move"), batchOf(key, number, number, number, bytes), number);
  const table = new Table(2000, 1);
  const packed = fc.oneof(run, move).map((message) => pack(message as never));
  const damaged = fc
    .tuple(packed, fc.nat(), fc.nat(255))
    .map(([all, at, byte]) => Buffer.from(all.with(at % all.length, byte)));
  const property = fc.property(mostly(fc.oneof(packed, damaged)), (value) => {
    let message: Message;
    try {
      message = readMessage(value);
    } catch (error) {
      return (error as { code?: string }).code === "BAD_VALUE";
    }
    if (message[0] === "run") for (const operation of message[1]) table.run(operation, 0);
    if (message[0] === "move") for (const entry of message[1]) table.adopt(entry, message[2]);
    return table.bytes <= 2000;
  });
  fc.assert(property, { numRuns: 1000 });
});
