import type { SerfEvent, SerfMember, SerfMemberEventType } from "@hearsay/serf";
import { describe, expect, test } from "vitest";
import { dampingSettings, FlapDamping } from "./flap-damping.ts";

const second = 1000;
const minute = 60 * second;

const about = (type: SerfMemberEventType, name = "b"): SerfEvent => ({ type, member: { name } as SerfMember });

/** The member fails and returns at these times, on a connected node. Returns what `onEvent` says about each return. */
function flapAt(damping: FlapDamping, times: readonly number[], name = "b") {
  damping.onPacket(times[0]! - minute);
  return times.map((at, i) => {
    for (let now = times[i - 1] ?? at - minute; now < at; now += second) damping.onPacket(now);
    damping.onEvent(about("member-failed", name), at);
    return damping.onEvent(about("member-join", name), at);
  });
}

const everySeconds = (seconds: number, count: number) => Array.from({ length: count }, (_, i) => i * seconds * second);

const freshDamping = (stopping: readonly string[] = [], settings = {}) =>
  new FlapDamping(settings, { probeIntervalMs: second, isStopping: (name) => stopping.includes(name) });

test("a member that flaps every 30 s is damped at its fifth return", () => {
  const damping = freshDamping();
  const returns = flapAt(damping, everySeconds(30, 6));
  expect(returns).toEqual([undefined, undefined, undefined, undefined, "begun", "active"]);
  expect(damping.isDamped("b")).toBe(true);
  expect(damping.isDamped("c")).toBe(false);
});

test.each([
  ["evenly", everySeconds(200, 1000)],
  ["all at once", everySeconds(600, 1000).flatMap((at) => [at, at, at])],
  ["shortly before and after ten minutes", everySeconds(600, 1000).flatMap((at) => [at, at + 1, at + 599_999])],
])("three restarts in ten minutes, %s, are never damped", (_, times) => {
  expect(flapAt(freshDamping(), times)).not.toContain("begun");
});

test("a return after a planned stop or a leave is no flap", () => {
  expect(flapAt(freshDamping(["b"]), everySeconds(1, 100))).not.toContain("begun");
  const damping = freshDamping();
  for (const at of everySeconds(1, 100)) {
    expect(flapAt(damping, [at])).toEqual([undefined]);
    damping.onEvent(about("member-leave"), at);
  }
});

test("failures while this node receives nothing, and shortly after, are no flaps", () => {
  const damping = freshDamping();
  for (let now = 0; now < 100 * minute; now += second) {
    const isConnected = now % minute < 40 * second;
    if (isConnected) damping.onPacket(now);
    if (now % minute !== 50 * second && now % minute !== 5 * second) continue;
    damping.onEvent(about("member-failed"), now);
    expect(damping.onEvent(about("member-join"), now)).toBeUndefined();
  }
});

describe("a damped member", () => {
  function damped(settings = {}) {
    const damping = freshDamping([], settings);
    flapAt(damping, everySeconds(30, 20));
    return { damping, lastReturn: 19 * 30 * second };
  }

  test.each([
    [{}, 1],
    [{ halfLifeMs: 5 * minute }, 10],
    [{ suppressLimit: 3 }, 10],
    [{ reuseLimit: 2 }, 10],
    [{ maxSuppressMs: 8 * minute }, 8],
  ])("with the settings %j is released %i min after its last return", (settings, minutes) => {
    const { damping, lastReturn } = damped(settings);
    let released: string[] = [];
    let now = lastReturn;
    // The first deadline may be too early: each flap moves the release.
    while (released.length === 0 && now < Number.POSITIVE_INFINITY) {
      now = damping.nextDeadline();
      released = damping.release(now);
    }
    expect(now).toBeCloseTo(lastReturn + minutes * minute, -3);
    expect(released).toEqual(["b"]);
    expect(damping.isDamped("b")).toBe(false);
    expect(damping.nextDeadline()).toBe(Number.POSITIVE_INFINITY);
  });

  test("causes no events until then, except when it leaves or is removed", () => {
    const { damping, lastReturn } = damped();
    for (const type of ["member-update", "member-suspect", "member-refuted", "member-failed"] as const)
      expect(damping.onEvent(about(type), lastReturn)).toBe("active");
    expect(damping.onEvent(about("member-update", "c"), lastReturn)).toBeUndefined();
    expect(damping.onEvent(about("member-leave"), lastReturn)).toBeUndefined();
    expect(damping.isDamped("b")).toBe(false);
    expect(damping.onEvent(about("member-join"), lastReturn)).toBeUndefined();
  });

  test("keeps its penalty after its release, so its next flap damps it again", () => {
    const { damping, lastReturn } = damped();
    for (let now = lastReturn; now < lastReturn + minute; now += second) damping.onPacket(now);
    expect(damping.release(lastReturn + minute)).toEqual(["b"]);
    expect(flapAt(damping, [lastReturn + 2 * minute])).toEqual(["begun"]);
  });

  test("has a capped penalty, so one flap ten minutes after a long crash loop is reported", () => {
    const damping = freshDamping();
    flapAt(damping, everySeconds(1, 600));
    expect(damping.release(20 * minute)).toEqual(["b"]);
    expect(flapAt(damping, [20 * minute])).toEqual([undefined]);
  });

  test("needs several flaps for a new damping once its penalty has decayed", () => {
    const { damping } = damped();
    const later = 30 * minute;
    expect(damping.release(later)).toEqual(["b"]);
    expect(flapAt(damping, [later, later + 30 * second])).toEqual([undefined, undefined]);
  });
});

test("refuses settings that are out of range or never damp", () => {
  expect(dampingSettings({})).toEqual({ halfLifeMs: 300_000, suppressLimit: 4, reuseLimit: 2, maxSuppressMs: 600_000 });
  for (const [settings, problem] of [
    [{ halfLifeMs: 0 }, "halfLifeMs must be a number greater than 0, received 0"],
    [{ reuseLimit: Number.NaN }, "reuseLimit must be a number greater than 0, received NaN"],
    [{ reuseLimit: 5 }, "reuseLimit must not exceed suppressLimit (4), received 5"],
    [
      { maxSuppressMs: 300_000 },
      "maxSuppressMs must be long enough for a penalty to decay from suppressLimit to reuseLimit, received 300000",
    ],
  ] as const) {
    expect(() => dampingSettings(settings)).toThrow(new RangeError(problem));
  }
});

test.each([
  [29_999, false],
  [30_000, true],
])("%i ms after this node's connection has returned, failures are flaps: %s", (delayMs, isFlap) => {
  const damping = freshDamping();
  const returns = Array.from({ length: 6 }, (_, i) => {
    const reconnectedAt = i * minute;
    for (let now = reconnectedAt; now <= reconnectedAt + delayMs; now += second) damping.onPacket(now);
    damping.onEvent(about("member-failed"), reconnectedAt + delayMs);
    return damping.onEvent(about("member-join"), reconnectedAt + delayMs);
  });
  expect(returns.includes("begun")).toBe(isFlap);
});

test.each([
  [3000, true],
  [3001, false],
])("with packets every %i ms, failures are flaps: %s", (gapMs, isFlap) => {
  const damping = freshDamping();
  const returns: unknown[] = [];
  for (let now = 0, i = 1; i <= 6; now += gapMs) {
    damping.onPacket(now);
    if (now < i * minute) continue;
    damping.onEvent(about("member-failed"), now);
    returns.push(damping.onEvent(about("member-join"), now));
    i++;
  }
  expect(returns.includes("begun")).toBe(isFlap);
});
