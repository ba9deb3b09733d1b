/** When a member becomes a bridge, and when it ceases to be one. */
import { expect, test } from "vitest";
import { BridgeRole } from "./bridge-role.ts";
import { rankOf } from "./ranking.ts";

const names = Array.from({ length: 5 }, (_, i) => `web-${i}`);
const [first, second, third] = names.toSorted((a, b) => rankOf(a, names, 0) - rankOf(b, names, 0)) as [
  ...[string, string, string],
];

/** The first time from `now` on at which the role has changed: ms. */
function changeOf(role: BridgeRole, others: readonly string[], now: number): number {
  const before = role.isBridge;
  for (let at = now, i = 0; i < 9; at = role.nextDeadline(), i++) {
    role.review(others, at);
    if (role.isBridge !== before) return at - now;
  }
  return Number.POSITIVE_INFINITY;
}

test("one of the chosen members becomes a bridge five seconds after its start, others never", () => {
  for (const [name, delay] of [
    [first, 5000],
    [second, 5000],
    [third, Number.POSITIVE_INFINITY],
  ] as const) {
    const role = new BridgeRole(name, 2);
    role.start(1000);
    expect(changeOf(role, names, 1000), name).toBe(delay);
    expect(role.nextDeadline()).toBe(Number.POSITIVE_INFINITY);
  }
});

test("a member takes the place of a failed bridge after half a second, and gives it back after a minute", () => {
  const role = new BridgeRole(second, 1);
  role.start(0);
  expect(role.review(names, 10_000)).toBe(false);
  const left = names.filter((name) => name !== first);
  expect(changeOf(role, left, 20_000)).toBe(500);
  expect(role.review(left, 21_000)).toBe(false);
  expect(changeOf(role, names, 30_000)).toBe(60_000);
  // A bridge that restarts within that time changes nothing.
  expect(changeOf(role, left, 100_000)).toBe(500);
  expect([role.review(names, 110_000), role.review(left, 169_000), role.review(left, 180_000)]).toEqual([
    false,
    false,
    false,
  ]);
  expect(role.nextDeadline()).toBe(Number.POSITIVE_INFINITY);
});

test("a seed is a bridge at once", () => {
  const role = new BridgeRole(third, 1);
  role.isSeed = true;
  role.start(0);
  expect(changeOf(role, names, 0)).toBe(0);
});

test("a member that cannot enter the upper pool tries again after a minute", () => {
  for (const isSeed of [false, true]) {
    const role = new BridgeRole(first, 1);
    role.isSeed = isSeed;
    role.start(0);
    changeOf(role, names, 0);
    role.fail(10_000);
    expect(role.isBridge).toBe(false);
    expect(changeOf(role, names, 10_000)).toBe(60_000);
  }
});
