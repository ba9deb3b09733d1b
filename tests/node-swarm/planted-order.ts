/** Bugs in the order of writes and messages, each with a history in which the swarm must report it. */
import { vi } from "vitest";
import { RecentCounts } from "../../packages/features/src/counters/protocol/recent-counts.ts";
import { PrecedingClock } from "../../packages/features/src/state/protocol/ahead/preceding-clock.ts";
import { RecentOwnKeys } from "../../packages/features/src/state/protocol/ahead/recent-own-keys.ts";
import { RecentSharedKeys } from "../../packages/features/src/state/protocol/ahead/recent-shared-keys.ts";
import { type Case, historyOf, type SourceBug, wait } from "./planted.ts";

/** No message carries this kind of data. */
const omits = (data: { pack: (...args: never[]) => unknown }): SourceBug => ({
  spy: () => vi.spyOn(data, "pack").mockReturnValue({ message: undefined, isWhole: true }),
});

const nodes = [0, 60_000, -2000, 300].map((clockOffsetMs, i) => ({ name: `n${i}`, clockOffsetMs }));
const chains = historyOf([wait(4000)], { hasOnlyChains: true, nodes });

export const mainOrderCases: Case[] = [["order: shared key", omits(RecentSharedKeys.prototype), chains]];

export const furtherOrderCases: Case[] = [
  ["order: own key", omits(RecentOwnKeys.prototype), chains],
  ["order: count", omits(RecentCounts.prototype), chains],
  ["order: a reaction loses", omits(PrecedingClock.prototype), { ...chains, steps: [wait(30_000)] }],
];
