import { expect, test } from "vitest";
import { type AggregateSummary, encodeSummary } from "./messages.ts";
import { ZoneTable } from "./zone-table.ts";

const endpoint = { address: "10.0.0.1", port: 8302 };
const own = { members: 5, failures: [], aggregates: [], regional: [] };
/** A zone without a region. */
const place = { zone: "a", region: undefined };
const summary = (members: number, aggregates: AggregateSummary[] = []) =>
  encodeSummary({ ...own, members, aggregates });

/** A table with two bridges of the zone "b", of which the first in the order of the zone has the summary. */
function twoBridges(): ZoneTable {
  const table = new ZoneTable();
  for (const name of ["x.b", "y.b"]) table.setBridge(name, endpoint, "alive", 0);
  table.setSummary("x.b", summary(7), 0);
  return table;
}

test("a zone is lost when all of its bridges have failed and no others have replaced them", () => {
  const table = twoBridges();
  expect(table.notice(place, own)).toMatchObject({ zones: 2, members: 12, lost: [] });
  table.setBridge("x.b", endpoint, "failed", 1000);
  expect(table.nextDeadline()).toBe(Number.POSITIVE_INFINITY);
  table.setBridge("y.b", endpoint, "failed", 2000);
  expect(table.notice(place, own)).toMatchObject({ zones: 2, members: 12, lost: [] });
  table.handleTimeout(table.nextDeadline());
  expect(table.notice(place, own)).toMatchObject({ zones: 1, members: 5, lost: ["b"] });
  table.setBridge("z.b", endpoint, "alive", 60_000);
  expect(table.notice(place, own)).toMatchObject({ zones: 2, members: 12, lost: [] });
});

test("a zone that was shut down is not lost, even if one of its bridges had failed", () => {
  const table = twoBridges();
  table.setBridge("x.b", endpoint, "failed", 1000);
  table.setBridge("y.b", endpoint, "left", 2000);
  expect(table.nextDeadline()).toBe(Number.POSITIVE_INFINITY);
  expect(table.notice(place, own)).toMatchObject({ zones: 1, lost: [] });
});

test("a zone keeps its size between the leave of its first bridge and the summary of the next", () => {
  const table = twoBridges();
  table.setBridge("x.b", endpoint, "left", 0);
  expect(table.notice(place, own).members).toBe(12);
  table.setSummary("y.b", summary(6), 0);
  expect(table.notice(place, own).members).toBe(11);
});

test("the ages in a summary count from its first arrival", () => {
  const table = twoBridges();
  const quality = { takenAt: -400, meanError: 0.25, countError: 1 };
  const bytes = summary(7, [{ name: "load", count: 1, mean: 1, variance: 0, min: 1, max: 1, quality }]);
  for (const now of [1000, 9000]) table.setSummary("x.b", bytes, now);
  expect(table.reachable()[0]!.summary!.aggregates[0]!.quality).toEqual({ ...quality, takenAt: 600 });
});

test("malformed summaries and names without a zone are refused", () => {
  const table = twoBridges();
  expect(table.setSummary("x.b", Uint8Array.of(0xff), 0)).toBe(false);
  table.setBridge("nozone", endpoint, "alive", 0);
  expect([table.notice(place, own).zones, table.notice(place, own).contacts]).toEqual([2, [endpoint]]);
});

test("the regions of zones, the own one first, and their bridges", () => {
  const table = twoBridges();
  table.setBridge("x.c", endpoint, "alive", 0, "eu");
  table.setBridge("x.d", endpoint, "alive", 0, "asia");
  for (const bridge of ["x.c", "x.d"]) table.setSummary(bridge, summary(10), 0);
  expect(table.firstOfOthers("a")).toHaveLength(3);
  expect(table.firstOfOthers("a", "eu")).toEqual(["x.c"]);
  const { region, regions, sizes } = table.notice({ zone: "a", region: "eu" }, own);
  expect(region).toBe("eu");
  expect(regions).toEqual([
    { region: "eu", zones: 2, members: 15 },
    { region: "asia", zones: 1, members: 10 },
  ]);
  expect(sizes.map(({ zone, region }) => `${zone} ${region}`)).toEqual(["a eu", "b undefined", "c eu", "d asia"]);
});

