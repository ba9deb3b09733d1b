/** The error that a reading states while the two sides of a partition merge. */
import { expect, test } from "vitest";
import { AggregateNet } from "./testing/aggregate-net.ts";

test("a reading states an error again when other members return within its epoch", () => {
  const net = new AggregateNet({ size: 5, value: (node) => (node < 2 ? 0 : 8), settings: { epochRounds: 100 } });
  const read = () => net.at(0).estimate("load", net.now)!;
  net.runTo(1, 50);
  net.parted = (a, b) => a < 2 !== b < 2;
  net.runTo(2, 60);
  expect(read()).toMatchObject({ epoch: 2, mean: 0, meanError: 0 });
  net.parted = () => false;
  net.run(5);
  expect(read().epoch).toBe(2);
  expect(read().meanError).toBeGreaterThan(0.01);
});
