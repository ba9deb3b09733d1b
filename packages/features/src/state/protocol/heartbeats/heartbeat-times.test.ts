/** When a node with the phi accrual detector suspects a member, and when it takes the fault for its own. */
import { expect, test } from "vitest";
import { HeartbeatWatch } from "../../../detectors/protocol/phi/heartbeat-watch.ts";
import type { PhiSettings } from "../../../detectors/protocol/phi/phi-config.ts";
import type { StateEvent } from "../model/types.ts";
import type { ReplicatedState } from "../replicated-state.ts";
import { endpointOf } from "../testing/net.ts";

/** A detector whose state has heartbeats every second, which arrive every 2.5 seconds on average. */
function setUp(settings: Partial<PhiSettings> = {}) {
  const events: StateEvent[] = [];
  const state = {
    heartbeatEveryMs: 1000,
    heartbeatHeardMs: 2500,
    next: Number.POSITIVE_INFINITY,
    latest: Number.POSITIVE_INFINITY,
    dead: new Set<string>(),
    start() {},
    setHeartbeatsNeeded() {},
    handlePacket() {},
    handleTimeout() {},
    pollEvent: () => events.shift(),
    isLivePeer: (name: string) => !state.dead.has(name),
    nextDeadline: () => state.next,
    latestDeadline: (slackMs: number) => state.latest + slackMs,
  };
  const watch = new HeartbeatWatch(state as unknown as ReplicatedState, settings);
  watch.start(0, 0);
  /** Heartbeats of these members arrive. Each letter is one. */
  const hear = (names: string, now: number, generation = 1) => {
    for (const owner of names) events.push({ type: "heartbeat", owner, generation, heartbeat: 1 });
    watch.handlePacket(endpointOf(1), new Uint8Array(), now);
    while (watch.pollEvent());
  };
  const changes: string[] = [];
  /** These members send a heartbeat each second. Returns the changes of suspicions. */
  const run = (names: string, from: number, to: number) => {
    for (let now = from; now <= to; now += 50) {
      if (now % 1000 === 0) hear(names, now);
      for (const { name, suspected } of watch.sweep(now)) changes.push(`${suspected ? "" : "not "}${name}`);
    }
    return changes.splice(0);
  };
  return { state, watch, hear, run };
}

test("the pause that is tolerated depends on the heartbeats, unless a setting says otherwise", () => {
  const dueAfter = (settings: Partial<PhiSettings>) => {
    const { watch, hear } = setUp(settings);
    hear("a", 1000);
    return watch.nextDeadline() - 1000;
  };
  // Four intervals and ten times the delay; the mean of 2.5 s; and 5.6 deviations of a quarter of it.
  expect(dueAfter({})).toBeCloseTo(4000 + 15_000 + 2500 + 625 * 5.612, 0);
  expect(dueAfter({ acceptablePauseMs: 0 })).toBeCloseTo(2500 + 625 * 5.612, 0);
  expect(dueAfter({ acceptablePauseMs: 500 })).toBeCloseTo(3000 + 625 * 5.612, 0);
});

test("an evaluation may be 100 ms late to share a wake-up, and the state's timers as late as they say", () => {
  const { state, watch, hear } = setUp({ acceptablePauseMs: 0 });
  hear("a", 0);
  const due = watch.nextDeadline();
  expect(watch.latestDeadline(5)).toBe(due + 100);
  Object.assign(state, { next: 10, latest: 20 });
  expect([watch.nextDeadline(), watch.latestDeadline(5)]).toEqual([10, 25]);
});

test("silence of all of at least three members for two intervals is a fault of this node", () => {
  const isLocal = (names: string, now: number) => {
    const { watch, hear } = setUp();
    hear(names, 0);
    return watch.isReceivingNothing(now);
  };
  expect([isLocal("abc", 5000), isLocal("abc", 5001), isLocal("ab", 1e6)]).toEqual([false, true, false]);
  const { watch, hear } = setUp({ acceptablePauseMs: 0 });
  hear("abcd", 0);
  const due = watch.nextDeadline();
  expect([watch.sweep(due), watch.nextDeadline()]).toEqual([[], due + 250]);
  // What arrives then shows that the others were not silent, either.
  hear("a", due + 200);
  expect(watch.sweep(due + 300)).toEqual([]);
  expect(watch.inspect("b", due + 200)?.silentMs).toBeLessThan(1);
});

test("a silent member is suspected until its next heartbeat, which is reported once", () => {
  const { watch, hear, run } = setUp({ acceptablePauseMs: 0 });
  expect(run("abcd", 0, 20_000)).toEqual([]);
  expect(watch.inspect("a", 20_000)?.samples).toBe(22);
  expect([run("abc", 20_050, 40_000), run("abcd", 40_050, 60_000)]).toEqual([["d"], ["not d"]]);
  // Another process of a member has intervals of its own.
  hear("a", 61_000, 2);
  expect([watch.inspect("a", 61_000)?.samples, watch.inspect("b", 61_000)?.samples]).toEqual([2, 62]);
});

test("a suspicion also ends if the pool has grown so much that the silence is usual, and is reported once", () => {
  const { state, run } = setUp();
  run("ab", 0, 1000);
  expect(run("a", 1050, 60_000)).toEqual(["b"]);
  Object.assign(state, { heartbeatEveryMs: 10_000, heartbeatHeardMs: 20_000 });
  expect([run("a", 60_050, 120_000), run("ab", 120_050, 122_000)]).toEqual([["not b"], []]);
});

test("a call that is more than 200 ms late shows that this process was stalled: no member was silent meanwhile", () => {
  const silentAfter = (calledAt: number) => {
    const { state, watch, hear } = setUp();
    hear("a", 0);
    state.latest = 1000;
    watch.handleTimeout(calledAt);
    return watch.inspect("a", calledAt)?.silentMs;
  };
  expect([silentAfter(1200), silentAfter(1201)]).toEqual([1200, 0]);
});

test("when heartbeats have ended, their members are forgotten", () => {
  const { state, watch, hear } = setUp();
  hear("a", 0);
  Object.assign(state, { heartbeatEveryMs: 0, heartbeatHeardMs: 0 });
  watch.setHeartbeatsNeeded(false, 10);
  expect([watch.inspect("a", 10), watch.nextDeadline()]).toEqual([undefined, Number.POSITIVE_INFINITY]);
  Object.assign(state, { heartbeatEveryMs: 1000, heartbeatHeardMs: 2500 });
  hear("a", 100_000);
  expect(watch.inspect("a", 100_000)).toMatchObject({ samples: 2, silentMs: 0 });
});
