import fc from "fast-check";
import { expect, test } from "vitest";
import { NameCache } from "./name-cache.ts";
import { encodeUtf8 } from "./utf8.ts";

test("returns the text of the bytes, whatever the cache contains", () => {
  const caches = [1, 2, 64, 256].map((slots) => new NameCache(slots));
  const name = fc.oneof(fc.string({ unit: "grapheme", maxLength: 120 }), fc.constantFrom("a", "b", "node-1", "node-2"));
  fc.assert(
    fc.property(name, fc.nat(3), fc.nat(5), (text, i, offset) => {
      const bytes = encodeUtf8("?".repeat(offset) + text);
      expect(caches[i]!.get(bytes, offset, bytes.length)).toBe(text);
    }),
    { numRuns: 5000 },
  );
});

test("malformed UTF-8 is not cached", () => {
  const cache = new NameCache(64);
  for (let i = 0; i < 3; i++) expect(cache.get(new Uint8Array([0x61, 0xff]), 0, 2)).toBeUndefined();
});

test("grows up to its limit, and then finds most of the names that fit", () => {
  const cache = new NameCache(1024);
  const names = Array.from({ length: 400 }, (_, i) => encodeUtf8(`web-${i}.example`));
  for (let round = 0; round < 30; round++)
    for (const bytes of names) expect(cache.get(bytes, 0, bytes.length)).toMatch(/^web-\d+\.example$/);
  const small = new NameCache(64);
  for (const bytes of names) small.get(bytes, 0, bytes.length);
  const slots = (cache: NameCache) => (cache as unknown as { lengths: Uint8Array }).lengths;
  expect(slots(small).length).toBe(64);
  expect(slots(cache).length).toBeGreaterThan(400);
  expect(slots(cache).length).toBeLessThanOrEqual(1024);
  // With a good hash, 400 names in a table of this size collide only by chance.
  expect(slots(cache).filter((length) => length > 0).length).toBeGreaterThan(280);
});

test.each(["get", "getByWords"])("%s tells apart similar names that share a slot", (method) => {
  const cache = new NameCache(1);
  function read(name: string) {
    const bytes = encodeUtf8(name);
    if (method === "get") return cache.get(bytes, 0, bytes.length);
    return cache.getByWords(new DataView(bytes.buffer, bytes.byteOffset, bytes.length), bytes, 0, bytes.length);
  }
  const names = ["web", "web-", "web-1", "web-10", "web-11", "wet-10", "web-1000", "web-1001"];
  for (const first of names) for (const second of names) expect([read(first), read(second)]).toEqual([first, second]);
});
