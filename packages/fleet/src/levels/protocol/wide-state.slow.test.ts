/** Shared keys and counters of two zones with one bridge each: who gets the data of members that leave. */
import { beforeEach, expect, test } from "vitest";
import { type LinkedMember, LinkedZones, zoneIn } from "./testing/linked-zones.ts";
import { dataIn, type WideData } from "./testing/scope-calls.ts";

type Member = LinkedMember<WideData>;
const wallMs = 1_790_000_000_000;
const value = Uint8Array.of(1, 2);

let pool: LinkedZones<WideData>;
let clockAheadMs: number;
/** The member and the type of each event. */
let events: string[];
let knowsBridge: boolean;
let hasOtherZones: boolean;

function poolOf(...names: readonly string[]): Member[] {
  [pool, clockAheadMs, events, knowsBridge, hasOtherZones] = [new LinkedZones(dataIn), 0, [], true, true];
  pool.wallAt = (now) => wallMs + clockAheadMs + now;
  pool.onEvents = (name, all) => events.push(...all.map(({ type }) => `${name} ${type}`));
  pool.optionsOf = (name) => {
    const bridge = `bridge.${zoneIn(name)}`;
    return { bridge: () => (knowsBridge && name !== bridge ? bridge : undefined), hasOtherZones: () => hasOtherZones };
  };
  return pool.addAll(names, "ge");
}

let [a, b, bridge, far, farBridge] = [] as unknown as [Member, Member, Member, Member, Member];
beforeEach(() => {
  [a, b, bridge, far, farBridge] = poolOf("a.eu", "b.eu", "bridge.eu", "x.us", "bridge.us") as [
    ...[Member, Member, Member, Member, Member],
  ];
});

/** The result of each handover, with its time. */
function leave(...leaving: readonly Member[]): string[] {
  const since = pool.now;
  const results = new Map<Member, string>();
  for (const { protocol } of leaving) protocol.beginLeaving(pool.now);
  for (const member of leaving) member.isStaying = false;
  for (let i = 0; i < 2000 && results.size < leaving.length; i++) {
    for (const member of leaving) {
      const result = results.has(member) ? "running" : member.protocol.handover(pool.now);
      if (result !== "running") results.set(member, `${result} ${pool.now - since}`);
    }
    pool.run(10);
  }
  return leaving.map((member) => results.get(member) ?? "running");
}
const holds = ({ protocol }: Member, key = "k") => protocol.state.getShared(key) !== undefined;
const jobs = ({ protocol }: Member) => protocol.counterInstances.value("jobs");
/** The members write just before they leave, so that no other member has their data yet. */
function write(...writers: readonly Member[]): void {
  for (const { name, protocol } of writers) {
    protocol.setShared(name, value, pool.now);
    protocol.addTo("jobs", 3, pool.now);
  }
}
/** Messages between these members are lost. */
const cutOff = (...cut: readonly Member[]) => {
  const names = cut.map(({ name }) => name);
  pool.isCut = (from, to) => names.includes(from) || names.includes(to);
};

test("a value that fits no packet crosses by streams, and a pool without data sends nothing", () => {
  pool.run(60_000);
  pool.sent = [];
  pool.run(60_000);
  expect(pool.sent).toEqual([]);
  a.protocol.setShared("large", new Uint8Array(20_000).fill(7), pool.now);
  pool.run(20_000);
  expect(far.protocol.state.getShared("large")?.value).toEqual(new Uint8Array(20_000).fill(7));
  expect(Array.from(pool.members.values(), ({ protocol }) => protocol.drops())).toEqual(Array(5).fill({}));
  expect(events.filter((line) => line.startsWith("x.us"))).toEqual(["x.us shared-change"]);
  const streams = () =>
    new Set(pool.sent.flatMap((line) => (line.includes("within") ? line.split(" ").slice(2).join(" ") : [])));
  expect(streams()).toEqual(new Set(["e0 within 10000"]));
  // A leaving member pushes its value, because no peer can pull it later.
  a.protocol.setShared("last", new Uint8Array(20_000).fill(8), pool.now);
  leave(a);
  pool.run(20_000);
  expect(far.protocol.state.getShared("last")?.value).toEqual(new Uint8Array(20_000).fill(8));
  expect(streams()).toEqual(new Set(["e0 within 10000"]));
});

