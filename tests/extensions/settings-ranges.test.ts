/** The range of each setting: both ends are accepted, and nothing beyond. */
import { Rng } from "@hearsay/core";
import { CounterSync } from "@hearsay/features/counters/protocol/counter-sync";
import { CounterTable } from "@hearsay/features/counters/protocol/table/counter-table";
import { phiSettings } from "@hearsay/features/detectors/protocol/phi/phi-config";
import { checkedConfig, checkedTtl } from "@hearsay/features/state/protocol/config/config";
import { flowSettings } from "@hearsay/features/state/protocol/config/flow-config";
import { aggregateSettings } from "@hearsay/fleet/aggregates/protocol/aggregate-config";
import { Sketch } from "@hearsay/fleet/aggregates/protocol/sketch";
import { expect, test } from "vitest";

const none = Number.POSITIVE_INFINITY;
const table = (options: object) => new CounterTable({ writer: "a", counterGeneration: 1, ...options });

const ranges: Record<string, [check: (settings: object) => unknown, Record<string, readonly [number, number]>]> = {
  aggregates: [
    aggregateSettings,
    {
      roundMs: [1, 3_600_000],
      epochRounds: [10, 1000],
      maxBuckets: [8, 96],
      extrema: [8, 64],
      maxPending: [1, 64],
    },
  ],
  "flow control": [
    flowSettings,
    {
      startRate: [0.1, 1000],
      minRate: [0.001, 10],
      maxRate: [10, 1_000_000],
      decrease: [0.01, 0.99],
      increase: [0.001, 1_000_000],
      fullExchanges: [1, 1000],
      easyExchanges: [1, 1000],
    },
  ],
  "phi accrual": [
    phiSettings,
    {
      expectedIntervalMs: [0.125, 60_000],
      windowSamples: [2, 512],
      suspectPhi: [1, 16],
      trustPhi: [0.31, 8],
      raisePhi: [0, 1000],
      maxSuspectPhi: [8, 1000],
      minDeviationMs: [0.001, 524_287],
      acceptablePauseMs: [0, 86_400_000],
      maxIntervalMs: [1000, 524_287],
      relearnAfter: [1, 255],
      pauseMs: [0, 86_400_000],
      settleMs: [0, 86_400_000],
      maxMembers: [1, 1_048_576],
    },
  ],
  "replicated state": [
    checkedConfig,
    {
      syncIntervalMs: [1, none],
      syncNodes: [1, none],
      reachOutShare: [0, 1],
      gossipIntervalMs: [1, none],
      gossipNodes: [0, none],
      maxPacketBytes: [512, none],
      maxPacketWrites: [1, none],
      maxStreamBytes: [66_560, none],
      streamTimeoutMs: [1, none],
      maxValueBytes: [1, 16_776_192],
      maxKeysPerOwner: [1, none],
      maxSharedKeys: [1, none],
      maxOwnerBytes: [1, none],
      maxOwnersBytes: [1, none],
      maxSharedBytes: [1, none],
      tombstoneGraceMs: [1, none],
      deadListedMs: [1, 43_200_000],
      deadKeptMs: [600_000, none],
      maxDriftMs: [0, none],
      heartbeatIntervalMs: [0, none],
      heartbeatBudgetPerSecond: [0.001, none],
      heartbeatMult: [1, none],
      heartbeatsPerPacket: [1, none],
    },
  ],
  "synchronisation of counters": [
    (settings) => new CounterSync(table({}), new Rng(1), 0, settings),
    { maxPacketBytes: [512, none], catchUpMs: [10, none], roundMs: [0.001, none] },
  ],
  "the sketch": [(settings) => new Sketch((settings as { buckets: number }).buckets), { buckets: [8, 255] }],
  "a time to live": [(settings) => checkedTtl((settings as { ms: number }).ms), { ms: [1, 2 ** 42] }],
};

test.each(Object.entries(ranges))("%s", (_, [check, settings]) => {
  for (const [name, [least, most]] of Object.entries(settings)) {
    for (const value of [least, most]) expect(() => check({ [name]: value }), `${name}: ${value}`).not.toThrow();
    const beyond = most === none ? [] : [most * 1.01, Math.floor(most) + 1];
    for (const value of [least - 0.001, Math.ceil(least) - 1, ...beyond])
      expect(() => check({ [name]: value }), `${name}: ${value}`).toThrow();
  }
});

test("numbers of members, samples and outages are whole", () => {
  for (const name of ["windowSamples", "relearnAfter", "maxMembers"])
    expect(() => phiSettings({ [name]: 5.5 })).toThrow(new RegExp(`${name} must be an integer from .*, received 5.5`));
});

test("a counter table has default limits, and checks its writer", () => {
  expect(table({}).limits).toEqual({ maxCounters: 16_384, maxNames: 1_048_576, maxGenerations: 1_048_576 });
  const code = expect.objectContaining({ name: "CounterError", code: "counter-writer" });
  for (const wrong of [
    { writer: "" },
    { writer: "x".repeat(256) },
    { counterGeneration: -1 },
    { counterGeneration: 0.5 },
  ])
    expect(() => table(wrong)).toThrow(code);
  expect(() => table({ writer: "x".repeat(255), counterGeneration: 2 ** 53 - 1 })).not.toThrow();
});
