import { Rng } from "@hearsay/core";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { CounterSync } from "./counter-sync.ts";
import { type CounterMessage, decodeCounterMessage, encodeCounterMessage } from "./table/counter-codec.ts";
import type { GenerationDelta } from "./table/counter-generation.ts";
import { CounterTable } from "./table/counter-table.ts";
import { CounterNet } from "./testing/counter-net.ts";

describe("the messages", () => {
  const id = fc.integer({ min: 0, max: 0xffff_ffff }).map((n) => n.toString(16).padStart(16, "a"));
  const version = fc.nat({ max: 2 ** 48 });
  const have = fc.uniqueArray(fc.record({ id, version }), { selector: (x) => x.id, maxLength: 20 });
  const counterGeneration = fc
    .record({
      id,
      writer: fc.string({ maxLength: 40, unit: "grapheme" }),
      from: fc.nat(1000),
      tallies: fc.array(
        fc.record({
          counter: fc.string({ minLength: 1, maxLength: 20 }),
          plus: version,
          minus: version,
          step: fc.integer({ min: 1, max: 1e6 }),
        }),
        { minLength: 1, maxLength: 5 },
      ),
    })
    .map(({ tallies, ...rest }) => {
      let at = rest.from;
      const list = tallies.map(({ step, ...tally }) => ({ ...tally, version: (at += step) }));
      return { ...rest, to: at, tallies: list };
    });
  const message: fc.Arbitrary<CounterMessage> = fc.oneof(
    fc.record({ type: fc.constant("summary" as const), checksum: fc.nat(0xffff_ffff) }),
    fc.record({ type: fc.constant("buckets" as const), checksums: fc.uint32Array({ minLength: 64, maxLength: 64 }) }),
    fc.record({ first: id, last: id, have, seed: fc.nat() }).map(({ have, seed, ...rest }) => ({
      type: "digest" as const,
      ...rest,
      have,
      contents: Uint32Array.from(have, (_, i) => seed * (i + 1)),
    })),
    fc.record({ type: fc.constant("wants" as const), have }),
    fc.record({ type: fc.constant("delta" as const), generations: fc.array(counterGeneration, { maxLength: 5 }) }),
    fc.record({
      type: fc.constant("signed" as const),
      deltas: fc.array(
        fc.record({
          delta: counterGeneration.map((delta) => ({ ...delta, from: 0 })),
          proof: fc.uint8Array({ maxLength: 255 }),
          above: version,
          isLast: fc.boolean(),
          number: fc.option(version, { nil: undefined }),
        }),
        { maxLength: 5 },
      ),
    }),
  );

  it("are decoded as they were encoded, and refused when truncated", () => {
    fc.assert(
      fc.property(message, fc.double({ min: 0, max: 0.999, noNaN: true }), (sent, share) => {
        const bytes = encodeCounterMessage(sent);
        expect(decodeCounterMessage(bytes)).toEqual(sent);
        expect(decodeCounterMessage(bytes.slice(0, Math.floor(bytes.length * share)))).toBeUndefined();
      }),
    );
  });

  it.each([
    ["no tally at all", []],
    ["a tally below the generation's version", [{ counter: "c", plus: 1, minus: 0, version: 50 }]],
  ])(
    "with a generation that claims a version but has %s are refused: peers would request the rest for ever",
    (_what, tallies) => {
      const sync = new CounterSync(new CounterTable({ writer: "a", counterGeneration: 1 }), new Rng(1), 0);
      const id = "ab".repeat(8);
      sync.handlePacket(
        "b",
        encodeCounterMessage({ type: "delta", generations: [{ id, writer: "w", from: 0, to: 100, tallies }] }),
      );
      // If it were merged, it would be sent repeatedly to every peer that lacks it.
      sync.handlePacket("b", encodeCounterMessage({ type: "wants", have: [{ id, version: 60 }] }));
      expect(sync.stats).toMatchObject({ malformed: 1, news: 0 });
      expect(sync.table.versionOf(id)).toBe(0);
    },
  );

  it("can request versions that a restored table does not have, and get no answer", () => {
    const table = new CounterTable({ writer: "a", counterGeneration: 1 });
    const id = "ab".repeat(8);
    table.merge({ id, writer: "w", from: 0, to: 100, tallies: [] });
    const sync = new CounterSync(table, new Rng(1), 0);
    sync.handlePacket("b", encodeCounterMessage({ type: "wants", have: [{ id, version: 0 }] }));
    expect(sync.pollTransmit()).toBeUndefined();
  });

  it("of random bytes do no harm", () => {
    const sync = new CounterSync(new CounterTable({ writer: "a", counterGeneration: 1 }), new Rng(1), 0);
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), fc.nat(4), (noise, kind) => {
        const bytes = Uint8Array.of(0xe8, 0x92, kind, ...noise);
        sync.handlePacket("b", bytes);
        while (sync.pollTransmit());
      }),
    );
    expect(sync.stats.malformed).toBeGreaterThan(50);
    expect(sync.table.names()).toEqual([]);
  });
});

