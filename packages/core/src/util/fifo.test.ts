import { expect, it } from "vitest";
import { Fifo } from "./fifo.ts";
import { Rng } from "./rng.ts";

it("has the order of an array, whether it is short, long, or emptied", () => {
  const rng = new Rng(1);
  const fifo = new Fifo<number>();
  const expected: number[] = [];
  let next = 0;
  for (const [steps, added] of [
    [100, 1],
    [4000, 3],
    [9000, 1],
    [50, 3],
  ] as const) {
    for (let i = 0; i < steps; i++) {
      if (rng.below(4) < added) {
        fifo.push(next);
        expected.push(next++);
      } else if (fifo.shift() !== expected.shift()) expect.unreachable();
      if (fifo.first !== expected[0] || fifo.length !== expected.length) expect.unreachable();
    }
  }
  expect(next).toBeGreaterThan(5000);
});
