import { expect, test } from "vitest";
import { maxPiecedBytes, Pieces, piecesOf } from "./pieces.ts";

const messageOf = (length: number, seed = 0) => Uint8Array.from({ length }, (_, i) => (i * 7 + seed) % 251);

function receiver() {
  const pieces = new Pieces();
  const messages: Uint8Array[] = [];
  const take = (piece: Uint8Array) => pieces.take("a", piece, (message) => messages.push(message) > 0);
  return { messages, take };
}

test("reassembles messages from mixed and repeated pieces", () => {
  const { messages, take } = receiver();
  const sent = [messageOf(1300), messageOf(maxPiecedBytes, 1)];
  const [first, second] = sent.map((message) => piecesOf(message, 400));
  const all = [first![0]!, ...second!.slice(1).reverse(), ...first!, second![0]!];
  expect(all.every((piece) => piece.length <= 400 && take(piece))).toBe(true);
  expect(messages).toEqual(sent);
});

test("keeps a bounded number of incomplete messages", () => {
  const { messages, take } = receiver();
  const halves = Array.from({ length: 100 }, (_, seed) => piecesOf(messageOf(600, seed), 512));
  for (const [first] of halves) take(first!);
  for (const [, second] of halves.toReversed()) take(second!);
  expect(messages).toHaveLength(8);
});

test("refuses malformed pieces, and a message above the limit", () => {
  const { messages, take } = receiver();
  const [piece] = piecesOf(messageOf(600), 512);
  const beyondCount = piece!.with(6, 2);
  const single = piecesOf(messageOf(100), 512)[0]!;
  expect([piece!.subarray(0, 8), beyondCount, single].map(take)).toEqual([false, false, false]);
  expect(piecesOf(messageOf(maxPiecedBytes + 1), 1200).every(take)).toBe(false);
  expect(messages).toEqual([]);
});