describe("an answer", () => {
  const answers = (sync: CounterSync, question: CounterMessage): Uint8Array[] => {
    sync.handlePacket("b", encodeCounterMessage(question));
    const packets: Uint8Array[] = [];
    for (let packet = sync.pollTransmit(); packet; packet = sync.pollTransmit()) packets.push(packet.bytes);
    return packets;
  };

  it("about many changes takes as many packets as it may, and no more", () => {
    const table = new CounterTable({ writer: "a", counterGeneration: 1 });
    for (let c = 0; c < 2000; c++) table.add(`counter-${c}`, 1);
    const [{ id }] = [...table.deltas()] as [GenerationDelta];
    const sync = new CounterSync(table, new Rng(1), 0, { maxAnswerPackets: 12 });
    expect(answers(sync, { type: "wants", have: [{ id, version: 0 }] })).toHaveLength(12);
  });

  it("may begin with any part of a long list, so that no part is always left out", () => {
    const table = new CounterTable({ writer: "a", counterGeneration: 1 });
    for (let i = 0; i < 5000; i++) {
      const other = new CounterTable({ writer: `writer-${i}`, counterGeneration: 1 });
      other.add("c", 1);
      for (const delta of other.deltas()) table.merge(delta);
    }
    const sync = new CounterSync(table, new Rng(1), 0, { maxAnswerPackets: 1, maxPacketBytes: 512 });
    const checksums = table.checksums().slice();
    checksums[5]!++;
    const named = new Set<string>();
    for (let i = 0; i < 40; i++) {
      const [bytes, ...more] = answers(sync, { type: "buckets", checksums });
      expect(more).toEqual([]);
      const digest = decodeCounterMessage(bytes!) as Extract<CounterMessage, { type: "digest" }>;
      for (const { id } of digest.have) named.add(id);
      expect(digest.have.length).toBeLessThan(table.idsOf(5).length);
    }
    expect([...named].sort()).toEqual([...table.idsOf(5)].sort());
  });
});

it("the digests of a long list join without a gap, and none covers an id of another", () => {
  const table = new CounterTable({ writer: "a", counterGeneration: 1 });
  for (let i = 0; i < 5000; i++) {
    const other = new CounterTable({ writer: `writer-${i}`, counterGeneration: 1 });
    other.add("c", 1);
    for (const delta of other.deltas()) table.merge(delta);
  }
  const sync = new CounterSync(table, new Rng(1), 0, { maxPacketBytes: 512 });
  const checksums = table.checksums();
  checksums[5]!++;
  sync.handlePacket("b", encodeCounterMessage({ type: "buckets", checksums }));
  const digests: Extract<CounterMessage, { type: "digest" }>[] = [];
  for (let packet = sync.pollTransmit(); packet; packet = sync.pollTransmit())
    digests.push(decodeCounterMessage(packet.bytes) as (typeof digests)[0]);
  digests.sort((a, b) => (a.first < b.first ? -1 : 1));
  expect(digests.length).toBeGreaterThan(2);
  expect([digests[0]!.first, digests.at(-1)!.last]).toEqual(["1400000000000000", "17ffffffffffffff"]);
  for (const [i, { first, last, have }] of digests.entries()) {
    expect(have.every(({ id }) => id >= first && id <= last)).toBe(true);
    const next = digests[i + 1];
    if (next)
      expect([BigInt(`0x${last}`) + 1n, last]).toEqual([BigInt(`0x${next.first}`), expect.stringMatching(/^.{16}$/)]);
  }
});

