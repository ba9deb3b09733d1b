import { Lateness } from "@hearsay/core";
import { PeerLink } from "@hearsay/mesh/links/peer-link";
import { expect, test } from "vitest";
import { StreamPace } from "./stream-pace.ts";

function linkWith(roundTripMs: number, lateness = new Lateness()): PeerLink {
  const link = new PeerLink(lateness);
  link.onHandshake(roundTripMs, 0);
  return link;
}

test("a link counts as slow after a slow stream, and only for a while", () => {
  const pace = new StreamPace(10_000);
  for (const now of [0, 60_000]) {
    pace.onReply(linkWith(200), 400, false, now);
    expect(pace.isRecent("slow", now)).toBe(false);
    pace.onReply(linkWith(200), 900, false, now);
    expect([pace.isRecent("slow", now), pace.isRecent("slow", now + 10_000)]).toEqual([true, false]);
  }
});

test("a distant peer does not count as a slow link", () => {
  const pace = new StreamPace(10_000);
  for (const now of [0, 5000, 10_000]) pace.onReply(linkWith(300), 650, false, now);
  expect(pace.isRecent("slow", 10_000)).toBe(false);
});

test("a late process does not count as a slow link", () => {
  const lateness = new Lateness();
  lateness.noteWakeUp(200, 1000);
  const pace = new StreamPace(10_000);
  for (let i = 0; i < 3; i++) pace.onReply(linkWith(1, lateness), 900, false, 1000);
  expect(pace.isRecent("slow", 1000)).toBe(false);
});

test("the next chunk holds what the peer's link carries in a second, within bounds", () => {
  const pace = new StreamPace(10_000);
  pace.onServed("peer", 100_000, 0);
  expect([1, 500, 9000].map((now) => pace.chunkBytes("peer", linkWith(0), now))).toEqual([2 ** 20, 200_000, 2 ** 15]);
  expect(pace.chunkBytes("other", linkWith(0), 1)).toBe(2 ** 15);
});
