import { expect, test } from "vitest";
import { cutOff, memberAt, ringLayout } from "./ring-layout.ts";

test.each([2, 5, 100, 1000, 5000])("%i members have places of their own inside the ring", (members) => {
  const { places, spacing } = ringLayout(members, 250);
  const found = Array.from(
    { length: members },
    (_, i) => `${places[2 * i]!.toFixed(1)} ${places[2 * i + 1]!.toFixed(1)}`,
  );
  expect(new Set(found).size).toBe(members);
  expect(spacing).toBeGreaterThan(2);
  for (let i = 0; i < members; i++) expect(Math.hypot(places[2 * i]!, places[2 * i + 1]!)).toBeLessThan(250.1);
});

test("a click finds the member next to it, and only there", () => {
  const layout = ringLayout(100, 250);
  expect(memberAt(layout, layout.places[34]! + 3, layout.places[35]!)).toBe(17);
  expect(memberAt(layout, 0, 0)).toBeUndefined();
});

test("a line cuts off the members on its smaller side", () => {
  const layout = ringLayout(100, 250);
  const right = cutOff(layout, { x: 100, y: -300 }, { x: 100, y: 300 })!;
  expect(right).toContain(25);
  expect(right.length).toBeLessThan(50);
  expect(cutOff(layout, { x: 300, y: -300 }, { x: 300, y: 300 })).toBeUndefined();
});
