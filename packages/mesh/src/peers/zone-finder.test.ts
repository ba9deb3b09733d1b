/** How a member with the tag `zone=auto` chooses its zone from round-trip times. Whole pools are in `tests/zones/zones.full.test.ts`. */
import { Rng } from "@hearsay/core";
import { beforeEach, expect, test } from "vitest";
import { isLearning, ZoneFinder } from "./zone-finder.ts";

class SteadyRng extends Rng {
  draw = 0;
  override jitter(value: number): number {
    return value;
  }
  override float(): number {
    return this.draw;
  }
}

let rng: SteadyRng;
let finder: ZoneFinder;
beforeEach(() => {
  rng = new SteadyRng(1);
  finder = new ZoneFinder("me", rng, 0);
});

/** Members by zone: names, with their round-trip times in ms. Returns the zone that the finder chooses. */
function choose(current: string, zones: Readonly<Record<string, readonly number[]>>, now = 0): string {
  const zoneOf = new Map<string, string>();
  for (const [zone, rtts] of Object.entries(zones)) {
    for (const [i, rttMs] of rtts.entries()) {
      zoneOf.set(`${zone}/${i}`, zone);
      for (let ping = 0; ping < 2 && rttMs > 0; ping++) finder.onPing(`${zone}/${i}`, rttMs);
    }
  }
  const zone = finder.choose(
    current,
    [...zoneOf.keys()],
    (name) => zoneOf.get(name)!.replace("none", "") || undefined,
    now,
  );
  for (const name of zoneOf.keys()) finder.forget(name);
  return zone;
}

const times = (count: number, rttMs: number) => new Array<number>(count).fill(rttMs);

test("a member chooses the largest near zone; zones with given names come first", () => {
  expect(choose("auto", { "auto-a": times(2, 1), "auto-b": times(3, 1), "auto-c": times(9, 40) })).toBe("auto-b");
  expect(choose("auto", { "auto-b": times(2, 1), "auto-a": times(2, 1) })).toBe("auto-a");
  expect(choose("auto", { "auto-a": times(9, 1), eu: times(1, 1) })).toBe("eu");
});

test("a zone is near if most of its measured members answer within 10 ms", () => {
  expect(choose("auto", { eu: [9.9, 9.9, 10] })).toBe("eu");
  expect(choose("auto", { eu: [9.9, 10], none: [0] })).toBe("auto");
  expect(choose("auto", { eu: [9.9, 0, 0, 0] })).toBe("eu");
});

test("the smaller one of the latest two round-trip times counts", () => {
  const nearAfter = (...rtts: readonly number[]) => {
    finder.forget("a");
    for (const rttMs of rtts) finder.onPing("a", rttMs);
    return finder.choose("auto", ["a"], () => "eu", 0) === "eu";
  };
  expect([nearAfter(50, 5), nearAfter(5, 50), nearAfter(5, 50, 50), nearAfter(50)]).toEqual([true, true, false, false]);
});

test("without a near zone a member founds one, after it has measured 20 others, or all of a smaller pool", () => {
  expect(choose("auto", { none: [...times(19, 40), ...times(11, 0)] })).toBe("auto");
  expect(choose("auto", { none: [...times(20, 40), ...times(10, 0)] })).toBe("auto-me");
  expect([choose("auto", { none: [40, 0] }), choose("auto", { none: [40, 40] })]).toEqual(["auto", "auto-me"]);
  expect(choose("auto", {})).toBe("auto");
});

test("of several near members without a zone, one founds it at a time on average", () => {
  const isFounded = (draw: number) => {
    rng.draw = draw;
    return choose("auto", { none: [1, 1, 1, 40] }) === "auto-me";
  };
  expect([isFounded(0.24), isFounded(0.25)]).toEqual([true, false]);
});

test("a member changes to a larger zone after 30 s, then after a minute, and so on up to an hour", () => {
  let zone = choose("auto", { "auto-a": times(2, 1) }, 1000);
  const pauses: number[] = [];
  for (let now = 1000, i = 0; i < 9; i++) {
    const next = zone === "auto-a" ? "auto-b" : "auto-a";
    const since = now;
    while (zone !== next) zone = choose(zone, { [next]: times(5, 1), [zone]: times(1, 1) }, (now += 10_000));
    pauses.push((now - since) / 1000);
  }
  expect(pauses).toEqual([30, 60, 120, 240, 480, 960, 1920, 3600, 3600]);
});

test("a member stays in a zone with a given name while that is near", () => {
  expect(choose("auto", { eu: times(2, 1) })).toBe("eu");
  expect([finder.hasChosen("eu"), finder.hasChosen("us"), finder.hasChosen(undefined)]).toEqual([true, false, false]);
  const later = 1e9;
  expect(choose("eu", { eu: times(1, 1), us: times(9, 1) }, later)).toBe("eu");
  expect(choose("eu", { eu: [], us: times(9, 1) }, later)).toBe("eu");
  expect(choose("eu", { eu: times(1, 40), us: times(9, 1) }, later)).toBe("us");
});

test("the choice is reviewed after 15 s, then every 5 s without a zone, and every 30 s with one", () => {
  const isDue = (...at: readonly number[]) => at.map((now) => finder.isDue(now));
  expect(isDue(14_999, 15_000)).toEqual([false, true]);
  choose("auto", {}, 20_000);
  expect(isDue(24_999, 25_000)).toEqual([false, true]);
  choose("eu", {}, 30_000);
  expect(isDue(59_999, 60_000)).toEqual([false, true]);
});

test("only the tag auto, and zones that were founded, are learnt", () => {
  expect(["auto", "auto-me", "automatic", "eu", undefined].map(isLearning)).toEqual([true, true, false, false, false]);
});