test("if a whole zone leaves, another one has its data", () => {
  write(a, b, bridge);
  expect(leave(a, b, bridge).map((line) => line.split(" ")[0])).toEqual(["done", "done", "done"]);
  expect([a, b, bridge].map(({ name }) => holds(farBridge, name))).toEqual([true, true, true]);
  expect(jobs(farBridge)).toBe(9n);
});

// Each time includes 300 ms for a second receiver, which is silent here. A silent first choice costs another 300 ms.
test.each([
  ["member", "a bridge", () => [a, b], 300, 600],
  ["member", "another one if the bridge does not answer", () => [a, bridge], 600, 900],
  ["bridge", "another zone", () => [bridge, a, b], 300, 600],
  ["bridge", "its own zone if no other one answers", () => [bridge, farBridge], 300, 1000],
])("a leaving %s hands over its data to %s", (_, _to, given, least, most) => {
  const [leaving, ...silent] = given() as [Member, ...Member[]];
  cutOff(...silent);
  write(leaving);
  const [result, ms] = leave(leaving)[0]!.split(" ");
  expect([result, Number(ms) >= least, Number(ms) < most]).toEqual(["done", true, true]);
});

test("a member that has left or is leaving takes no data, so that none are lost with it", () => {
  write(a);
  expect(leave(a)[0]).toMatch(/^done/);
  a.isStaying = true;
  cutOff(bridge);
  pool.sent = [];
  write(b);
  b.protocol.beginLeaving(pool.now);
  pool.run(2000);
  expect([b.protocol.handover(pool.now), pool.sent.includes("a.eu b.eu e3")]).toEqual(["running", true]);
});

test("without a bridge a member waits, because it may become one; without other zones its data are lost", () => {
  const resultWith = (hasOthers: boolean) => {
    const [one, other] = poolOf("a.eu", "b.eu") as [Member, Member];
    other.isStaying = false;
    [knowsBridge, hasOtherZones] = [false, hasOthers];
    write(one);
    return leave(one)[0]!;
  };
  expect([resultWith(true), resultWith(false)]).toEqual(["running", "lost 0"]);
});

test("a leaving bridge waits for 250 ms after it has served another member", () => {
  b.isStaying = false;
  write(a, bridge);
  const [first, second] = leave(a, bridge).map((line) => Number(line.split(" ")[1])) as [number, number];
  expect([second >= first + 250 - 20, second < first + 1000]).toEqual([true, true]);
});

test("the clock of the zone's machine counts", () => {
  clockAheadMs = 3_600_000;
  a.protocol.setShared("k", value, 1000);
  expect(a.protocol.state.wallAt(1000)).toBe(wallMs + 3_601_000);
});

test.each([
  ["all", "a.eu"],
  ["region", "b.eu"],
] as const)("data of the scope %s go to the members that take part in it", (scope, receiver) => {
  const one = pool.add("new.eu", scope === "region" ? "west" : undefined);
  one.know("a.eu", "g");
  one.know("b.eu", "e");
  one.protocol.setShared("k", value, pool.now);
  pool.run(1000);
  const receivers = pool.sent.filter((line) => line.startsWith("new.eu")).map((line) => line.split(" ")[1]);
  expect(new Set(receivers)).toEqual(new Set([receiver]));
});

test("a member that takes part no more gets no data, and one that has failed is known as such", () => {
  pool.isCut = (from) => from === "b.eu";
  a.know("b.eu", "");
  a.know("bridge.eu", "ge", false);
  pool.sent = [];
  a.protocol.setShared("k", value, pool.now);
  pool.run(10_000);
  expect(pool.sent.filter((line) => line.startsWith("a.eu b.eu"))).toEqual([]);
  expect(a.protocol.state.isLivePeer("bridge.eu")).toBe(false);
});

test("the counts of a member of this zone that was removed stay, without its name", () => {
  for (const one of [a, farBridge]) one.protocol.addTo("jobs", 3, pool.now);
  pool.run(10_000);
  for (const name of ["a.eu", "bridge.us"]) bridge.know(name, undefined);
  expect([jobs(bridge), bridge.protocol.counters.compactedGenerations]).toEqual([6n, 1]);
});

test("counters expire", () => {
  a.protocol.addTo("jobs", 3, pool.now, 1000);
  pool.run(2000);
  expect([jobs(a), a.protocol.counters.size]).toEqual([0n, 1]);
  pool.run(700_000);
  expect(a.protocol.counters.size).toBe(0);
});
