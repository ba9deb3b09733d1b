import { expect, it } from "vitest";
import { shareOf } from "./share.ts";

it("spreads the members evenly, differently for each roll-out", () => {
  const names = Array.from({ length: 10_000 }, (_, index) => `node-${index}.example`);
  const canaries = (id: string) => names.filter((name) => shareOf(id, name) < 0.01);
  const [first, second] = [canaries("a1"), canaries("a2")];
  expect(first.length).toBeGreaterThan(70);
  expect(first.length).toBeLessThan(130);
  expect(second.length).toBeGreaterThan(70);
  expect(second.length).toBeLessThan(130);
  expect(first.filter((name) => second.includes(name)).length).toBeLessThan(8);
});

it("gives a member the same position in every version: members of different versions must agree on the canaries", () => {
  expect(["node-1", "node-2", "é"].map((name) => shareOf("a1", name))).toEqual([
    0.4568212148733437, 0.3241926864720881, 0.34954490629024804,
  ]);
});
