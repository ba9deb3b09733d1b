import { describe, expect, it } from "vitest";
import { MessageQueue } from "./message-queue.ts";

function bench(lengths: readonly number[]) {
  const finished: number[] = [];
  const queue = new MessageQueue((id) => finished.push(id));
  for (const [i, length] of lengths.entries()) queue.queue(new Uint8Array(length).fill(i + 1), i + 1);
  /** The messages by number, and the bytes used. */
  const taken = (call: (out: Uint8Array[]) => number) => {
    const out: Uint8Array[] = [];
    const used = call(out);
    return [out.map((message) => message[0]), used];
  };
  return { queue, finished, taken };
}

describe("a queue of user messages", () => {
  it("takes the oldest messages first, skips those that do not fit, and finishes those that reach the limit", () => {
    const { queue, finished, taken } = bench([10, 50, 10, 10]);
    const take = () => taken((out) => queue.take(out, 2, 26, 9, 2));
    expect(take()).toEqual([[1, 3], 24]);
    expect(finished).toEqual([]);
    expect(take()).toEqual([[1, 3], 24]);
    expect(finished).toEqual([1, 3]);
    expect(take()).toEqual([[4], 12]);
    expect([queue.length, queue.bytes]).toEqual([2, 60]);
    expect(taken((out) => queue.take(out, 2, 100, 1, 2))).toEqual([[2], 52]);
  });

  it("moves messages in order, and never mixes different numbers of transmissions", () => {
    const { queue, finished, taken } = bench([10, 50, 10, 10]);
    taken((out) => queue.take(out, 2, 12, 9, 3));
    const shift = () => taken((out) => queue.shift(out, 2, 64, 9));
    expect(queue.oldestTransmits).toBe(1);
    expect(shift()).toEqual([[1], 12]);
    expect(queue.oldestTransmits).toBe(0);
    expect(shift()).toEqual([[2, 3], 64]);
    expect(shift()).toEqual([[4], 12]);
    expect(shift()).toEqual([[], 0]);
    expect(finished).toEqual([1, 2, 3, 4]);
    expect([queue.length, queue.bytes, queue.oldestTransmits]).toEqual([0, 0, 0]);
  });

  it("drops the oldest messages when pruned, and stays correct with thousands", () => {
    const { queue, finished, taken } = bench(Array.from({ length: 1000 }, () => 1));
    queue.prune(700);
    expect([queue.length, queue.bytes, finished.length, finished.at(-1)]).toEqual([700, 700, 300, 300]);
    while (queue.length > 0) taken((out) => queue.shift(out, 2, 30, 127));
    expect(finished).toEqual(Array.from({ length: 1000 }, (_, i) => i + 1));
  });
});
