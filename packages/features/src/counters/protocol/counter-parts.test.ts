/** Small parts of the counters: numbers of names, packets of signed changes, and the confirmations of a handover. */
import { expect, test } from "vitest";
import { packSigned } from "./counter-batch.ts";
import { CounterHandoff } from "./counter-handoff.ts";
import { encodeCounterMessage } from "./table/counter-codec.ts";
import type { SignedDelta } from "./table/counter-generation.ts";
import { instanceName } from "./table/counter-names.ts";
import { CounterNumbers } from "./table/counter-numbers.ts";
import { CounterTable } from "./table/counter-table.ts";

test("the number of a removed counter is used again, and its name is forgotten", () => {
  const numbers = new CounterNumbers(3);
  const timed = instanceName("b", 1, 2);
  expect(["a", "b", timed, "c"].map((name) => numbers.findOrAdd(name))).toEqual([0, 1, 2, undefined]);
  expect(numbers.findOrAdd("a")).toBe(0);
  expect(numbers.instancesOf("b")).toEqual(["b", timed]);
  numbers.remove(1);
  expect([numbers.find("b"), numbers.size, numbers.names(), numbers.instancesOf("b")]).toEqual([
    undefined,
    2,
    ["a", timed],
    [timed],
  ]);
  const before = numbers.hashes[1];
  expect([numbers.findOrAdd("c"), numbers.nameOf(1), numbers.hashes[1] === before]).toEqual([1, "c", false]);
  numbers.remove(2);
  expect(numbers.instancesOf("b")).toEqual([]);
});

test("signed changes are sent in order, in packets up to their size, or alone", () => {
  const signed = (size: number): SignedDelta => {
    const tallies = Array.from({ length: size }, (_, i) => ({ counter: `c${i}`, plus: 1, minus: 0, version: i + 1 }));
    const delta = { id: "0".repeat(16), writer: "w", from: 0, to: size, tallies };
    return { delta, proof: new Uint8Array(64), above: 0, isLast: true, number: 1 };
  };
  const deltas = [1, 2, 3, 4, 100, 1, 1].map(signed);
  const packets = packSigned(deltas, 600, 9);
  expect(packets.flat()).toEqual(deltas);
  expect(packets.filter((packet) => packet.includes(deltas[4]!))).toEqual([[deltas[4]]]);
  const sizes = packets.map((packet) => encodeCounterMessage({ type: "signed", deltas: packet }).length);
  expect(sizes.filter((size) => size > 600)).toHaveLength(1);
  expect(packSigned(deltas, 600, 2)).toEqual(packets.slice(0, 2));
});

test("a peer confirms a count by the same contents, or by a later version", () => {
  const table = new CounterTable({ writer: "me", counterGeneration: 1 });
  table.add("hits", 1);
  table.add("hits", 1);
  const id = table.ownId;
  const isConfirmed = (version: number, content: number) => {
    const handoff = new CounterHandoff("b", table);
    const bounds = { first: "0".repeat(16), last: "f".repeat(16) };
    handoff.take({ type: "digest", ...bounds, have: [{ id, version }], contents: Uint32Array.of(content) });
    return handoff.isDone;
  };
  const content = table.contentOf(id);
  expect([isConfirmed(1, content), isConfirmed(2, content + 1), isConfirmed(2, content), isConfirmed(3, 0)]).toEqual([
    false,
    false,
    true,
    true,
  ]);
  const equal = new CounterHandoff("b", table);
  equal.take({ type: "buckets", checksums: table.checksums() });
  expect(equal.isDone).toBe(true);
});

test("a question of a handover inverts the checksums of all open buckets", () => {
  const table = new CounterTable({ writer: "me", counterGeneration: 1 });
  for (let i = 0; i < 200; i++) {
    const other = new CounterTable({ writer: `w${i}`, counterGeneration: 1 });
    other.add("hits", 1);
    for (const delta of other.deltas()) table.merge(delta);
  }
  const handoff = new CounterHandoff("b", table);
  const theirs = new Uint32Array(64);
  handoff.take({ type: "buckets", checksums: theirs });
  const question = handoff.question() as { checksums: Uint32Array };
  expect(question.checksums).toEqual(table.checksums().map((sum) => (sum === 0 ? 0 : ~0)));
  expect(theirs.every((sum) => sum === 0)).toBe(true);
});

test("adding nothing changes nothing for others", () => {
  const table = new CounterTable({ writer: "me", counterGeneration: 1 });
  table.add("hits", 0);
  expect([table.versionOf(table.ownId), [...table.deltas()]]).toEqual([0, []]);
});
