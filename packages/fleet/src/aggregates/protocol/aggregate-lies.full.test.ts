import { Rng } from "@hearsay/core";
import { describe, expect, it } from "vitest";
import { type AggregateMessage, encodeAggregateMessage } from "./aggregate-codec.ts";
import { EpochClaims, maxEpoch } from "./aggregate-epochs.ts";
import { PartialAggregate, type PartialAggregateMessage } from "./partial-aggregate.ts";
import { AggregateNet, meanOf, worst } from "./testing/aggregate-net.ts";

const light = { maxBuckets: 0, extrema: 16 };

function claim(epoch: number, ageMs = 0): Uint8Array {
  return encodeAggregateMessage({ type: "ahead", name: "load", epoch, ageMs, exchange: 1 });
}

/** A request in the node's current epoch with a forged partial aggregate. */
function question(net: AggregateNet, to: number, changes: Partial<PartialAggregateMessage>): Uint8Array {
  const { epoch, ageMs } = net.at(to).present("load", net.now)!;
  const plain = new PartialAggregate(1, 0, new Rng(1), 0, 8);
  const { first, second, min, max, initiators, smallest } = plain;
  const share = { first, second, min, max, initiators, smallest, buckets: plain.buckets, ...changes };
  const message: AggregateMessage = { type: "ask", name: "load", epoch, ageMs, exchange: 2 ** 47, share };
  return encodeAggregateMessage(message);
}

function epochs(net: AggregateNet): Set<number | undefined> {
  return new Set(net.ids.map((id) => net.at(id).epochOf("load")));
}

describe("a forged epoch", () => {
  it("does not mislead a new pool if only one member announces it", () => {
    const net = new AggregateNet({ size: 20, value: () => 1, settings: light });
    net.run(1);
    for (const id of net.ids) net.at(id).handlePacket("n3", claim(2 ** 48), net.now);
    net.run(14);
    expect(epochs(net)).toEqual(new Set([1]));
  });

  it("does not mislead a new member", () => {
    const net = new AggregateNet({ size: 20, value: () => 1, settings: light });
    net.runTo(3, 20);
    const id = net.join();
    net.at(id).handlePacket("n3", claim(2 ** 48), net.now);
    net.runTo(4, 20);
    expect(epochs(net)).toEqual(new Set([4]));
    expect(net.at(id).stats.unconfirmed).toBeGreaterThan(0);
  });

  it("does not end the current epoch early, even if it is the next one", () => {
    const net = new AggregateNet({ size: 20, value: () => 1, settings: light });
    net.runTo(1, 20);
    for (const id of net.ids) net.at(id).handlePacket("n3", claim(2), net.now);
    net.run(2);
    expect(epochs(net)).toEqual(new Set([1]));
    // Two announcements are accepted, since they may come from the other side of a partition.
    for (const id of net.ids) net.at(id).handlePacket("n4", claim(2), net.now);
    expect(epochs(net)).toEqual(new Set([2]));
  });

  it("misleads a new member if two announce it, but the member returns, having no partners there", () => {
    const net = new AggregateNet({ size: 20, value: () => 1, settings: light });
    net.runTo(2, 20);
    const id = net.join();
    for (const from of ["n3", "n4"]) net.at(id).handlePacket(from, claim(2 ** 40), net.now);
    expect(net.at(id).epochOf("load")).toBe(2 ** 40);
    net.runTo(4, 20);
    expect(epochs(net)).toEqual(new Set([4]));
  });

  it("with the highest number does not end the epochs: they continue with the first", () => {
    const net = new AggregateNet({ size: 10, value: () => 3, settings: { ...light, epochRounds: 20 } });
    net.run(1);
    for (const id of net.ids) for (const from of ["a", "b"]) net.at(id).handlePacket(from, claim(maxEpoch), net.now);
    expect(epochs(net)).toEqual(new Set([maxEpoch]));
    net.run(38);
    expect(epochs(net)).toEqual(new Set([1]));
    net.run(20);
    expect(epochs(net)).toEqual(new Set([2]));
    for (const x of net.estimates()) {
      expect(x.mean).toBe(3);
      expect(x.count).toBeCloseTo(10, 1);
    }
  });
});

