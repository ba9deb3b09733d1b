import { expect, test } from "vitest";
import { checkedConfig } from "../config/config.ts";
import { Load } from "./load.ts";

/** Plays phases of ten seconds, and returns after each of them whether the pool is busy. */
function busyAfter(...phases: { perSecond: number; bytes?: number; keys?: number }[]): boolean[] {
  const load = new Load(checkedConfig({}));
  let now = 0;
  return phases.map(({ perSecond, bytes = 100, keys = 1000 }) => {
    for (let write = 0; write < 10 * perSecond; write++) {
      now += 1000 / perSecond;
      load.count([`key-${write % keys}`], bytes, now);
    }
    return load.isBusy(now);
  });
}

test("a pool becomes busy at 25 writes a second, and calm below 20", () => {
  const phases = [2, 23, 26, 22, 18, 23].map((perSecond) => ({ perSecond }));
  expect(busyAfter(...phases)).toEqual([false, false, true, true, false, false]);
});

test("a pool whose writes need streams is not busy", () => {
  const phases = [300, 500, 700, 500].map((bytes) => ({ perSecond: 100, bytes }));
  expect(busyAfter(...phases)).toEqual([true, true, false, false]);
});

test("rapid rewrites of a few keys make no pool busy", () => {
  expect(busyAfter({ perSecond: 200, keys: 20 }, { perSecond: 200, keys: 200 })).toEqual([false, true]);
});

test.each([100, 270, 600])("rapid rewrites of %i tiny keys make no pool busy", (keys) => {
  expect(busyAfter({ perSecond: 3 * keys, bytes: 24, keys })).toEqual([false]);
});

test.each([
  { rewrittenBytes: 50, isBusy: true },
  { rewrittenBytes: 150, isBusy: false },
])("rewrites of $rewrittenBytes bytes between new keys of 100 bytes: busy is $isBusy", ({ rewrittenBytes, isBusy }) => {
  const load = new Load(checkedConfig({}));
  for (let now = 0; now <= 5000; now += 20) {
    load.count([`key-${now}`], 100, now);
    load.count(["load"], rewrittenBytes, now);
  }
  expect(load.isBusy(5000)).toBe(isBusy);
});

test("a pool is calm within seconds after its last write", () => {
  const load = new Load(checkedConfig({}));
  for (let now = 0; now <= 5000; now += 10) load.count([`key-${now}`], 100, now);
  expect([load.isBusy(6000), load.isBusy(7000)]).toEqual([true, false]);
});
