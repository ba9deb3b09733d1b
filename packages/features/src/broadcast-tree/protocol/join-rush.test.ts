/** A rush of joins, and a slow joiner's excuse during it, last only for a bounded time. */
import { Lateness, lanConfig, type Member } from "@hearsay/core";
import type { ZoneScope } from "@hearsay/mesh/model/extension";
import { expect, test } from "vitest";
import { JoinRush } from "./join-rush.ts";
import { ListDigests } from "./list-digests.ts";
import { SlowJoin } from "./slow-join.ts";

/** A node with turns of 0.3 s that has just received a list of 100 members. */
function lateNode() {
  const swim = { aliveCount: 100, membersChecksum: 0, latestJoinMs: 2000 };
  const lateness = new Lateness();
  const zone = { has: () => true };
  const scope = { now: 0, config: lanConfig, isLargePool: true, maxSmallPool: 32, lateness, zone, serf: { swim } };
  const rush = new JoinRush(scope as unknown as ZoneScope);
  const join = new SlowJoin(scope as unknown as ZoneScope, rush);
  const digests = new ListDigests(scope as unknown as ZoneScope, rush);
  const change = (joins: number) => {
    swim.aliveCount += joins;
    swim.membersChecksum++;
    rush.review();
    digests.noteChange();
  };
  /** Returns the number of seconds in a rush. */
  const run = (seconds: number) => {
    const spent = { rush: 0 };
    for (let i = 0; i < seconds; i++) {
      scope.now += 1000;
      lateness.noteWakeUp(300, scope.now);
      if (rush.isOn) spent.rush++;
    }
    return spent;
  };
  change(0);
  return { change, run, lateness, rush, join, digests, scope };
}

test("a pool that grows over hours has no rush, until it grows at once", () => {
  const { change, run } = lateNode();
  run(60);
  for (let i = 0; i < 60; i++) {
    change(1);
    expect(run(120).rush).toBe(0);
  }
  run(700);
  change(80);
  expect(run(60).rush).toBeGreaterThan(0);
});

test("a rush ends although packets stay unread", () => {
  const { run, lateness } = lateNode();
  lateness.noteUnread(true, 0);
  expect(run(200).rush).toBeGreaterThan(190);
  expect(run(800).rush).toBe(0);
});

/** A late node whose join was slow, and that has stalled for over a probe interval. */
function slowJoiner() {
  const node = lateNode();
  node.lateness.noteWakeUp(1500, 0);
  node.run(2);
  node.join.onResult(true);
  return node;
}

test("in a small pool, only a slow join together with a long stall excuses a node's probes", () => {
  const [prompt, steady] = [lateNode(), lateNode()];
  steady.scope.isLargePool = false;
  prompt.lateness.noteWakeUp(1500, 0);
  prompt.join.onResult(true);
  for (const { run, join } of [prompt, steady]) {
    run(2);
    join.onResult(true);
  }
  expect([prompt, steady, slowJoiner()].map(({ join }) => join.isJoining)).toEqual([false, false, true]);
});

test.each([150, 2 ** 32 - 1])(
  "beside a peer's list of %i, a slow joiner is excused during the rush, and while it lacks half",
  (count) => {
    const { rush, join, run } = slowJoiner();
    rush.onDigest(count);
    for (let i = 0; i < 5; i++) rush.onEqualList(true, true);
    expect([join.isJoining, rush.isCrowd]).toEqual([true, count > 160]);
    run(30);
    expect([join.isJoining, rush.isCrowd]).toEqual([count > 200, false]);
    run(600);
    expect(join.isJoining).toBe(false);
  },
);

test("a pool that keeps growing excuses a slow joiner for at most ten minutes, and never again", () => {
  const { change, join, run, scope } = slowJoiner();
  const excused: number[] = [];
  for (let i = 0; i < 70; i++) {
    change(Math.ceil(scope.serf.swim.aliveCount * 0.06));
    run(10);
    if (join.isJoining) excused.push(scope.now);
  }
  expect(excused.at(-1)).toBe(602_000);
});

test("a peer that keeps reporting a huge list prolongs a rush only up to its limit", () => {
  const { rush, run } = lateNode();
  let rushS = 0;
  for (let i = 0; i < 300; i++) {
    rush.onDigest(1e6);
    rush.onOtherList(1e6, false, 0);
    rushS += run(1).rush;
  }
  expect(rushS).toBeGreaterThan(100);
  expect(rushS).toBeLessThan(125);
});

test("the digest in an ack shows a crowd to a node that is not late yet", () => {
  const [node, peer] = [lateNode(), lateNode()];
  peer.change(100);
  expect(node.rush.isCrowd).toBe(false);
  node.digests.take({ name: "peer" } as Member, peer.digests.prepend("node", null));
  expect(node.rush.isCrowd).toBe(true);
});

test.each([0, 1, 50])("in a rush, a node fetches a peer's whole list that differs and has %i more members", (more) => {
  const [node, peer] = [lateNode(), lateNode()];
  for (const { change } of [node, peer]) change(100);
  // Even without further members, the peer knows that some have ended their start.
  peer.change(more);
  peer.rush.onEqualList(true, true);
  let exchanges = 0;
  Object.assign(node.scope.serf.swim, { syncWith: () => ++exchanges > 0 });
  for (let probe = 0; probe < 5; probe++) {
    for (const { run } of [node, peer]) run(1);
    node.digests.take({ name: "peer" } as Member, peer.digests.prepend("node", null));
  }
  expect(node.rush.isFrugal).toBe(true);
  expect(exchanges).toBeGreaterThan(0);
});

test("a joiner that sees no more growth stays excused for ten times as long as its join took", () => {
  const { join, rush, run, scope } = slowJoiner();
  run(8);
  scope.serf.swim.latestJoinMs = 10_000;
  join.onResult(false);
  run(99);
  expect([rush.isOn, join.isJoining]).toEqual([false, true]);
  join.onResult(false);
  run(1);
  expect(join.isJoining).toBe(false);
});

test("a joiner that has run on time for 20 s is not excused, whatever a peer reports", () => {
  const { join, rush, scope } = slowJoiner();
  rush.onDigest(1e6);
  scope.now += 21_000;
  expect(join.isJoining).toBe(false);
});

test("a quick join long after the start is not slow", () => {
  const { join, lateness, run, scope } = lateNode();
  lateness.noteWakeUp(1500, 0);
  run(15);
  scope.serf.swim.latestJoinMs = 5;
  join.onResult(true);
  expect(join.isJoining).toBe(false);
});