/** A failure as its own zone reports it. */
const failure = (name: string, wallMs: number) => ({ zone: "own", name, incarnation: 1, wallMs, hasReturned: false });

test("a notice has the latest 16 failures of all other zones, and one address in up to five of them", () => {
  const table = new ZoneTable();
  for (let i = 0; i < 8; i++) {
    for (const [j, name] of ["x", "y"].entries())
      table.setBridge(`${name}.z${i}`, { address: `10.0.${i}.${j}`, port: 1 }, j === 0 ? "failed" : "alive", 0);
    const failures = [0, 1, 2].map((j) => failure(`n${i}`, 100 * j + i));
    table.setSummary(`y.z${i}`, encodeSummary({ ...own, failures }), 0);
  }
  const notice = table.notice({ zone: "z0", region: undefined }, { ...own, failures: [failure("own", 999)] });
  const times = notice.failures.map(({ wallMs }) => wallMs);
  expect(times).toEqual([207, 206, 205, 204, 203, 202, 201, 107, 106, 105, 104, 103, 102, 101, 7, 6]);
  expect(notice.failures[0]).toEqual({ ...failure("n7", 207), zone: "z7" });
  expect([notice.contacts.length, new Set(notice.contacts.map(({ address }) => address.split(".")[2])).size]).toEqual([
    5, 5,
  ]);
  expect(notice.contacts.every(({ address }) => address.endsWith(".1"))).toBe(true);
  // Each zone gets other contacts.
  const others = table.notice({ zone: "z9", region: undefined }, own).contacts;
  expect(others).not.toEqual(notice.contacts);
});

test("the summary of a living bridge counts, also after the first one was removed", () => {
  const table = twoBridges();
  table.setSummary("y.b", summary(9), 0);
  const members = () => table.notice(place, own).members - own.members;
  const before = members();
  const [first, second] = before === 7 ? ["x.b", "y.b"] : ["y.b", "x.b"];
  table.setBridge(first!, endpoint, "failed", 0);
  expect(members()).toBe(16 - before);
  table.setBridge(first!, endpoint, "alive", 0);
  expect(members()).toBe(before);
  table.removeBridge(first!, 0);
  expect(members()).toBe(16 - before);
  table.removeBridge(second!, 0);
  table.removeBridge("unknown.z", 0);
  expect(table.notice(place, own).zones).toBe(1);
});

test("a zone whose only known bridge has failed before this node came is not lost at once", () => {
  const table = new ZoneTable();
  table.setBridge("x.b", endpoint, "failed", 1000);
  expect([table.notice(place, own).lost, table.nextDeadline()]).toEqual([[], 16_000]);
});

test("a zone counts as lost after 15 s without a bridge", () => {
  const table = twoBridges();
  for (const name of ["x.b", "y.b"]) table.setBridge(name, endpoint, "failed", 1000);
  table.setBridge("y.b", endpoint, "failed", 9000);
  expect(table.nextDeadline()).toBe(16_000);
  table.handleTimeout(15_999);
  expect(table.notice(place, own).lost).toEqual([]);
  table.handleTimeout(16_000);
  expect([table.notice(place, own).lost, table.nextDeadline()]).toEqual([["b"], 1000 + 86_400_000]);
});

test("a zone that was shut down is retired until one of its bridges returns", () => {
  const table = twoBridges();
  for (const name of ["x.b", "y.b"]) table.setBridge(name, endpoint, "left", 1000);
  expect(table.isRetired("b")).toBe(true);
  table.setBridge("z.b", endpoint, "alive", 2000);
  expect(table.isRetired("b")).toBe(false);
});

test("an inherited zone is dropped when a later notice omits it", () => {
  const noticeOf = (from: ZoneTable) => ({ ...from.notice(place, own), eventTime: 0, aggregates: [], regional: [] });
  const table = new ZoneTable();
  table.inherit(noticeOf(twoBridges()), "a", 0);
  expect(table.reachable()).toMatchObject([{ zone: "b" }]);
  table.inherit(noticeOf(new ZoneTable()), "a", 1000);
  table.handleTimeout(60_000);
  expect([table.reachable(), table.lost()]).toEqual([[], []]);
});
