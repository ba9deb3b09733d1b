/** When a node opens a stream for differences that do not fit into packets. */
import { expect, test } from "vitest";
import { leafOf } from "./codec/hash-tree.ts";
import type { StateMessage } from "./codec/messages.ts";
import { stateDefaults } from "./config/config.ts";
import type { Exchange } from "./exchange.ts";
import { OverflowedDeltas, type Place } from "./maps/packing.ts";
import { StreamRequests } from "./stream-requests.ts";
import { endpointOf } from "./testing/net.ts";

const to = endpointOf(1);

function setUp() {
  const listed: (readonly Place[])[] = [];
  const list = (places: readonly Place[]) => {
    listed.push(places);
    return Uint8Array.of(places.length);
  };
  const streams = new StreamRequests(
    stateDefaults,
    { list, countUnder: () => 100, askForLeaves: () => undefined } as unknown as Exchange,
    () => undefined,
  );
  /** The number of the stream that is requested for a difference. */
  const consider = (now: number, bytes: number, unseenItems = 0, oversize = false) => {
    const overflowed = new OverflowedDeltas();
    if (bytes > 0) overflowed.add(0, "owner", bytes, oversize);
    if (unseenItems > 0) overflowed.addUnseen({ tree: 1, node: 0 }, unseenItems);
    streams.consider(to, overflowed, now);
    return streams.poll()?.id;
  };
  return { streams, consider, listed };
}

const answer = (updates: number) =>
  ({ digests: [], ownerWants: [], keyWants: [], deltas: [], writes: new Array(updates) }) as unknown as StateMessage;

test("a difference over 8 KiB, or a write too large for a packet, needs a stream", () => {
  expect([setUp().consider(0, 8192), setUp().consider(0, 8193), setUp().consider(0, 10, 0, true)]).toEqual([
    undefined,
    1,
    1,
  ]);
  const { streams } = setUp();
  const overflowed = new OverflowedDeltas();
  overflowed.add(0, "owner", 9000, false);
  streams.consider(to, overflowed, 0);
  expect(streams.poll()).toEqual({ id: 1, to, timeoutMs: 10_000 });
  expect([streams.payload(1), streams.payload(2)]).toEqual([Uint8Array.of(1), undefined]);
});

test("an answer is productive if it has or requests an update of any kind", () => {
  const kinds = ["ownerWants", "keyWants", "deltas", "writes"] as const;
  for (const kind of kinds) {
    for (const other of kinds) {
      const { streams, consider } = setUp();
      consider(0, 9000);
      streams.onAnswer(streams.take(1)!, { ...answer(0), [kind]: ["one"], [other]: ["one"] }, 0);
      expect(consider(0, 9000), `${kind} and ${other}`).toBe(2);
    }
  }
});

test("a stream lists up to 64 parts of a tree, and else compares the whole tree", () => {
  const listedFor = (leaves: number) => {
    const { streams, listed } = setUp();
    const overflowed = new OverflowedDeltas();
    const seen = new Set<number>();
    for (let i = 0; seen.size < leaves; i++) {
      seen.add(leafOf(`k${i}`));
      overflowed.add(1, `k${i}`, 9000, false);
    }
    streams.consider(to, overflowed, 0);
    streams.payload(1);
    return listed[0]!;
  };
  expect([listedFor(64).length, listedFor(65)]).toEqual([64, [{ tree: 1, node: 0 }]]);
});

test("one stream is open at a time, until its answer, its end, or twice its timeout", () => {
  const { streams, consider } = setUp();
  expect([consider(0, 9000), consider(19_999, 9000), consider(20_000, 9000)]).toEqual([1, undefined, 2]);
  expect([streams.take(1), streams.take(2)?.id, streams.take(2)]).toEqual([undefined, 2, undefined]);
  expect(consider(20_001, 9000)).toBe(3);
  // A peer that did not answer is left alone for two rounds.
  streams.onEnd(3);
  expect([1, 2, 3].map(() => consider(20_002, 9000))).toEqual([undefined, undefined, 4]);
  // An answer without any update counts like none, and one with updates ends the pause.
  streams.onAnswer(streams.take(4)!, answer(0), 0);
  expect([1, 2, 3, 4, 5].map(() => consider(20_003, 9000))).toEqual([undefined, undefined, undefined, undefined, 5]);
  streams.onAnswer(streams.take(5)!, answer(1), 0);
  expect(consider(20_004, 9000)).toBe(6);
});

test("for 15 rounds after a reunion, smaller differences suffice, and those that were not examined count", () => {
  const seen = (after: number, bytes: number, items = 0) => {
    const { streams, consider } = setUp();
    streams.onReunion(1000);
    return consider(1000 + after, bytes, items);
  };
  expect([seen(14_999, 2048), seen(14_999, 2049), seen(15_000, 2049)]).toEqual([undefined, 1, undefined]);
  // 64 bytes for each item.
  expect([seen(0, 0, 32), seen(0, 0, 33)]).toEqual([undefined, 1]);
  const { streams, consider, listed } = setUp();
  streams.onReunion(0);
  consider(0, 3000, 1);
  streams.payload(1);
  expect(listed[0]).toHaveLength(2);
});

test("at other times, a difference that was not examined needs a stream once it has lasted for three rounds", () => {
  const { streams, consider } = setUp();
  const until = (from: number) => {
    for (let now = from; ; now += 1000) if (consider(now, 0, 500) !== undefined) return now - from;
  };
  expect(until(0)).toBe(3000);
  // Less than a tenth of the listed items differed: the next difference has to last twice as long.
  streams.onAnswer(streams.take(1)!, answer(9), 3000);
  expect(until(10_000)).toBe(6000);
  // A useful stream shows that other peers miss as much.
  streams.onAnswer(streams.take(2)!, answer(10), 16_000);
  expect(consider(16_000, 0, 500)).toBe(3);
});
