import { expect, it } from "vitest";
import { Rng } from "../util/rng.ts";
import { ZonedPeers } from "./zoned-peers.ts";

/** Peers in zones of 50 members, of which this node is one of zone 0. */
function peersIn(zones: number) {
  const names = Array.from({ length: 50 * zones - 1 }, (_, i) => `${(i + 1) % zones}-${i}`);
  const zone = { outside: 50 * (zones - 1), version: 0, has: (name: string) => name.startsWith("0-") };
  const peers = new ZonedPeers<string>(zone, (name) => name);
  peers.set(names);
  const rng = new Rng(3);
  const draw = (perMember: number, perZone: number) => {
    const candidates = peers.candidates(perMember, perZone, rng);
    return candidates[rng.below(candidates.length)]!;
  };
  return { names, zone, peers, draw };
}

it("a zone chooses the given number of peers in other zones, whatever the number of zones", () => {
  for (const zones of [2, 10]) {
    const { zone, draw } = peersIn(zones);
    const outside = Array.from({ length: 25_000 }, () => draw(3, 6)).filter((name) => !zone.has(name));
    // 6 of the 3 * 50 choices of a zone. The tolerance of 0.005 is four standard errors of 25,000 draws.
    expect(outside.length / 25_000).toBeCloseTo(6 / 150, 2);
    expect(new Set(outside.map((name) => name.split("-")[0])).size).toBe(zones - 1);
  }
});

it("all peers are equally likely without other zones, and if a zone has to send more than that", () => {
  const { names, zone, peers } = peersIn(2);
  expect(peers.candidates(1, 100, new Rng(1))).toBe(names);
  zone.outside = 0;
  expect(peers.candidates(1, 1, new Rng(1))).toBe(names);
  expect(new ZonedPeers<string>(undefined, (name) => name).candidates(1, 1, new Rng(1))).toEqual([]);
});

it("follows members that change their zone", () => {
  const { zone, peers, draw } = peersIn(2);
  expect(peers.shareOutside(1, 1)).toBeCloseTo(1 / 50);
  zone.has = (name) => name.startsWith("1-");
  zone.version++;
  const near = Array.from({ length: 100 }, () => draw(1, 1)).filter((name) => name.startsWith("1-"));
  expect(near.length).toBeGreaterThan(90);
});

it("a bridge makes its part of the choices outside, half of its own at most", () => {
  const { names, zone } = peersIn(2);
  const shareOf = (bridges: number) => {
    const peers = new ZonedPeers<string>({ ...zone, bridges }, (name) => name);
    peers.set(names);
    return peers.shareOutside(3, 6);
  };
  expect([16, 4, 1].map(shareOf)).toEqual([1 / 8, 1 / 2, 1 / 2]);
});
