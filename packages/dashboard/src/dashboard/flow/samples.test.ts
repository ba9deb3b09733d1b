import { expect, test } from "vitest";
import { quantile, samplesOf } from "./samples.ts";

test.each([
  [0.5, [0, 10, 0, 0], 1.5],
  [0.99, [0, 10, 0, 0], 1.99],
  [0.5, [4, 0, 4, 0], 1],
  [1, [1, 0, 1, 0], 5],
  // Above all limits only the last limit is known.
  [0.5, [0, 0, 0, 3], 5],
  [0.5, [0, 0, 0, 0], undefined],
])("quantile %d of %j", (share, counts, expected) => {
  const found = quantile([1, 2, 5], counts, share);
  if (expected === undefined) expect(found).toBeUndefined();
  else expect(found).toBeCloseTo(expected, 6);
});

/** An agent that has sent so many packets. */
function statsAfter(seconds: number, sent: number) {
  return {
    time: new Date(1000 * seconds).toISOString(),
    packets: { sent, received: 2 * sent },
    bytes: { sent: 100 * sent, received: 200 * sent },
    connectionBytes: { sent: 0, received: 0 },
    streamBytes: { sent: 0, received: 0 },
    queues: { member: 1, intent: 2, event: 3, query: 4 },
    probes: { limitsMs: [1, 2, 5], counts: [sent, 0, 0, 0] },
    healthScore: 0,
  };
}

test("the bandwidth is the sum of packets, streams and connections", () => {
  const later = {
    ...statsAfter(2, 10),
    connectionBytes: { sent: 4000, received: 8000 },
    streamBytes: { sent: 200, received: 600 },
  };
  expect(samplesOf([statsAfter(0, 0), later])).toMatchObject([{ bytesSent: 2600, bytesReceived: 5300 }]);
});

test("rates follow the times of the readings, also after a pause of the agent or a step of its clock", () => {
  const rates = (...readings: [number, number][]) =>
    samplesOf(readings.map(([at, sent]) => statsAfter(at, sent))).map((one) => one.packetsSent);
  expect(rates([0, 0], [2, 20], [12, 40])).toEqual([10, 2]);
  expect(rates([50, 0], [52, 20], [10, 40], [12, 46])).toEqual([3]);
  expect(rates([0, 0], [2, 20], [402, 420])).toEqual([1]);
});

test("round trips count only since the last sample", () => {
  // Ten probes below 1 ms before, ten from 1 to 2 ms since.
  const later = { ...statsAfter(4, 10), probes: { limitsMs: [1, 2, 5], counts: [10, 10, 0, 0] } };
  expect(samplesOf([statsAfter(0, 10), statsAfter(2, 10), later])).toMatchObject([
    { packetsSent: 0, probeMedianMs: Number.NaN },
    { probeMedianMs: 1.5 },
  ]);
});
