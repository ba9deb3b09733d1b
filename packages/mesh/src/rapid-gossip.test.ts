import { Rng } from "@hearsay/core";
import { expect, it } from "vitest";
import { pickSome, RapidGossip } from "./rapid-gossip.ts";

/** Records are texts; a message is `|` and its records. */
function setUp(maxBytes = 100) {
  const sent: string[] = [];
  const format = {
    headBytes: 1,
    length: (record: string) => record.length,
    encode: (records: readonly string[]) => new TextEncoder().encode(`|${records.join("")}`),
  };
  const gossip = new RapidGossip<string>(
    format,
    maxBytes,
    (count) => ["a", "b", "c", "d", "e"].slice(0, count),
    (to, message) => sent.push(`${to}${new TextDecoder().decode(message)}`),
  );
  /** Runs all deadlines up to `end`. Returns their times. */
  const run = (end: number) => {
    const times: number[] = [];
    while (gossip.nextDeadline() <= end) {
      times.push(gossip.nextDeadline());
      gossip.handleTimeout(gossip.nextDeadline());
    }
    return times;
  };
  return { gossip, sent, run };
}

it("sends a record to four members at once, and two more times", () => {
  const { gossip, sent, run } = setUp();
  gossip.add("x", (now) => `x at ${now}`, 1000);
  gossip.handleTimeout(999);
  expect(sent).toEqual([]);
  expect(run(5000)).toEqual([1000, 1025, 1050]);
  expect(sent).toEqual([1000, 1025, 1050].flatMap((now) => ["a", "b", "c", "d"].map((to) => `${to}|x at ${now}`)));
});

it("sends only the latest record about a member, and none about a removed one", () => {
  const { gossip, sent, run } = setUp();
  gossip.add("x", () => "old", 0);
  gossip.add("y", () => "y", 0);
  gossip.add("x", () => "new", 0);
  gossip.remove("y");
  expect(run(1000)).toHaveLength(3);
  expect(new Set(sent)).toEqual(new Set(["a|new", "b|new", "c|new", "d|new"]));
  gossip.add("z", () => "z", 2000);
  gossip.remove("z");
  expect(gossip.nextDeadline()).toBe(Number.POSITIVE_INFINITY);
});

it("collects the records of a gap in one round", () => {
  const { gossip, sent, run } = setUp();
  gossip.add("x", () => "x", 0, 3);
  expect(run(0)).toEqual([0]);
  gossip.add("y", () => "y", 1, 3);
  gossip.add("z", () => "z", 2, 3);
  expect([run(10), sent.at(-1)]).toEqual([[3], "d|xyz"]);
});

it("packs records into as few messages as their size allows", () => {
  const { gossip, sent } = setUp(5);
  for (const record of ["aa", "bb", "c", "too long", "d"]) gossip.add(record, () => record, 0);
  gossip.handleTimeout(0);
  expect(sent.slice(0, 4)).toEqual(["a|aabb", "a|c", "a|too long", "a|d"]);
});

it("drops the oldest of more than 1024 records", () => {
  const { gossip, sent } = setUp(1e6);
  for (let i = 0; i < 1025; i++) gossip.add(`${i}`, () => `<${i}>`, 0);
  gossip.handleTimeout(0);
  expect(sent[0]).toMatch(/^a\|<1>.*<1024>$/);
  // A newer one about the same member needs no other place.
  sent.length = 0;
  gossip.add("1", () => "<new>", 1);
  gossip.handleTimeout(25);
  expect(sent[0]).toMatch(/^a\|<2>.*<1024><new>$/);
});

it("chooses different names", () => {
  const names = ["a", "b", "c", "d"];
  expect(pickSome(names, 4, new Rng(1))).toEqual(names);
  for (let seed = 0; seed < 20; seed++) expect(new Set(pickSome(names, 3, new Rng(seed))).size).toBe(3);
});

it("also reaches other zones if most of their members cannot be chosen", () => {
  const near = Array.from({ length: 20 }, (_, i) => `near-${i}`);
  const far = Array.from({ length: 20 }, (_, i) => `far-${i}`);
  // With 80 Serf agents.
  const zone = { version: 0, outside: 100, has: (name: string) => name.startsWith("near") };
  const rng = new Rng(1);
  const chosen = Array.from({ length: 100 }, () => pickSome([...near, ...far], 4, rng, zone)).flat();
  expect(chosen.filter((name) => name.startsWith("far")).length).toBeGreaterThan(0);
});

it("chooses most receivers in the own zone, and as many as it should", () => {
  const names = Array.from({ length: 200 }, (_, i) => `${i < 100 ? "near" : "far"}-${i}`);
  const zone = { version: 0, outside: 100, has: (name: string) => name.startsWith("near") };
  const rng = new Rng(1);
  const chosen = Array.from({ length: 500 }, () => pickSome(names, 4, rng, zone));
  for (const some of chosen) expect(new Set(some).size).toBe(4);
  const far = chosen.flat().filter((name) => name.startsWith("far")).length;
  const flat = Array.from({ length: 500 }, () => pickSome(names, 4, rng)).flat();
  // In three rounds, the 101 members of the zone together send 20 copies to others.
  const copies = (3 * 101 * far) / 500;
  expect([copies > 10, copies < 30]).toEqual([true, true]);
  expect(far).toBeLessThan(flat.filter((name) => name.startsWith("far")).length / 2);
});

it("chooses all members of a small other zone if they are fewer than the receivers wanted there", () => {
  const names = Array.from({ length: 42 }, (_, i) => (i < 40 ? `near-${i}` : `far-${i}`));
  const zone = { version: 0, outside: 2, has: (name: string) => name.startsWith("near") };
  const rng = new Rng(1);
  rng.float = () => 0;
  expect([...pickSome(names, 4, rng, zone)].sort()).toEqual(["far-40", "far-41"]);
});
