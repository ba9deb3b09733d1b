/** A member whose clock is wrong: its writes are refused or expire at once, and the others report it. */
import { expect, test } from "vitest";
import { bytes, Net } from "./testing/net.ts";

const aheadMs = 10 * 60_000;
const reports = (net: Net, i: number) => net.events[i]!.filter((event) => event.type === "clock-ahead");

test("is reported once a minute for each writer, however many keys it writes", () => {
  const net = new Net({ nodes: 3 });
  net.setWall(2, aheadMs);
  for (let key = 0; key < 50; key++) net.nodes[2]!.setShared(`key ${key}`, bytes("x"), net.now);
  net.run(30_000);
  for (const i of [0, 1]) {
    expect(net.nodes[i]!.sharedEntries()).toEqual([]);
    expect(reports(net, i)).toEqual([
      expect.objectContaining({ writer: "node-2", aheadMs: expect.closeTo(aheadMs, -4) }),
    ]);
  }
  expect(reports(net, 2)).toEqual([]);
  net.run(120_000);
  expect(reports(net, 0)).toHaveLength(3);
});

test("is also reported for keys written before the others joined", () => {
  const net = new Net({ nodes: 2, nonMembers: true });
  net.setWall(1, aheadMs);
  net.nodes[1]!.setShared("key", bytes("x"), net.now);
  net.run(10_000);
  net.introduceAll();
  net.run(10_000);
  expect(reports(net, 0)).toHaveLength(1);
});

test("is not reported within the allowed drift", () => {
  const net = new Net({ nodes: 2 });
  net.setWall(1, 60_000);
  net.nodes[1]!.setShared("key", bytes("x"), net.now);
  net.run(10_000);
  expect(net.nodes[0]!.getShared("key")).toBeDefined();
  expect(reports(net, 0)).toEqual([]);
});

const yearsMs = 3 * 365 * 86_400_000;

test.each([[[1]], [[0, 1]], [[0, 1, 2]]])(
  "members %j that start years ahead exchange keys after the correction",
  (wrong) => {
    const net = new Net({ nodes: 3 });
    for (const i of wrong) {
      net.wallOffsets[i] = yearsMs;
      net.boot(i, net.nodes[i]!.wallAt(net.now) + yearsMs);
    }
    net.introduceAll();
    for (const node of net.nodes) node.set("early", bytes("x"), net.now);
    net.run(10_000);
    for (const i of wrong) {
      net.setWall(i, 0);
      net.run(5000);
    }
    for (const node of net.nodes) node.set("late", bytes("x"), net.now);
    net.run(30_000);
    for (const node of net.nodes) {
      for (const { name } of net.nodes) expect(node.entries(name).map(({ key }) => key)).toEqual(["early", "late"]);
    }
  },
);

test("a clock that is not set does not lower the generation", () => {
  const net = new Net({ nodes: 1 });
  const generation = net.nodes[0]!.wallAt(net.now) + yearsMs;
  net.wallOffsets[0] = yearsMs;
  net.boot(0, generation).setWallClock(1000, net.now);
  expect(net.nodes[0]!.generation).toBe(generation);
});

test.each([
  [-40_000, true],
  [-31_000, true],
  [-400 * 86_400_000, true],
  [-20_000, false],
  [0, false],
])("a key with a ttl of 30 s from a clock that is off by %i ms: counted and reported: %s", (offsetMs, isDropped) => {
  const net = new Net({ nodes: 2 });
  net.setWall(1, offsetMs);
  net.nodes[1]!.setShared("leader", bytes("x"), net.now, 30_000);
  net.run(5000);
  expect(net.nodes[0]!.getShared("leader") === undefined).toBe(isDropped);
  net.run(50_000);
  expect(net.nodes[0]!.counters.drops.has("clock-behind")).toBe(isDropped);
  const events = net.events[0]!.filter((event) => event.type === "clock-behind");
  expect(events).toMatchObject(isDropped ? [{ writer: "node-1" }] : []);
});

test.each([-2000, 2000])("a joiner whose clock is off by %i ms fetches expiring keys without a report", (offsetMs) => {
  const net = new Net({ nodes: 2, nonMembers: true });
  net.setWall(1, offsetMs);
  for (let ttlMs = 5000; ttlMs <= 15_000; ttlMs += 250) net.nodes[0]!.setShared(`${ttlMs}`, bytes("x"), net.now, ttlMs);
  net.run(10_000);
  net.introduceAll();
  net.run(2500);
  expect(net.nodes[1]!.getShared("15000")).toBeDefined();
  for (const { counters } of net.nodes) expect([...counters.drops.keys()]).toEqual([]);
});
