import { describe, expect, it } from "vitest";
import type { Member } from "../model/member.ts";
import { Rng } from "../util/rng.ts";
import { MemberList } from "./member-list.ts";
import { PeerChoice, shareOutside } from "./peer-choice.ts";

/** Members named by their zone and number; the node itself is in zone 0. */
function choose(zones: number, members: number) {
  const rng = new Rng(7);
  const list = new MemberList();
  for (let i = 0; i < zones * members; i++) {
    const name = `${i % zones}-${i}`;
    const bytes = { addr: Uint8Array.of(10, 0, 0, i), meta: new Uint8Array(0), vsn: new Uint8Array(6) };
    list.add(list.describe({ name, port: 7946, incarnation: 1, since: 0, ...bytes }), rng);
  }
  const peers = new PeerChoice(
    list,
    { outside: (zones - 1) * members, version: 1, has: (name) => name.startsWith("0-") },
    1000,
  );
  return { peers, rng, list };
}

const isFar = ({ name }: Member) => !name.startsWith("0-");

describe("peers of a node with a zone", () => {
  it("are outside as often as the messages of the whole zone need", () => {
    const { peers, rng } = choose(4, 50);
    const chosen = Array.from({ length: 10_000 }, () => peers.random(3, 12, 20, rng, () => true)).flat();
    expect(chosen).toHaveLength(30_000);
    // 20 of the 12 * 50 messages of a zone.
    expect(chosen.filter(isFar).length / chosen.length).toBeCloseTo(1 / 30, 2);
  });

  it("are chosen among all members if the zone is so small that it must send as many messages to others", () => {
    const { peers, rng } = choose(50, 1);
    const chosen = Array.from({ length: 100 }, () => peers.random(3, 12, 20, rng, () => true)).flat();
    expect(chosen.filter(isFar).length).toBeGreaterThan(280);
    expect(shareOutside({ outside: 49 }, 50, 20 / 12)).toBeUndefined();
  });

  it("are outside if the zone has too few that may be chosen", () => {
    const { peers, rng } = choose(4, 50);
    expect(peers.random(3, 12, 20, rng, isFar)).toHaveLength(3);
  });

  it("are probed outside by few, and by all members after two suspicions there", () => {
    const { peers, rng, list } = choose(2, 50);
    const far = list.all().filter(isFar);
    const probedAt = (now: number) =>
      Array.from({ length: 100 }, () => far.filter((member) => !peers.skipsProbe(member, rng, now)).length).reduce(
        (sum, count) => sum + count,
      ) / 100;
    // Each round over all 100 members has 50 probes inside, and 2 of 50 outside.
    expect(probedAt(0)).toBeGreaterThan(1);
    expect(probedAt(0)).toBeLessThan(4);
    peers.onSuspected("1-1", 0);
    peers.onSuspected("1-1", 100);
    expect(probedAt(200)).toBeLessThan(4);
    peers.onSuspected("1-3", 300);
    expect(probedAt(400)).toBe(50);
    expect(probedAt(10_000)).toBeLessThan(4);
    for (const name of ["0-2", "0-4"]) peers.onSuspected(name, 20_000);
    expect(probedAt(20_000)).toBeLessThan(4);
    // Two suspicions with five probe intervals between them have no common cause.
    peers.onSuspected("1-5", 30_000);
    peers.onSuspected("1-7", 35_000);
    expect(probedAt(35_000)).toBeLessThan(4);
    peers.onSuspected("1-9", 39_999);
    expect([probedAt(44_998), probedAt(44_999) < 4]).toEqual([50, true]);
  });
});
