/** The table against delayed and malformed messages, which the test pool does not produce. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { packMessage, readMessage } from "./message-codec.ts";
import type { Message } from "./messages.ts";
import { sizeOf, Table, versionBefore } from "./table.ts";

const set = (table: Table, key: string, version = table.version(0), bytes = 1) =>
  table.run({ verb: "set", key, version, ttl: 1000, value: "x".repeat(bytes) }, 0).outcome;

test.each<[string, (table: Table) => unknown]>([
  ["set", (table) => set(table, "k", table.version(0), 2)],
  ["set that was evicted", (table) => [set(table, "k"), set(table, "other")]],
  ["set that has expired", (table) => [set(table, "k"), table.run({ verb: "get", key: "k" }, 1000)]],
  ["set that did not fit", (table) => set(table, "k", table.version(0), 500)],
  ["delete", (table) => table.run({ verb: "delete", key: "k" }, 0)],
  ["clear", (table) => table.clear(0)],
])("a delayed set does not overtake a %s", (_, write) => {
  const table = new Table(400, 1, 0);
  const version = table.version(0);
  write(table);
  expect([set(table, "k", version), set(table, "k", table.version(0) + 1)]).toEqual(["conflict", "conflict"]);
  expect(set(table, "k")).not.toBe("conflict");
});

test("a set that names the version of its start passes only earlier writes, and can be repeated", () => {
  const table = new Table(400, 1, 0);
  table.run({ verb: "delete", key: "k" }, 100);
  const setSince = (ms: number) => set(table, "k", versionBefore(table.version(500), 500 - ms));
  const start = versionBefore(table.version(500), 399);
  expect([setSince(99), setSince(100), setSince(101)]).toEqual(["conflict", "conflict", "miss"]);
  expect([set(table, "k", start), set(table, "k", start, 2)]).toEqual(["hit", "conflict"]);
});

test("any message is refused, or keeps the table within its limit", () => {
  const mostly = (valid: fc.Arbitrary<unknown>) =>
    fc.oneof({ arbitrary: valid, weight: 9 }, { arbitrary: fc.jsonValue(), weight: 1 });
  const [key, number, bytes] = [mostly(fc.string({ maxLength: 1 })), mostly(fc.double()), mostly(fc.string())];
  const verb = mostly(fc.constantFrom("get", "claim", "set", "delete", "renew", "fill"));
  const batchOf = (...fields: fc.Arbitrary<unknown>[]) => fc.array(fc.tuple(...fields), { maxLength: 3 });
  const operation = fc.record({
    verb,
    key,
    version: number,
    sparedMs: number,
    lease: number,
    ttl: number,
    value: bytes,
  });
  const run = fc.record({ kind: fc.constant("run"), operations: fc.array(operation, { maxLength: 3 }) });
  const move = fc.record({
    kind: fc.constant("move"),
    entries: batchOf(key, number, number, number, bytes),
    sentAt: number,
  });
  const table = new Table(2000, 1, 0);
  const packed = fc.oneof(run, move).map((message) => packMessage(message as never));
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
    if (message.kind === "run") for (const operation of message.operations) table.run(operation, 0);
    if (message.kind === "move") for (const entry of message.entries) table.adopt(entry, message.sentAt);
    return table.bytes <= 2000 && table.bytes === table.list().reduce((sum, entry) => sum + sizeOf(entry), 0);
  });
  fc.assert(property, { numRuns: 1000 });
});
