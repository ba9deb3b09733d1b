import { Lateness } from "@hearsay/core";
import { expect, test } from "vitest";
import { StreamPace } from "./stream-pace.ts";

test("a link counts as slow after a slow stream, and only for a while", () => {
  const pace = new StreamPace(10_000, undefined);
  for (const now of [0, 60_000]) {
    pace.onReply("peer", 400, false, now);
    expect(pace.isRecent("slow", now)).toBe(false);
    pace.onReply("peer", 900, false, now);
    expect([pace.isRecent("slow", now), pace.isRecent("slow", now + 10_000)]).toEqual([true, false]);
  }
});

test("a distant peer does not count as a slow link, once its distance is known", () => {
  const pace = new StreamPace(10_000, undefined);
  for (const now of [0, 5000, 10_000]) pace.onReply("peer", 650, false, now);
  expect(pace.isRecent("slow", 10_000)).toBe(false);
});

test("a late process does not count as a slow link", () => {
  const lateness = new Lateness();
  lateness.noteWakeUp(200, 1000);
  const pace = new StreamPace(10_000, lateness);
  for (let i = 0; i < 3; i++) pace.onReply("peer", 900, false, 1000);
  expect(pace.isRecent("slow", 1000)).toBe(false);
});

test("the next chunk holds what the peer's link carries in a second, within bounds", () => {
  const pace = new StreamPace(10_000, undefined);
  pace.onServed("peer", 100_000, 0);
  expect([1, 500, 9000].map((now) => pace.chunkBytes("peer", now))).toEqual([2 ** 20, 200_000, 2 ** 15]);
  expect(pace.chunkBytes("other", 1)).toBe(2 ** 15);
});
