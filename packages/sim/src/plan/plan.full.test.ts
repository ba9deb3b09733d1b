import { profiles } from "@hearsay/core";
import { describe, expect, test } from "vitest";
import { bandwidth } from "./bandwidth.ts";
import { PlanError, planInputs } from "./inputs.ts";
import { plan } from "./plan.ts";

describe("known values", () => {
  test("a pool of 100 at rest", () => {
    const { bandwidth, memory, detection, convergence } = plan(planInputs(100, { nameBytes: 9 }));
    // As in the simulator and on real sockets: 79 and 164 bytes, each once per second.
    expect(bandwidth.atRestBytesPerSecond).toBe(243);
    expect(bandwidth.packetsPerSecond).toBe(2);
    expect(bandwidth.gossipBytesPerSecond).toBe(0);
    // ceil(log2 100 - 5) + 1 = 3 times half a minute.
    expect(bandwidth.pushPullEveryMs).toBe(90_000);
    expect(bandwidth.pushPullBytesPerSecond).toBeCloseTo(bandwidth.pushPullExchangeBytes / 90, 9);
    expect(convergence.transmissions).toBe(12);
    expect(detection.suspicionMinMs).toBe(8000);
    expect(detection.suspicionMaxMs).toBe(48_000);
    expect(detection.firstSuspicion.medianMs).toBeCloseTo(1693, 0);
    expect(memory.perNodeBytes).toBe(180_000 + 100 * 1459);
  });

  test("metadata adds to push/pull and memory, not to traffic at rest", () => {
    const bare = plan(planInputs(1000));
    const laden = plan(planInputs(1000, { metaBytes: 200 }));
    expect(laden.bandwidth.atRestBytesPerSecond).toBe(bare.bandwidth.atRestBytesPerSecond);
    // Two more bytes for the length of data above 31 bytes.
    expect(laden.bandwidth.pushPullExchangeBytes - bare.bandwidth.pushPullExchangeBytes).toBe(2 * 1000 * 202);
    expect(laden.memory.perMemberBytes - bare.memory.perMemberBytes).toBe(300);
    expect(laden.churn.capacityUpdatesPerSecond).toBeLessThan(bare.churn.capacityUpdatesPerSecond);
  });

  test("churn: a join causes one update, a crash one suspicion, two confirmations and a death", () => {
    const { bandwidth, churn } = plan(planInputs(1000, { churnPerSecond: 0.5 }));
    expect(churn.offeredUpdatesPerSecond).toBe(0.5 * 2.5);
    // 16 transmissions each.
    expect(bandwidth.gossipBytesPerSecond).toBeGreaterThan(0.5 * 2.5 * 16 * 40);
    expect(bandwidth.gossipBytesPerSecond).toBeLessThan(0.5 * 2.5 * 16 * 90);
  });

  test("every figure has a source", () => {
    const { groups, limits } = plan(planInputs(1000, { loss: 0.02 }));
    expect(groups.map((group) => group.key)).toEqual([
      "traffic",
      "pushPull",
      "wholeNodes",
      "largePool",
      "userEvent",
      "convergence",
      "processCrash",
      "detection",
      "mistakes",
      "memory",
      "churn",
    ]);
    for (const figure of groups.flatMap((group) => group.figures)) {
      expect(figure.formula, figure.key).not.toBe("");
      expect(figure.source, figure.key).not.toBe("");
      expect(figure.value, figure.key).toEqual(expect.any(Number));
    }
    for (const limit of limits) expect(limit.source, limit.key).not.toBe("");
  });

  test("zones: the tag and levels reduce the traffic between them", () => {
    expect(plan(planInputs(200)).zones).toBeUndefined();
    const { zones, groups, bandwidth } = plan(planInputs(200, { zones: 2 }));
    expect(groups.map((group) => group.key)).toContain("zones");
    // Half of all traffic of 200 members. With the tag, 2 of 100 probes and push/pulls of a zone.
    expect(zones!.flatBytesPerSecond).toBeCloseTo(100 * bandwidth.totalBytesPerSecond);
    expect(zones!.taggedBytesPerSecond).toBeCloseTo(4 * bandwidth.totalBytesPerSecond);
    expect(zones!.levelsBytesPerSecond).toBeLessThan(zones!.taggedBytesPerSecond);
    expect(zones!.levelsMembers).toBe(100);
    // Zones of single members send as much as without the tag.
    const single = plan(planInputs(40, { zones: 20 })).zones!;
    expect(single.taggedBytesPerSecond).toBeCloseTo(single.flatBytesPerSecond);
  });

  test("regions: the bridges send most of their messages within them", () => {
    expect(plan(planInputs(120, { zones: 12 })).regions).toBeUndefined();
    const { regions, zones, groups } = plan(planInputs(120, { zones: 12, regions: 3 }));
    expect(groups.map((group) => group.key)).toContain("regions");
    // Two of 12 probes and push/pulls of the bridges of a region leave it; without regions, two thirds.
    expect(regions!.flatBytesPerSecond / regions!.regionalBytesPerSecond).toBeCloseTo(4);
    expect(regions!.flatBytesPerSecond).toBeLessThan(zones!.levelsBytesPerSecond);
  });

  test("zones: broadcasts and deaths cross them, and with levels a member has only its own zone", () => {
    const { zones, bandwidth } = plan(planInputs(300, { zones: 3, zoneLatencyMs: 40, churnPerSecond: 0.3 }));
    expect(zones!.flatBroadcastBytes).toBeCloseTo((2 / 3) * bandwidth.broadcastBytes);
    // 20 copies leave each zone of 100 members, which transmit a broadcast 12 times each.
    expect(zones!.taggedBroadcastBytes / bandwidth.broadcastBytes).toBeCloseTo(20 / (100 * 12));
    expect(zones!.everyoneMs).toBe(plan(planInputs(300, { latencyMs: 40 })).detection.everyone.medianMs);
    const zone = plan(planInputs(100, { churnPerSecond: 0.1 }));
    expect(zones!.levelsMemoryBytes).toBe(zone.memory.perNodeBytes);
    expect(zones!.levelsMemberBytesPerSecond).toBeCloseTo(zone.bandwidth.totalBytesPerSecond);
  });

  test("without push/pull", () => {
    const { bandwidth, notes } = plan(planInputs(100, { config: { pushPullIntervalMs: 0 } }));
    expect(bandwidth.pushPullBytesPerSecond).toBe(0);
    expect(notes.join()).toContain("Without push/pull");
  });
});

