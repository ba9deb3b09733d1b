import { expect, test } from "vitest";
import { TransitDelay } from "./transit-delay.ts";

test.each([
  ["jitter is no delay", [0, 1000, 2000], [50, 1900, 2050], [0, 0, 0]],
  ["a burst after an outage is late", [0, 1000, 3000, 6000], [50, 6050, 6050, 6050], [0, 5000, 3000, 0]],
  ["a lasting delay becomes the baseline", [0, 1000, 2000, 3000], [0, 6000, 7000, 8000], [0, 5000, 0, 0]],
  ["a restarted sender has a new clock", [60_000, 900, 1000, 2000], [0, 2000, 2100, 6100], [0, 0, 0, 3000]],
  ["the sender's clock may wrap", [2 ** 32 - 500, 500, 1500], [0, 1000, 4000], [0, 0, 2000]],
])("%s", (_, sent, arrived, expected) => {
  const delay = new TransitDelay();
  expect(sent.map((at, i) => delay.measure(at, arrived[i]!))).toEqual(expected);
});
