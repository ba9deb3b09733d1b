import { expect, test } from "vitest";
import { fnvBytes, fnvText } from "./fnv.ts";

// The test vectors of the FNV specification (draft-eastlake-fnv).
test.each([
  ["", 0x811c9dc5],
  ["a", 0xe40c292c],
  ["foobar", 0xbf9cf968],
])("the hash of %j, whole and in two parts", (text, hash) => {
  const bytes = new TextEncoder().encode(text);
  expect([fnvText(text), fnvBytes(bytes)]).toEqual([hash | 0, hash | 0]);
  expect(fnvText(text.slice(1), fnvBytes(bytes.subarray(0, 1)))).toBe(hash | 0);
  expect(fnvBytes(bytes.subarray(1), fnvText(text.slice(0, 1)))).toBe(hash | 0);
});
