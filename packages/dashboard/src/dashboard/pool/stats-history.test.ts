import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { Api } from "../api/client.ts";
import { quantile, SAMPLES, StatsHistory } from "./stats-history.ts";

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

let seconds = 0;
beforeEach(() => vi.spyOn(performance, "now").mockImplementation(() => 1000 * ++seconds));
afterEach(() => vi.restoreAllMocks());

/** An agent that has sent so many packets. */
function statsAfter(sent: number) {
  return {
    packets: { sent, received: 2 * sent },
    bytes: { sent: 100 * sent, received: 200 * sent },
    queues: { member: 1, intent: 2, event: 3, query: 4 },
    probes: { limitsMs: [1, 2, 5], counts: [sent, 0, 0, 0] },
    healthScore: 0,
  };
}

const answering = (stats: Promise<unknown>) => ({ json: () => stats }) as unknown as Api;

test("no rate is negative after a restart of the agent, and failed requests leave no gap of zeros", async () => {
  const history = new StatsHistory();
  for (const sent of [1000, 1100, undefined, 1200, 10, 20]) {
    const stats = sent === undefined ? Promise.reject(new Error("no answer")) : Promise.resolve(statsAfter(sent));
    await history.load(answering(stats));
  }
  expect(history.samples).toHaveLength(3);
  for (const sample of history.samples) {
    expect(Math.min(...Object.values(sample))).toBeGreaterThanOrEqual(0);
    expect(sample.packetsReceived).toBeCloseTo(2 * sample.packetsSent, 6);
  }
});

test("keeps the samples of the last minutes only", async () => {
  const history = new StatsHistory();
  for (let sent = 0; sent < SAMPLES + 20; sent++) await history.load(answering(Promise.resolve(statsAfter(sent))));
  expect(history.samples).toHaveLength(SAMPLES);
});

test("an agent that sends nothing has rates of zero, and round trips count only since the last sample", async () => {
  const history = new StatsHistory();
  const stats = statsAfter(10);
  // Ten probes below 1 ms before, ten from 1 to 2 ms since.
  const later = { ...stats, probes: { limitsMs: [1, 2, 5], counts: [10, 10, 0, 0] } };
  for (const answer of [stats, stats, later]) await history.load(answering(Promise.resolve(answer)));
  expect(history.samples).toMatchObject([{ packetsSent: 0, probeMedianMs: 0 }, { probeMedianMs: 1.5 }]);
});
