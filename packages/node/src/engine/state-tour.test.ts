import type { Endpoint } from "@hearsay/core";
import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { StateTour } from "./state-tour.ts";

const members = (count: number): Endpoint[] =>
  Array.from({ length: count }, (_, i) => ({ address: "10.0.0.1", port: i + 1 }));

/** The ports of the contacted members until nothing is due, with the times. */
function visits(
  tour: StateTour,
  living: readonly Endpoint[],
  onVisit: (now: number, count: number) => void = () => {},
) {
  const ports: number[] = [];
  while (tour.deadline < Number.POSITIVE_INFINITY) {
    const now = tour.deadline;
    const member = tour.next(now, () => living);
    if (member) ports.push(member.port);
    onVisit(now, ports.length);
  }
  return ports;
}

const random = () => {
  const rng = new Rng(5);
  return () => rng.float();
};

test("after a start each member of a small pool is visited once, within a second or so each", () => {
  const tour = new StateTour(random());
  expect(tour.deadline).toBe(Number.POSITIVE_INFINITY);
  tour.begin(1000);
  let end = 0;
  const ports = visits(tour, members(15), (now) => {
    end = now;
  });
  expect([...ports].sort((a, b) => a - b)).toEqual(members(15).map(({ port }) => port));
  expect(end).toBeLessThan(1000 + 16 * 1500);
});

test("it begins again when a member joins meanwhile, but not for a later one", () => {
  const tour = new StateTour(random());
  tour.begin(0);
  const ports = visits(tour, members(5), (now, count) => {
    if (count === 3) tour.joined(now);
  });
  expect(ports.length).toBe(8);
  tour.joined(61_000);
  expect(tour.deadline).toBe(Number.POSITIVE_INFINITY);
  tour.begin(62_000);
  expect(visits(tour, members(5))).toHaveLength(5);
});

test("a large pool costs no more than a small one", () => {
  for (const [count, most] of [
    [63, 4],
    [255, 1],
    [5000, 0],
  ] as const) {
    const tour = new StateTour(random());
    tour.begin(0);
    expect(visits(tour, members(count))).toHaveLength(most);
  }
});
