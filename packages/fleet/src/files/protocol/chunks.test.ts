/** Sets of chunks, and the choice of the next one. */
import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { chooseChunk, leastSent } from "./choose-chunk.ts";
import { addChunk, allChunks, chunkSetBytes, countChunks, deleteChunk, hasChunk } from "./chunk-set.ts";

test("a set has the chunks that were added and not deleted", () => {
  const rng = new Rng(1);
  for (const count of [1, 7, 8, 9, 16, 70]) {
    const set = new Uint8Array(chunkSetBytes(count));
    const expected = new Set<number>();
    for (let i = 0; i < 5 * count; i++) {
      const chunk = rng.below(count);
      if (rng.below(3) > 0) {
        addChunk(set, chunk);
        expected.add(chunk);
      } else {
        deleteChunk(set, chunk);
        expected.delete(chunk);
      }
    }
    expect(Array.from({ length: count }, (_, chunk) => hasChunk(set, chunk))).toEqual(
      Array.from({ length: count }, (_, chunk) => expected.has(chunk)),
    );
    expect(countChunks(set)).toBe(expected.size);
    expect(countChunks(allChunks(count))).toBe(count);
    expect(hasChunk(allChunks(count), count)).toBe(false);
  }
});

test("of the chunks that are missing here and not on their way, the rarest ones are chosen, each as often", () => {
  const rng = new Rng(1);
  const [own, requested, peer] = [Uint8Array.of(0b1, 0), Uint8Array.of(0b10, 0), Uint8Array.of(0b1111_1111, 0b111)];
  const copies = [1, 1, 3, 2, 9, 2, 9, 9, 2, 9, 9];
  const chosen = new Map<number, number>();
  for (let i = 0; i < 3000; i++) {
    const chunk = chooseChunk(own, requested, peer, copies, rng);
    chosen.set(chunk, (chosen.get(chunk) ?? 0) + 1);
  }
  expect([...chosen.keys()].sort()).toEqual([3, 5, 8]);
  expect(Math.min(...chosen.values())).toBeGreaterThan(850);
  expect(chooseChunk(own, requested, Uint8Array.of(0b11, 0), copies, rng)).toBe(-1);
});

test("a source offers only the chunks that it has sent least often, wherever they are", () => {
  expect(leastSent(Uint8Array.of(0b1111, 0b1), new Uint8Array(2), [3, 1, 2, 1, 0, 0, 0, 0, 1])).toEqual(
    Uint8Array.of(0b1010, 0b1),
  );
});
