import { Lateness } from "@hearsay/core";
import { expect, test } from "vitest";
import { Silences } from "./silences.ts";

function asked() {
  const lateness = new Lateness();
  const silences = new Silences(lateness);
  silences.expect("a", 1000);
  return { lateness, silences };
}

test("a silence lasts from the earliest open question until any progress", () => {
  const { silences } = asked();
  expect(silences.silentMs("a", 500)).toBe(0);
  silences.expect("a", 600);
  silences.expect("a", 1500);
  expect([silences.silentMs("a", 2000), silences.silentMs("b", 2000)]).toEqual([1400, 0]);
  silences.end("a");
  expect(silences.silentMs("a", 3000)).toBe(0);
});

test("neither a pause of this node nor the first second of a backlog of packets is held against the peer", () => {
  const paused = asked();
  paused.lateness.noteWakeUp(5000, 6100);
  const flooded = asked();
  flooded.lateness.noteUnread(true, 1100);
  expect(paused.silences.silentMs("a", 6100)).toBe(100);
  expect([2100, 6100].map((now) => flooded.silences.silentMs("a", now))).toEqual([100, 4100]);
});

test("a node that is late in every turn still finds a peer silent", () => {
  const { lateness, silences } = asked();
  for (let now = 1800; now <= 9000; now += 800) lateness.noteWakeUp(800, now);
  expect(silences.silentMs("a", 9000)).toBeGreaterThan(4000);
});
