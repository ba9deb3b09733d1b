import { aggregateMessageType, Rng } from "@hearsay/core";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { type AggregateMessage, decodeAggregateMessage, encodeAggregateMessage } from "./aggregate-codec.ts";
import { Aggregates } from "./aggregates.ts";
import { countOf, countOfExtrema, PartialAggregate, type PartialAggregateMessage } from "./partial-aggregate.ts";

const values = fc.array(fc.double({ min: -1e6, max: 1e6, noNaN: true }), { minLength: 2, maxLength: 12 });

describe("partial aggregates", () => {
  it("preserve their sum when answers are delayed, and converge to the mean", () => {
    fc.assert(
      fc.property(values, fc.array(fc.tuple(fc.nat(11), fc.nat(11), fc.nat(3)), { maxLength: 80 }), (list, steps) => {
        const rng = new Rng(list.length);
        const shares = list.map((x) => new PartialAggregate(x, 0.5, rng, 16, 8));
        const initiators = shares.reduce((sum, share) => sum + share.initiators.length, 0);
        const late: (() => void)[] = [];
        for (const [i, j, delay] of steps) {
          const [asker, asked] = [shares[i % list.length]!, shares[j % list.length]!];
          if (asker === asked) continue;
          // The request is a copy: the requester continues in the meantime.
          const question = decoded(asker);
          const difference = decoded(asked.averageWith(question));
          late.push(() => asker.take(difference));
          if (late.length > delay) late.shift()!();
        }
        for (const take of late) take();
        const size = list.reduce((sum, x) => sum + Math.abs(x), 1);
        expect(total((share) => share.first) / size).toBeCloseTo(list.reduce((sum, x) => sum + x, 0) / size, 9);
        expect(total((share) => share.buckets.weights.reduce((sum, x) => sum + x, 0))).toBeCloseTo(list.length, 6);
        // Initiators beyond the eighth are dropped. The mass of each of the others is preserved.
        if (initiators <= 8)
          expect(total((share) => share.initiators.reduce((sum, x) => sum + x.share, 0))).toBeCloseTo(initiators, 9);

        function total(of: (share: PartialAggregate) => number): number {
          return shares.reduce((sum, share) => sum + of(share), 0);
        }
      }),
    );
  });

  it("estimate the count from random samples within the expected error", () => {
    const rng = new Rng(4);
    const ratios = Array.from({ length: 40 }, () => {
      const shares = Array.from({ length: 500 }, () => new PartialAggregate(1, 0, rng, 0, 64));
      for (const share of shares) shares[0]!.averageWith(share);
      expect(countOf(shares[0]!)).toBeUndefined();
      return countOfExtrema(shares[0]!.smallest) / 500 - 1;
    });
    const deviation = Math.sqrt(ratios.reduce((sum, x) => sum + x * x, 0) / ratios.length);
    expect(deviation).toBeGreaterThan(0.08);
    expect(deviation).toBeLessThan(0.18);
  });
});

