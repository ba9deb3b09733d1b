/** What a member reports about other zones, from one notice to the next. */
import { expect, test } from "vitest";
import { encodeSummary, type Notice, type RemoteFailure } from "./messages.ts";
import { RemoteView } from "./remote-view.ts";
import { ZoneTable } from "./zone-table.ts";

const load = { name: "load", count: 1, mean: 2, variance: 0, min: 2, max: 2 };
const notice: Notice = {
  zones: 2,
  members: 10,
  contacts: [],
  lost: [],
  failures: [],
  aggregates: [load],
  sizes: [],
  eventTime: 0,
  region: "eu",
  regions: [],
  regional: [{ ...load, mean: 3 }],
};
const failure = (name: string, changes: Partial<RemoteFailure> = {}): RemoteFailure => ({
  zone: "us",
  name,
  incarnation: 1,
  wallMs: 0,
  hasReturned: false,
  ...changes,
});

function reporter() {
  const events: string[] = [];
  const view = new RemoteView((event) => {
    const { type, zone = "", name = "" } = event as { type: string; zone?: string; name?: string };
    events.push([type, zone, name].join(" ").trim());
  });
  const take = (changes: Partial<Notice>) => {
    events.length = 0;
    view.take({ ...notice, ...changes }, 0);
    return [...events];
  };
  return { view, take };
}

test("failures and returns in other zones are reported once, the oldest first", () => {
  const { take } = reporter();
  // Those before the first notice are not news.
  expect(take({ failures: [failure("a")] })).toEqual(["zones"]);
  const failures = [failure("c"), failure("b"), failure("a", { hasReturned: true })];
  expect(take({ failures })).toEqual(["remote-returned us a", "remote-failed us b", "remote-failed us c"]);
  expect(take({ failures })).toEqual([]);
  expect(take({ failures: [failure("a", { incarnation: 2, hasReturned: true })] })).toEqual([
    "remote-failed us a",
    "remote-returned us a",
  ]);
  expect(take({ failures: [failure("c", { zone: "asia" })] })).toEqual(["remote-failed asia c"]);
});

test("zones that are lost, return, or change their sizes are reported", () => {
  const { take } = reporter();
  expect(take({ lost: ["asia"] })).toEqual(["zones"]);
  expect(take({ lost: ["us"] })).toEqual(["zone-lost us", "zone-returned asia"]);
  expect(take({ lost: ["us"], members: 9 })).toEqual(["zones"]);
  expect(take({ lost: ["us"], members: 9, zones: 3 })).toEqual(["zones"]);
});

test("a zone has not returned because others are lost, too many for a notice", () => {
  const { take } = reporter();
  const names = Array.from({ length: 40 }, (_, i) => `z${i + 10}`);
  const sizes = ["eu", ...names].map((zone) => ({ zone, members: 5, region: undefined }));
  const lose = (from: number) =>
    take({ zones: 1 + from, lost: names.slice(from, from + 32), sizes: sizes.slice(0, 1 + from) });
  take({ zones: 41, sizes: sizes.slice(0, 32) });
  expect(lose(8)).toEqual([...names.slice(8).map((zone) => `zone-lost ${zone}`), "zones"]);
  expect(lose(0)).toEqual([...names.slice(0, 8).map((zone) => `zone-lost ${zone}`), "zones"]);
  // The last ones are named again.
  expect(lose(8)).toEqual([...names.slice(0, 8).map((zone) => `zone-returned ${zone}`), "zones"]);
});

test("a lost zone has not returned when the bridges forget it", () => {
  const { take } = reporter();
  const table = new ZoneTable();
  const endpoint = { address: "10.0.0.1", port: 8302 };
  const own = { members: 5, failures: [], aggregates: [], regional: [] };
  const events = () => take(table.notice({ zone: "eu", region: undefined }, own)).filter((event) => event !== "zones");
  const start = (now: number) => {
    table.setBridge("a.us", endpoint, "alive", now);
    table.setSummary("a.us", encodeSummary(own), 0);
  };
  start(0);
  events();
  table.setBridge("a.us", endpoint, "failed", 1000);
  table.handleTimeout(table.nextDeadline());
  expect(events()).toEqual(["zone-lost us"]);
  table.removeBridge("a.us", 86_400_000);
  expect(events()).toEqual([]);
  start(90_000_000);
  expect(events()).toEqual(["zone-returned us"]);
});

test("only the latest 128 failures and returns are remembered", () => {
  const { take } = reporter();
  const names = Array.from({ length: 129 }, (_, i) => `n${i}`);
  take({});
  expect(take({ failures: names.map((name) => failure(name)) })).toHaveLength(129);
  // `n128` was the oldest one.
  expect(take({ failures: [failure("n127")] })).toEqual([]);
  expect(take({ failures: [failure("n128")] })).toEqual(["remote-failed us n128"]);
});

test("the value of an aggregate is that of the region, or of all zones", () => {
  const { view, take } = reporter();
  expect(view.aggregates("all")).toEqual([]);
  take({});
  expect([view.aggregates("all"), view.aggregates("region")]).toMatchObject([[{ mean: 2 }], [{ mean: 3 }]]);
});

test("a value whose quality did not fit into the notice states the most that a notice may omit", () => {
  const { view } = reporter();
  view.take(notice, 150_000);
  expect(view.aggregates("all")[0]!.quality).toEqual({ takenAt: 50_000, meanError: 0.01, countError: 0.01 });
});