describe("announcements of epochs", () => {
  const position = { epoch: 5, endsAt: 100_000, alone: false };

  it("are accepted for the next epoch at the end of the current one, otherwise after a confirmation", () => {
    const claims = new EpochClaims(1_000, 50);
    const hear = (from: string, epoch: number, now: number, ageMs = 0) =>
      claims.evaluate({ from, epoch, ageMs }, position, now);
    expect(hear("a", 6, 98_500)).toBe("believed");
    expect(hear("a", 6, 97_000)).toBe("unconfirmed");
    expect(hear("a", 6, 97_500)).toBe("unconfirmed");
    expect(hear("b", 9, 97_500)).toBe("unconfirmed");
    expect(hear("b", 6, 97_500)).toBe("believed");
    expect(hear("a", 6, 98_000, 100_000)).toBe("believed");
    expect(hear("c", 4, 98_000)).toBeUndefined();
    expect(hear("c", 2 ** 40, 98_000)).toBe("too-far");
    expect(claims.evaluate({ from: "c", epoch: 2 ** 40, ageMs: 0 }, { ...position, alone: true }, 98_000)).toBe(
      "unconfirmed",
    );
  });

  it("are considered up to 2^26 epochs away, and further only by a member without partners", () => {
    const far = { ...position, epoch: 2 ** 30 };
    const hear = (distance: number, alone = false) =>
      new EpochClaims(1_000, 50).evaluate({ from: "a", epoch: 2 ** 30 + distance, ageMs: 0 }, { ...far, alone }, 0);
    expect([2 ** 26, 2 ** 26 + 1, -(2 ** 26), -(2 ** 26) - 1].map((distance) => hear(distance))).toEqual([
      "unconfirmed",
      "too-far",
      undefined,
      undefined,
    ]);
    expect([hear(2 ** 26 + 1, true), hear(-(2 ** 26) - 1, true), hear(-1, true)]).toEqual([
      "unconfirmed",
      "unconfirmed",
      undefined,
    ]);
  });

  it("of the latest eight are remembered, however often a member repeats one", () => {
    const claims = new EpochClaims(1_000, 50);
    const hear = (from: string, epoch: number) => claims.evaluate({ from, epoch, ageMs: 0 }, position, 0);
    for (let i = 0; i < 8; i++) hear(`f${i}`, 100 * (i + 1));
    for (let i = 0; i < 99; i++) hear(i % 2 === 0 ? "f0" : "f7", i % 2 === 0 ? 100 : 800);
    expect(hear("x", 100)).toBe("believed");
    hear("f8", 900);
    expect([hear("x", 100), hear("y", 900)]).toEqual(["unconfirmed", "believed"]);
  });

  it("are remembered up to a limit", () => {
    const claims = new EpochClaims(1_000, 50);
    for (let i = 0; i < 100; i++)
      expect(claims.evaluate({ from: `f${i}`, epoch: 1_000 + 10 * i, ageMs: 0 }, position, 5)).toBe("unconfirmed");
    // The first one was evicted, one of the last was not.
    expect(claims.evaluate({ from: "x", epoch: 1_000, ageMs: 0 }, position, 5)).toBe("unconfirmed");
    expect(claims.evaluate({ from: "x", epoch: 1_980, ageMs: 0 }, position, 5)).toBe("believed");
  });
});

describe("a forged partial aggregate", () => {
  const value = (node: number): number => (node % 10) / 10;

  it("distorts an epoch if values have no limits, but not the next epoch", () => {
    const net = new AggregateNet({ size: 50, value, settings: light });
    net.runTo(1, 10);
    net.at(0).handlePacket("n1", question(net, 0, { first: 1e100 }), net.now);
    net.runTo(2, 1);
    expect(net.estimates()[5]!.mean).toBeGreaterThan(1e90);
    net.runTo(3, 1);
    for (const x of net.estimates()) expect(x.mean).toBeCloseTo(meanOf(net.values), 6);
  });

  it("changes the mean only by its own part if values have limits", () => {
    const net = new AggregateNet({ size: 50, value, settings: { ...light, least: 0, greatest: 1 } });
    net.runTo(1, 10);
    const lies: Partial<PartialAggregateMessage>[] = [
      { first: 1e100 },
      { first: -2 },
      { second: 1e30 },
      { min: -5 },
      { max: 17 },
    ];
    for (const [i, lie] of lies.entries()) net.at(0).handlePacket(`n${i + 1}`, question(net, 0, lie), net.now);
    expect(net.at(0).stats.implausible).toBe(5);
    net.at(0).handlePacket("n9", question(net, 0, { first: 1.9, second: 1 }), net.now);
    net.runTo(2, 1);
    const found = net.estimates();
    expect(
      worst(
        found.map((x) => x.mean),
        meanOf(net.values),
      ),
    ).toBeLessThan(1 / 25);
    expect(Math.max(...found.map((x) => x.max))).toBe(1);
  });

  it("cannot make the count exceed the known members, or fall to 0", () => {
    const net = new AggregateNet({ size: 50, value, settings: light });
    net.runTo(1, 10);
    const tiny = Array.from({ length: 8 }, (_, id) => ({ id, share: 1e-200 }));
    net.at(0).handlePacket("n1", question(net, 0, { initiators: tiny }), net.now);
    net.runTo(2, 1);
    for (const x of net.estimates()) {
      expect(x.count).toBeGreaterThanOrEqual(1);
      expect(x.count).toBeLessThanOrEqual(50);
      expect(Number.isFinite(x.sum)).toBe(true);
    }
    net.runTo(3, 1);
    for (const x of net.estimates()) expect(x.count).toBeCloseTo(50, 1);
  });

  it("with a sketch does not lead to invalid or oversized messages", () => {
    const net = new AggregateNet({ size: 10, value: (node) => 1 + node, settings: { extrema: 8 } });
    net.runTo(1, 10);
    for (let i = 0; i < 30; i++) {
      const keys = Array.from({ length: 255 }, (_, k) => 2 ** 20 + (i * 255 + k));
      const buckets = { level: i % 2 ? 20 : i % 7, keys, weights: keys.map(() => 1) };
      net.at(0).handlePacket(`f${i}`, question(net, 0, { buckets }), net.now);
    }
    net.run(20);
    for (let id = 1; id < 10; id++) expect(net.at(id).stats.malformed).toBe(0);
    expect(net.largest).toBeLessThanOrEqual(1_400);
    for (const x of net.presents()) expect(Number.isFinite(x.quantile(0.5)!)).toBe(true);
    net.runTo(3, 1);
    for (const x of net.estimates()) expect(Math.abs(x.quantile(0.5)! - 5)).toBeLessThan(1);
  });

  it("is not the only check: a source's own values are limited as well", () => {
    const settings = { ...light, least: 0, greatest: 1 };
    const net = new AggregateNet({ size: 10, value: (node) => (node === 3 ? 7 : 0.5), settings });
    net.runTo(2, 1);
    expect(net.estimates().every((x) => Math.round(x.count) === 9 && x.mean === 0.5)).toBe(true);
    expect(net.at(3).hasValue("load")).toBe(false);
    expect(() => new AggregateNet({ size: 1, value, settings: { least: 1, greatest: 1 } })).toThrow(
      "must be less than greatest",
    );
  });
});
