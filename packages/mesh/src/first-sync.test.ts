/** When a node ends its wait for the data and the members. Whole nodes are in `hearsay/src/test-pool/ready.slow.test.ts`. */
import { Lateness, Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import type { Extensions } from "./extensions.ts";
import { MemberWait } from "./first-sync/member-wait.ts";
import { firstSyncLimitMs } from "./first-sync/readiness.ts";
import { FirstSync, type JoinProgress } from "./first-sync.ts";
import type { PendingMembers } from "./model/extension.ts";

/** Runs a node whose join ends after 8 s. Returns when and how its wait ends. */
function endOfWait(before: JoinProgress, awaitsProof: (now: number) => boolean) {
  const ends: { at: number; isComplete: boolean }[] = [];
  const identity = { holdsBackMembers: false };
  let now = 0;
  const sync = new FirstSync({
    isRunning: true,
    serf: { swim: { isMergingFirstList: false } },
    lateness: new Lateness(),
    noteStall() {},
    rng: new Rng(1),
    extensions: [identity],
    list: { data: [], holders: () => [] },
    emit: ({ isComplete }: { isComplete: boolean }) => ends.push({ at: now, isComplete }),
  } as unknown as Extensions);
  const join = { progress: before, holdsBack: () => false };
  sync.begin(join, now);
  for (; now < 30_000; now += 100) {
    identity.holdsBackMembers = awaitsProof(now);
    if (now >= 8000) join.progress = "settled";
    sync.review(now);
  }
  return ends;
}

test.each(["unjoined", "searching"] as const)("a node that was %s and has met no member is ready alone", (before) => {
  expect(endOfWait(before, () => false)).toEqual([{ at: 8000, isComplete: true }]);
});

test.each([
  { before: "unjoined", proofUntil: 5000, limitFrom: 8000 },
  { before: "unjoined", proofUntil: 9000, limitFrom: 8000 },
  { before: "searching", proofUntil: 5000, limitFrom: 0 },
] as const)(
  "a node that was $before and has waited for a proof until $proofUntil ms knows that it lacks the data",
  ({ before, proofUntil, limitFrom }) => {
    const ends = endOfWait(before, (now) => now < proofUntil);
    expect(ends).toEqual([{ at: limitFrom + firstSyncLimitMs, isComplete: false }]);
  },
);

test.each([
  { perInput: 1, answers: 1 },
  { perInput: 40, answers: 0 },
])(
  "a first member that meets $perInput members at a time tells $answers joiners that there is no data",
  ({ perInput, answers }) => {
    let sent = 0;
    const scope = { rng: new Rng(1), list: { data: [] }, maxSmallPool: 32, isLargePool: true, send: () => sent++ };
    const sync = new FirstSync(scope as unknown as Extensions);
    for (let i = 1; i <= 40; i++) {
      sync.onSerfEvent({ type: "member-join" } as never, 0);
      if (i % perInput === 0) sync.review(0);
    }
    const joiner = {
      name: "joiner",
      endpoint: { address: "10.0.0.2", port: 7946 },
      can: "sc",
      alive: true,
    };
    sync.onMessage(joiner, Uint8Array.of(0xe4, 5), 100);
    expect(sent).toBe(answers);
  },
);

function waitForMembers({ failedPulls = 0, lacksProofs = false }) {
  const pulls: number[] = [];
  const events: string[] = [];
  const askForOwnEntry = (_to: unknown, now: number, done: (own: null | undefined) => void) => {
    pulls.push(now);
    done(pulls.length > failedPulls ? null : undefined);
  };
  const scope = {
    now: 0,
    isRunning: true,
    lateness: new Lateness(),
    serf: { swim: { askForOwnEntry } },
    emit: ({ type }: { type: string }) => events.push(type),
  };
  const pending: PendingMembers = {
    count: 0,
    progressAt: 0,
    isAwaiting: lacksProofs,
    awaitAll() {},
    stopAwaiting() {},
  };
  const wait = new MemberWait(scope as unknown as Extensions, pending, firstSyncLimitMs, {
    address: "10.0.0.1",
    port: 7946,
  });
  while (!wait.advance(scope.now)) scope.now = wait.nextDeadline();
  return { pulls, events, endedAt: scope.now };
}

test("a failed pull is repeated, and the wait lasts until the list arrives", () => {
  expect(waitForMembers({ failedPulls: 2 })).toEqual({ pulls: [0, 200, 600], events: [], endedAt: 600 });
});

test("a wait that ends without the list is reported", () => {
  expect(waitForMembers({ failedPulls: Number.POSITIVE_INFINITY })).toEqual({
    pulls: [0, 200, 600, 1400, 3000, 6200],
    events: ["members-missing"],
    endedAt: firstSyncLimitMs,
  });
});

test("a wait that ends while members are awaited is reported", () => {
  expect(waitForMembers({ lacksProofs: true })).toEqual({
    pulls: [0],
    events: ["members-missing"],
    endedAt: firstSyncLimitMs,
  });
});