describe("a pool", () => {
  it("agrees within some rounds in spite of packet loss, and then sends one or two packets a round", () => {
    const net = new CounterNet({ size: 50, loss: 0.2 });
    for (let i = 0; i < 50; i++) net.table(i).add("requests", i + 1);
    net.run(14);
    expect(net.values("requests")).toEqual(new Set([1275n]));
    net.loss = 0;
    net.bytes = 0;
    net.run(10);
    // Two summaries of eight bytes each.
    expect(net.bytes / 50 / 10).toBeLessThan(20);
  });

  it("counts exactly through crashes, restarts and a partition, with duplicate packets", () => {
    const net = new CounterNet({ size: 10, loss: 0.1 });
    net.duplicates = 0.3;
    let expected = 0n;
    const rng = new Rng(5);
    for (let round = 0; round < 60; round++) {
      for (let i = 0; i < 10; i++) {
        const amount = rng.below(1_000) - 300;
        net.table(i).add("adds", amount);
        expected += BigInt(amount);
      }
      if (round === 10) net.parted = (a, b) => a % 2 !== b % 2;
      if (round === 30) net.parted = () => false;
      net.run(1);
      if (round % 20 === 5) {
        // At least one member receives the counts before the process stops.
        net.run(8);
        net.restart(round % 10);
        for (let i = 0; i < 10; i++) net.table(i).compact(`n${(round + 3) % 10}`);
      }
    }
    net.run(20);
    expect(net.values("adds")).toEqual(new Set([expected]));
  });

  it("is exact after a million additions on ten nodes with packet loss and restarts", () => {
    const net = new CounterNet({ size: 10, loss: 0.01 });
    let expected = 0n;
    for (let round = 0; round < 20; round++) {
      for (let i = 0; i < 10; i++) for (let n = 0; n < 5_000; n++) net.table(i).add("adds", n % 3 === 0 ? -1 : 2);
      // Of 5,000 additions, 1,667 subtract one and the others add two.
      expected += 10n * (3_333n * 2n - 1_667n);
      net.run(1);
      if (round % 5 !== 4) continue;
      // Unsent counts are lost in a crash, so let them spread first.
      net.run(6);
      net.restart(round % 10);
    }
    net.run(12);
    expect(net.values("adds")).toEqual(new Set([expected]));
    // Ten generations and three after restarts. The fourth has added nothing yet, so it is unknown to others.
    expect(net.table(0).generations).toBe(13);
  });

  it("sends thousands of generations and many counters to a new member, packet by packet", () => {
    const net = new CounterNet({ size: 2 });
    for (let i = 0; i < 6_000; i++) {
      const table = new CounterTable({ writer: `writer-${i}`, counterGeneration: 7 });
      for (let c = 0; c < 3; c++) table.add(`counter-${c}`, i);
      for (const delta of table.deltas()) net.table(0).merge(delta);
    }
    for (let c = 0; c < 500; c++)
      net.table(0).add(`a counter with a rather long name, so that few fit into a packet, ${c}`, 1);
    net.run(150);
    expect(net.values("counter-2")).toEqual(new Set([17_997_000n]));
    // The first writer added nothing, so its generation is not sent.
    expect(net.table(1).generations).toBe(6_001);
    expect(net.table(1).checksums()).toEqual(net.table(0).checksums());
    expect(net.largest).toBeLessThanOrEqual(1_200);
    // The ids of a bucket take two digests here. Each covers its own range, so changes are not sent again for ids in
    // the other.
    expect(net.stats(1).known).toBeLessThan(net.stats(1).news / 10);
  });
});
