/** A node that is always late withholds its verdicts only for a bounded time. */
import { Lateness, lanConfig, type Member } from "@hearsay/core";
import type { ZoneScope } from "@hearsay/mesh/extension";
import { expect, test } from "vitest";
import { JoinRush } from "./join-rush.ts";
import { ListDigests } from "./list-digests.ts";

/** A node with turns of 0.3 s that has just received a list of 100 members. */
function lateNode() {
  const swim = { aliveCount: 100, membersChecksum: 0 };
  const lateness = new Lateness();
  const zone = { has: () => true };
  const scope = { now: 0, config: lanConfig, isLargePool: true, maxSmallPool: 32, lateness, zone, serf: { swim } };
  const rush = new JoinRush(scope as unknown as ZoneScope);
  const digests = new ListDigests(scope as unknown as ZoneScope, rush);
  const change = (joins: number) => {
    swim.aliveCount += joins;
    swim.membersChecksum++;
    rush.review();
    digests.noteChange();
  };
  /** Returns the number of seconds in a rush, and in turmoil. */
  const run = (seconds: number) => {
    const spent = { rush: 0, turmoil: 0 };
    for (let i = 0; i < seconds; i++) {
      scope.now += 1000;
      lateness.noteWakeUp(300, scope.now);
      if (rush.isOn) spent.rush++;
      if (digests.isInTurmoil) spent.turmoil++;
    }
    return spent;
  };
  change(0);
  return { change, run, lateness, rush, digests, scope };
}

test.each([5, 16, 25, 31])("a change every %i s leaves half of the time for verdicts", (everyS) => {
  const { change, run } = lateNode();
  run(60);
  let turmoilS = 0;
  for (let i = 0; i < 20; i++) {
    change(0);
    turmoilS += run(everyS).turmoil;
  }
  expect(turmoilS).toBeGreaterThan(0);
  expect(turmoilS).toBeLessThan(10 * everyS);
});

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

test("after a slow join, a list may be partial until two digests confirm it", () => {
  const { change, rush } = lateNode();
  expect(rush.mayBePartial(false)).toBe(false);
  rush.onLateJoin();
  const afterEqualList = () => {
    rush.onEqualList(true, true);
    return rush.mayBePartial(false);
  };
  for (const raiseDoubt of [() => rush.onDigest(50), () => change(10)]) {
    expect([afterEqualList(), afterEqualList()]).toEqual([true, false]);
    change(1);
    rush.onDigest(100);
    expect(rush.mayBePartial(false)).toBe(false);
    raiseDoubt();
    expect(rush.mayBePartial(false)).toBe(true);
  }
});

test.each([150, 2 ** 32 - 1])("a peer's list of %i outweighs equal digests, until the rush ends", (count) => {
  const { rush, run } = lateNode();
  rush.onDigest(count);
  for (let i = 0; i < 5; i++) rush.onEqualList(true, true);
  expect([rush.mayBePartial(false), rush.isCrowd]).toEqual([true, count > 160]);
  run(30);
  expect([rush.mayBePartial(false), rush.isCrowd]).toEqual([false, false]);
});

test("a few crashes do not make a list partial", () => {
  const { change, rush } = lateNode();
  change(4);
  rush.onDigest(104);
  change(-7);
  expect(rush.mayBePartial(false)).toBe(false);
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

test.each([
  [100, 0],
  [300, 1000],
  [1500, 3000],
  [8000, 10_000],
])("the recovery from a stall of %i ms takes %i ms", (stallMs, recoveryMs) => {
  const { rush, lateness, scope } = lateNode();
  lateness.noteWakeUp(stallMs, 0);
  scope.now = 1;
  while (rush.isRecovering && scope.now < 60_000) scope.now += 100;
  expect(scope.now - 1).toBe(recoveryMs);
});

test.each([300, 4000, 12_000])("changes at turns of %i ms are a turmoil", (turnMs) => {
  const { change, lateness, digests, scope } = lateNode();
  for (let turn = 0; turn < 2; turn++) {
    scope.now += turnMs;
    lateness.noteWakeUp(turnMs, scope.now);
    change(0);
  }
  expect(digests.isInTurmoil).toBe(true);
});

test("in a pool with digests, a prompt joiner also waits for two equal ones", () => {
  const { rush } = lateNode();
  rush.onEqualList(true, true);
  expect(rush.mayBePartial(true)).toBe(true);
  rush.onEqualList(true, true);
  expect(rush.mayBePartial(true)).toBe(false);
});

test("the digest in an ack shows a crowd to a node that is not late yet", () => {
  const [node, peer] = [lateNode(), lateNode()];
  peer.change(100);
  expect(node.rush.isCrowd).toBe(false);
  node.digests.take({ name: "peer" } as Member, peer.digests.prepend("node", null));
  expect(node.rush.isCrowd).toBe(true);
});
