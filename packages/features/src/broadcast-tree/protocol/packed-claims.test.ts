import { MessageType } from "@hearsay/core";
import { expect, test } from "vitest";
import { packClaims, unpackClaims } from "./packed-claims.ts";

function member(i: number, meta: Uint8Array) {
  const [addr, vsn] = [Uint8Array.of(10, 0, i >> 8, i), Uint8Array.of(1, 5, 2, 2, 5, 5, i)];
  return { name: `nöde-${i}`, incarnation: 2 ** 31 + i, addr, port: 7946 + i, vsn, meta };
}

test.each([
  ["equal tags", 1200, () => new Uint8Array(30).fill(1)],
  ["three kinds of tags", 1200, (i: number) => new Uint8Array(i % 3).fill(2)],
  ["more different tags than one message can number", 60_000, (i: number) => Uint8Array.of((i % 300) >> 8, i % 300)],
])("claims with %s arrive unchanged, in messages that fit", (_, maxBytes, metaOf) => {
  const members = Array.from({ length: 600 }, (_, i) => member(i, metaOf(i)));
  const messages = packClaims(members, maxBytes);
  expect(messages.filter(({ length }) => length > maxBytes)).toEqual([]);
  const claims = members.map(({ name, ...fields }) => ({ type: MessageType.alive, node: name, ...fields }));
  expect(messages.flatMap((message) => unpackClaims(message))).toEqual(claims);
});

test("a message that is cut short, or names a missing meta, is malformed", () => {
  const meta = Uint8Array.of(7, 7);
  const [one] = packClaims([member(1, meta)], 1200);
  for (let length = 2; length < one!.length; length++) expect(unpackClaims(one!.subarray(0, length))).toBeUndefined();
  const [two] = packClaims([member(1, meta), member(2, meta)], 1200);
  expect(unpackClaims(two!.with(-1, 2))).toBeUndefined();
});
