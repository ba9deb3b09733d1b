import { describe, expect, test } from "vitest";
import { Keyring } from "./keyring.ts";

const key = (n: number, length = 16) => new Uint8Array(length).fill(n);
const first = (ring: Keyring) => ring.keys().map((one) => one[0]);

describe("a keyring", () => {
  test("without keys has no primary key", () => {
    const ring = new Keyring();
    expect([ring.size, ring.primary, ring.has(key(1))]).toEqual([0, undefined, false]);
    ring.add(key(1));
    expect([ring.size, ring.primary]).toEqual([1, key(1)]);
  });

  test("has its primary key first, and counts only real changes", () => {
    const ring = new Keyring([key(1), key(2), key(3)]);
    const steps = [
      () => ring.use(key(2)),
      () => ring.use(key(3)),
      () => ring.use(key(3)),
      () => ring.add(key(2)),
      () => ring.remove(key(1)),
      () => ring.remove(key(1)),
    ].map((act) => {
      const before = ring.revision;
      act();
      return [first(ring), ring.revision > before];
    });
    expect(steps).toEqual([
      [[2, 1, 3], true],
      [[3, 2, 1], true],
      [[3, 2, 1], false],
      [[3, 2, 1], false],
      [[3, 2], true],
      [[3, 2], false],
    ]);
  });

  test("refuses to remove its primary key, to use an unknown one, and keys of other lengths", () => {
    const ring = new Keyring([key(2), key(1)]);
    expect(() => ring.remove(key(2))).toThrow("the primary key cannot be removed");
    expect(() => ring.use(key(9))).toThrow("a key must be installed");
    for (const length of [0, 15, 17, 23, 25, 31, 33])
      expect(() => ring.add(key(1, length))).toThrow(`a key must be 16, 24 or 32 bytes long, received ${length}`);
    for (const length of [24, 32]) ring.add(key(1, length));
    expect(ring.keys().map(({ length }) => length)).toEqual([16, 16, 24, 32]);
  });

  test("keeps and hands out copies", () => {
    const given = key(1);
    const ring = new Keyring([given]);
    for (const copy of [given, ring.primary!, ring.keys()[0]!]) copy.fill(9);
    expect(ring.primary).toEqual(key(1));
  });
});