test.each(Object.keys(profiles) as (keyof typeof profiles)[])(
  "profile %s, from two members to a million",
  (profile) => {
    for (const nodes of [2, 5, 2500, 1_000_000]) {
      const result = plan(planInputs(nodes, { profile }));
      expect(result.bandwidth.packetsPerSecond).toBeGreaterThan(0);
      expect(result.detection.firstDead.medianMs).toBeGreaterThan(result.detection.firstSuspicion.medianMs);
      expect(result.detection.everyone.badMs).toBeGreaterThanOrEqual(result.detection.firstDead.badMs);
    }
  },
);

test("very rare false suspicions cost nearly nothing", () => {
  for (const latencyMs of [20, 30, 40, 50]) {
    const { gossipBytesPerSecond } = bandwidth(planInputs(36, { latencyMs }));
    expect(gossipBytesPerSecond, `${latencyMs} ms`).toBeCloseTo(0);
  }
});

test.each([
  [1, {}, "nodes must be between 2 and 1000000, received 1"],
  [10.5, {}, "nodes must be an integer, received 10.5"],
  [10, { loss: 0.6 }, "loss must be between 0 and 0.5, received 0.6"],
  [10, { loss: Number.NaN }, "loss must be between 0 and 0.5, received NaN"],
  [10, { latencyMs: 0 }, "latencyMs must be between 0.001 ms and 10000 ms, received 0 ms"],
  [10, { metaBytes: 513 }, "metaBytes must be between 0 and 512, received 513"],
  [1001, { nameBytes: 3 }, "nameBytes must be at least 4 for 1001 unique names"],
  [10, { zones: 6 }, "zones must be between 1 and half of the members, received 6"],
  [10, { zones: 4, regions: 5 }, "regions must be between 1 and the number of zones, received 5"],
  [10, { config: { gossipNodes: 0 } }, "gossipNodes must be between 1 and 1000, received 0"],
  [
    10,
    { config: { probeTimeoutMs: 2000 } },
    "probeTimeoutMs must be between 1 ms and the probe interval, received 2000 ms",
  ],
  [10, { config: { settleIntervalMs: -1 } }, "settleIntervalMs must be between 0 ms and 3600000 ms, received -1 ms"],
])("refused: %d %j", (nodes, changes, message) => {
  expect(() => planInputs(nodes, changes)).toThrow(PlanError);
  expect(() => planInputs(nodes, changes)).toThrow(message);
});
