import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { decodeTreeParts, encodeTreeParts, idOf, type TreeParts } from "./messages.ts";

const id = fc.integer({ min: 0, max: 2 ** 48 - 1 });
const ids = fc.array(id, { maxLength: 60 });
const parts = fc.record({
  broadcasts: fc.array(fc.uint8Array({ minLength: 1, maxLength: 96 }), { maxLength: 12 }),
  have: ids,
  ask: ids,
  graft: ids,
  prune: fc.boolean(),
});

const empty: TreeParts = { broadcasts: [], have: [], ask: [], graft: [], prune: false };

describe("messages of the broadcast tree", () => {
  it("carry all parts in their order, in messages within the limit", () => {
    fc.assert(
      fc.property(parts, fc.integer({ min: 100, max: 500 }), (given, maxBytes) => {
        const messages = encodeTreeParts(given, maxBytes);
        const read = messages.map((message) => {
          expect(message.length).toBeLessThanOrEqual(maxBytes);
          return decodeTreeParts(message)!;
        });
        expect({
          broadcasts: read.flatMap(({ broadcasts }) => broadcasts),
          have: read.flatMap(({ have }) => have),
          ask: read.flatMap(({ ask }) => ask),
          graft: read.flatMap(({ graft }) => graft),
          prune: read.some(({ prune }) => prune),
        }).toEqual(given);
      }),
    );
  });

  it("are refused or read, whatever the bytes, without an error", () => {
    fc.assert(
      fc.property(fc.uint8Array({ minLength: 1, maxLength: 200 }), (bytes) => {
        const read = decodeTreeParts(bytes);
        const taken = read ? read.broadcasts.reduce((sum, broadcast) => sum + broadcast.length, 0) : 0;
        expect(taken).toBeLessThan(bytes.length);
      }),
    );
  });

  it("end at a part of an unknown kind", () => {
    const [message] = encodeTreeParts({ ...empty, have: [1, 2] }, 100);
    expect(decodeTreeParts(Uint8Array.of(...message!, 99, 1, 2, 3))).toEqual({ ...empty, have: [1, 2] });
  });
});

it("different broadcasts have different ids, in 48 bits", () => {
  const seen = new Set<number>();
  for (let i = 0; i < 100_000; i++) seen.add(idOf(Uint8Array.of(3, i, i >> 8, i >> 16)));
  expect(seen.size).toBe(100_000);
  expect([...seen].every((one) => Number.isSafeInteger(one) && one >= 0 && one < 2 ** 48)).toBe(true);
});