describe("the messages", () => {
  const head = { name: "load", epoch: 3, ageMs: 1_234, exchange: 2 ** 44 - 1 };

  it("are decoded as they were encoded, and refused when truncated or extended", () => {
    fc.assert(
      fc.property(values, fc.nat(4_000), (list, cut) => {
        const share = new PartialAggregate(list[0]!, 1, new Rng(cut), 32, 16);
        for (const x of list) share.averageWith(new PartialAggregate(x, 1, new Rng(cut + Math.abs(x)), 32, 16));
        const message: AggregateMessage = { type: "answer", ...head, share: plain(share) };
        const bytes = encodeAggregateMessage(message);
        const back = decodeAggregateMessage(bytes)!;
        expect({ ...back, share: undefined }).toEqual({ ...message, share: undefined });
        expect({ ...back.share!, buckets: undefined }).toEqual({ ...message.share!, buckets: undefined });
        expect(back.share!.buckets.keys).toEqual(share.buckets.keys);
        expect(back.share!.buckets.weights).toEqual(share.buckets.weights.map(Math.fround));
        expect(decodeAggregateMessage(bytes.slice(0, cut % bytes.length))).toBeUndefined();
        expect(decodeAggregateMessage(Uint8Array.of(...bytes, 0))).toBeUndefined();
      }),
    );
    for (const type of ["busy", "ahead", "hello"] as const) {
      expect(decodeAggregateMessage(encodeAggregateMessage({ type, ...head }))).toEqual({ type, ...head });
    }
  });

  it("are refused with impossible numbers, and at their largest are smaller than a packet", () => {
    const share = plain(new PartialAggregate(1, 1, new Rng(1), 96, 64));
    const spoilt = [
      { ...share, first: Number.NaN },
      { ...share, initiators: [{ id: 1, share: 5 }] },
      { ...share, smallest: [0] },
      { ...share, second: Number.POSITIVE_INFINITY },
      { ...share, smallest: [-1] },
      {
        ...share,
        initiators: [
          { id: 2, share: 1 },
          { id: 1, share: 1 },
        ],
      },
      { ...share, buckets: { level: 21, keys: [0], weights: [1] } },
      { ...share, buckets: { level: 0, keys: [5], weights: [1] } },
      { ...share, buckets: { level: 20, keys: [2 ** 20 + 2], weights: [1] } },
      { ...share, buckets: { level: 0, keys: [2 ** 20, 2 ** 20], weights: [1, 1] } },
    ];
    for (const bad of spoilt) {
      expect(decodeAggregateMessage(encodeAggregateMessage({ type: "ask", ...head, share: bad }))).toBeUndefined();
    }
    const largest = {
      ...share,
      initiators: Array.from({ length: 16 }, (_, id) => ({ id, share: 1 })),
      buckets: {
        level: 0,
        keys: Array.from({ length: 96 }, (_, i) => 2 ** 20 + i),
        weights: Array<number>(96).fill(1),
      },
    };
    const bytes = encodeAggregateMessage({
      type: "ask",
      ...head,
      epoch: 2 ** 48,
      name: "x".repeat(64),
      share: largest,
    });
    expect(decodeAggregateMessage(bytes)).toBeDefined();
    expect(bytes.length).toBeLessThanOrEqual(1_400);
  });

  it("of random bytes do no harm, and one for an unknown aggregate is answered with busy", () => {
    const aggregates = new Aggregates({ count: () => 1, pick: () => "b" }, new Rng(1));
    aggregates.open("load", () => 1, 0);
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 80 }), (noise) => {
        aggregates.handlePacket(
          "b",
          Uint8Array.of(aggregateMessageType, 0x96, 0, 0xa4, 0x6c, 0x6f, 0x61, 0x64, ...noise),
          5,
        );
      }),
    );
    expect(aggregates.stats.malformed).toBe(100);
    const share = plain(new PartialAggregate(1, 0, new Rng(1), 0, 8));
    aggregates.handlePacket("b", encodeAggregateMessage({ type: "ask", ...head, name: "other", share }), 5);
    expect(decodeAggregateMessage(aggregates.pollTransmit()!.bytes)).toMatchObject({ type: "busy", name: "other" });
    expect(() => aggregates.open("load", () => 1, 0)).toThrow("already");
    expect(() => aggregates.open("", () => 1, 0)).toThrow("1 to 64 bytes long, received 0 bytes");
    expect(() => aggregates.open("x", () => 1, 0, { extrema: 3 })).toThrow("extrema must be from 8 to 64, received 3");
    expect(aggregates.close("load")).toBe(true);
    expect(aggregates.nextDeadline()).toBe(Number.POSITIVE_INFINITY);
  });
});

function decoded(share: PartialAggregateMessage): PartialAggregateMessage {
  const message = { type: "ask" as const, name: "x", epoch: 1, ageMs: 0, exchange: 1, share: plain(share) };
  return decodeAggregateMessage(encodeAggregateMessage(message))!.share!;
}

/** A plain copy of the numbers. */
function plain(share: PartialAggregateMessage): PartialAggregateMessage {
  const { first, second, min, max, initiators, buckets, smallest } = share;
  const { level, keys, weights } = buckets;
  const copy = { level, keys: [...keys], weights: [...weights] };
  return { first, second, min, max, initiators: [...initiators], smallest: [...smallest], buckets: copy };
}
