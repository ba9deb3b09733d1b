/** Small parts of the counters: numbers of names, packets of signed changes, and the confirmations of a handover. */
import { expect, test } from "vitest";
import { BucketCheck } from "./bucket-check.ts";
import { packSigned } from "./counter-batch.ts";
import { encodeCounterMessage } from "./table/counter-codec.ts";
import type { SignedDelta } from "./table/counter-generation.ts";
import { CounterNumbers } from "./table/counter-numbers.ts";
import { CounterTable } from "./table/counter-table.ts";

test("the numbers of removed names are used again in ascending order", () => {
  const numbers = new CounterNumbers();
  expect(["a", "b", "c", "d"].map((name) => numbers.add(name))).toEqual([0, 1, 2, 3]);
  numbers.remove([1, 2]);
  expect([numbers.find("b"), numbers.size, numbers.names()]).toEqual([undefined, 2, ["a", "d"]]);
  const before = numbers.hashes[1];
  expect([numbers.add("e"), numbers.nameOf(1), numbers.hashes[1] === before]).toEqual([1, "e", false]);
  expect([numbers.add("f"), numbers.add("g")]).toEqual([2, 4]);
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

test("a handover needs equal checksums only for the buckets with counts, and a fetch for all", () => {
  const table = new CounterTable({ writer: "me", counterGeneration: 1 });
  table.add("hits", 1);
  const isDone = (direction: "pull" | "push", checksums: Uint32Array) => {
    const check = new BucketCheck(direction, "b", table);
    check.take({ type: "buckets", checksums });
    return check.isDone;
  };
  const withMore = table.checksums().map((sum) => sum || 1);
  expect([isDone("push", new Uint32Array(64)), isDone("push", withMore)]).toEqual([false, true]);
  expect([isDone("pull", withMore), isDone("pull", table.checksums())]).toEqual([false, true]);
});

test("adding nothing changes nothing for others", () => {
  const table = new CounterTable({ writer: "me", counterGeneration: 1 });
  table.add("hits", 0);
  expect([table.versionOf(table.ownId), [...table.deltas()]]).toEqual([0, []]);
});
