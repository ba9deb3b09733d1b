import { encodeUtf8, Writer } from "@hearsay/wire";
import { describe, expect, it } from "vitest";
import { EventBuffer } from "./events/event-buffer.ts";
import { eventHash } from "./events/event-hash.ts";
import { LeaveSequence } from "./membership/leave.ts";
import { Filters } from "./queries/filters.ts";
import { QueryBuffer } from "./queries/query-buffer.ts";
import { bufferedEvent } from "./testing/events.ts";

const bytes = (text: string) => encodeUtf8(text);

describe("EventBuffer", () => {
  it("makes room for a large event by dropping as many small ones as necessary", () => {
    const buffer = new EventBuffer(512, 1000);
    for (let time = 1; time <= 20; time++) buffer.add(time, bufferedEvent("e", new Uint8Array(49)), time);
    expect([buffer.bytes, buffer.length]).toEqual([1000, 20]);
    buffer.add(21, bufferedEvent("large", new Uint8Array(895)), 21);
    expect([buffer.bytes, buffer.length]).toEqual([1000, 3]);
  });

  it("accepts each event once, by time, name and payload", () => {
    const buffer = new EventBuffer(512, 1e6);
    expect(buffer.add(5, bufferedEvent("deploy", bytes("v1")), 6)).toBe("new");
    expect(buffer.add(5, bufferedEvent("deploy", bytes("v1")), 6)).toBe("duplicate");
    expect(buffer.add(5, bufferedEvent("deploy", bytes("v2")), 6)).toBe("new");
    expect(buffer.add(5, bufferedEvent("restart", bytes("v1")), 6)).toBe("new");
    expect(buffer.add(6, bufferedEvent("deploy", bytes("v1")), 7)).toBe("new");
    expect(buffer.add(7, bufferedEvent("empty", null), 8)).toBe("new");
    expect(buffer.add(7, bufferedEvent("empty", new Uint8Array(0)), 8)).toBe("duplicate");
    expect(buffer.length).toBe(5);
  });

  it("accepts times back to one buffer length, inclusive", () => {
    const buffer = new EventBuffer(512, 1e6);
    expect(buffer.add(9489, bufferedEvent("edge", null), 10001)).toBe("new");
    expect(buffer.add(9488, bufferedEvent("over", null), 10001)).toBe("too-old");
    expect(buffer.add(1, bufferedEvent("young", null), 512)).toBe("new");
  });

  it("replaces a time by a later one in the same slot", () => {
    const buffer = new EventBuffer(4, 1e6);
    for (let time = 1; time <= 10; time++) buffer.add(time, bufferedEvent("e", bytes("x")), time + 1);
    expect(buffer.slots().map((slot) => slot.lTime)).toEqual([7, 8, 9, 10]);
    expect(buffer.length).toBe(4);
    expect(buffer.bytes).toBe(8);
  });

  it("refuses events before the minimum time", () => {
    const buffer = new EventBuffer(512, 1e6);
    buffer.minTime = 10;
    expect(buffer.add(9, bufferedEvent("e", null), 11)).toBe("past");
    expect(buffer.add(10, bufferedEvent("e", null), 11)).toBe("new");
  });

  it("treats events seen before a restart as duplicates, and does not send them", () => {
    const buffer = new EventBuffer(4, 1e6);
    buffer.minTime = 3;
    buffer.restore(new Map([[5, new Set([eventHash("deploy", bytes("v1")), eventHash("empty", null)])]]));
    expect(buffer.add(5, bufferedEvent("deploy", bytes("v1")), 6)).toBe("duplicate");
    expect(buffer.add(5, bufferedEvent("empty", new Uint8Array(0)), 6)).toBe("duplicate");
    expect(buffer.slots()).toEqual([]);
    expect(buffer.add(5, bufferedEvent("deploy", bytes("v2")), 6)).toBe("new");
    expect(buffer.add(5, bufferedEvent("deploy", bytes("v1")), 6)).toBe("duplicate");
    expect(buffer.add(4, bufferedEvent("deploy", bytes("v1")), 6)).toBe("new");
    expect(buffer.add(2, bufferedEvent("deploy", bytes("v1")), 6)).toBe("past");
    expect([buffer.length, buffer.openFrom(6), buffer.openFrom(9)]).toEqual([2, 3, 5]);
    // Until the time is outside the window.
    expect(buffer.add(5, bufferedEvent("deploy", bytes("v1")), 9)).toBe("duplicate");
    expect(buffer.add(5, bufferedEvent("deploy", bytes("v1")), 10)).toBe("too-old");
  });

  it("knows all of them until the latest is outside the window", () => {
    const buffer = new EventBuffer(4, 1e6);
    const seen = new Set([eventHash("e", null)]);
    buffer.restore(new Map([6, 3, 4].map((time) => [time, seen])));
    expect([3, 4, 6].map((time) => buffer.add(time, bufferedEvent("e", null), 7))).toEqual([
      "duplicate",
      "duplicate",
      "duplicate",
    ]);
    expect(buffer.add(6, bufferedEvent("e", null), 10)).toBe("duplicate");
  });

  it("limits its bytes by evicting the oldest times", () => {
    const buffer = new EventBuffer(512, 1000);
    for (let time = 1; time <= 20; time++)
      expect(buffer.add(time, bufferedEvent("", new Uint8Array(100)), time + 1)).toBe("new");
    expect(buffer.bytes).toBeLessThanOrEqual(1000);
    expect(buffer.slots()[0]?.lTime).toBe(11);
    expect(buffer.add(21, bufferedEvent("", new Uint8Array(1001)), 22)).toBe("buffer-full");
  });

  it("does not accept an evicted event again", () => {
    const buffer = new EventBuffer(512, 1000);
    const add = (time: number) => buffer.add(time, bufferedEvent("", new Uint8Array(100)), 21);
    for (let time = 1; time <= 20; time++) add(time);
    // A peer with a larger buffer sends all of them again in each exchange.
    const again = Array.from({ length: 20 }, (_, i) => add(i + 1));
    expect(again).toEqual([...Array(10).fill("too-old"), ...Array(10).fill("duplicate")]);
    expect(buffer.slots().map((slot) => slot.lTime)).toEqual(Array.from({ length: 10 }, (_, i) => i + 11));
  });

  it("limits the events of one time", () => {
    const buffer = new EventBuffer(512, 1e6);
    const verdicts = Array.from({ length: 600 }, (_, i) => buffer.add(1, bufferedEvent(`e${i}`, null), 2));
    expect(verdicts.filter((verdict) => verdict === "new")).toHaveLength(512);
    expect(verdicts.at(-1)).toBe("buffer-full");
  });
});

describe("QueryBuffer", () => {
  it("accepts each query once, by time and id", () => {
    const buffer = new QueryBuffer(512);
    expect(buffer.add(1, 77, 2)).toBe("new");
    expect(buffer.add(1, 77, 2)).toBe("duplicate");
    expect(buffer.add(1, 78, 2)).toBe("new");
    expect(buffer.add(2, 77, 3)).toBe("new");
    expect(buffer.add(9489, 1, 10001)).toBe("new");
    expect(buffer.add(9488, 1, 10001)).toBe("too-old");
  });

  it("limits the queries of one time", () => {
    const buffer = new QueryBuffer(512);
    const verdicts = Array.from({ length: 1100 }, (_, id) => buffer.add(1, id, 2));
    expect(verdicts.filter((verdict) => verdict === "new")).toHaveLength(1024);
  });
});

describe("query filters", () => {
  const node = (...names: string[]) => new Writer().byte(0).value(names).finish();
  const tag = (Tag: string, Expr: string) => new Writer().byte(1).value({ Expr, Tag }).finish();
  const passes = (...filters: Uint8Array[]) =>
    new Filters().judge(filters, "n1", { role: "web-1", dc: "east" }, 0) === "pass";

  it("pass when all of them do", () => {
    expect(new Filters().judge(null, "n1", {}, 0)).toBe("pass");
    expect(passes()).toBe(true);
    expect(passes(node("n0", "n1"))).toBe(true);
    expect(passes(node("n0"))).toBe(false);
    expect(passes(node())).toBe(false);
    expect(passes(tag("role", "web"))).toBe(true);
    expect(passes(tag("role", "^web$"))).toBe(false);
    expect(passes(tag("role", "(?i)WEB"), tag("dc", "east|west"))).toBe(true);
    expect(passes(tag("role", "web"), tag("dc", "west"))).toBe(false);
    expect(passes(node("n1"), tag("missing", "^$"))).toBe(true);
    expect(passes(tag("constructor", "function"))).toBe(false);
  });

  it("do not pass when malformed, unknown or hostile", () => {
    expect(passes(tag("role", "("))).toBe(false);
    expect(passes(tag("role", `(${"a+".repeat(200)})+$`))).toBe(false);
    expect(passes(Uint8Array.of(2, 0x80))).toBe(false);
    expect(passes(Uint8Array.of(0))).toBe(false);
    expect(passes(Uint8Array.of(1, 0xc1))).toBe(false);
    expect(passes(new Uint8Array(0))).toBe(false);
    expect(passes(...Array.from({ length: 101 }, () => node("n1")))).toBe(false);
  });
});

describe("the cost of filters", () => {
  const tag = (Expr: string) => new Writer().byte(1).value({ Expr, Tag: "role" }).finish();
  const tags = { role: "a".repeat(400) };

  it.each([
    ["to run", (i: number) => `(.?){900}${i}x`],
    ["to compile", (i: number) => `\\p{L}${i}`],
    ["to refuse", (i: number) => String(i).padStart(256, "(")],
    ["in large classes", (i: number) => `((?i)[${"b-c".repeat(70)}]?){400}${i}`],
  ])("is bounded for all queries together when patterns are dear %s", (_, pattern) => {
    const filters = new Filters();
    const hostile = Array.from({ length: 2000 }, (_, i) => tag(pattern(i)));
    const verdicts = hostile.map((filter) => filters.judge([filter], "n1", tags, 0));
    // If all queries had been filtered, the budget would not have been used up.
    expect(verdicts.filter((verdict) => verdict === "unknown").length).toBeGreaterThan(1000);
    expect(verdicts.at(-1)).toBe("unknown");
    expect(filters.judge([tag("^a+$")], "n1", tags, 0)).toBe("unknown");
    expect(filters.judge([tag("^a+$")], "n1", tags, 100)).toBe("pass");
  });

  it("is small for a cached pattern", () => {
    const filters = new Filters();
    // Compiling the pattern each time would use up the budget within a hundred queries.
    for (let i = 0; i < 5000; i++) expect(filters.judge([tag("^\\p{L}")], "n1", tags, 0)).toBe("pass");
  });
});

describe("LeaveSequence", () => {
  const intent = Uint8Array.of(1);

  function setUp({ isAlone = false, hasUnsentEvents = false, mayLeave = true } = {}) {
    const log: string[] = [];
    const state = { hasUnsentEvents, mayLeave };
    const leave = new LeaveSequence(
      {
        broadcast: (message) => {
          log.push(message === intent ? "intent" : "?");
          return 7;
        },
        hasUnsentEvents: () => state.hasUnsentEvents,
        leaveDetector: () => log.push("detector"),
        onLeft: () => log.push("left"),
      },
      5000,
      1000,
    );
    leave.begin(intent, () => state.mayLeave, isAlone, 0);
    return { log, leave, state };
  }

  it("waits in the first phase for unsent events and the layer above", () => {
    const { leave, state } = setUp({ hasUnsentEvents: true, mayLeave: false });
    leave.onBroadcastDone(7, 100);
    expect(leave.phase).toBe("intent");
    state.hasUnsentEvents = false;
    leave.review(200);
    expect(leave.phase).toBe("intent");
    state.mayLeave = true;
    leave.review(300);
    expect([leave.phase, leave.hasLeftEvents]).toEqual(["detector", false]);
  });

  it("reports the events that were not sent within the time limit", () => {
    const { leave } = setUp({ hasUnsentEvents: true });
    leave.onBroadcastDone(7, 100);
    leave.handleTimeout(5000);
    expect([leave.phase, leave.hasLeftEvents]).toEqual(["detector", true]);
  });

  it("waits for nothing more once no other member is alive", () => {
    const { leave } = setUp({ mayLeave: false });
    leave.onAlone(100);
    expect(leave.phase).toBe("detector");
    leave.onDetectorLeft(100);
    expect(leave.phase).toBe("done");
  });

  it("broadcasts the intent, then leaves the detector, then lingers", () => {
    const { log, leave } = setUp();
    expect([leave.phase, leave.deadline, ...log]).toEqual(["intent", 5000, "intent"]);
    leave.onBroadcastDone(6, 200);
    leave.onDetectorLeft(200);
    expect(leave.phase).toBe("intent");
    leave.onBroadcastDone(7, 300);
    expect([leave.phase, leave.deadline]).toEqual(["detector", 5300]);
    leave.onDetectorLeft(400);
    expect([leave.phase, leave.deadline]).toEqual(["linger", 1400]);
    leave.handleTimeout(1399);
    expect(leave.phase).toBe("linger");
    leave.handleTimeout(1400);
    expect([leave.phase, leave.deadline, ...log]).toEqual([
      "done",
      Number.POSITIVE_INFINITY,
      "intent",
      "detector",
      "intent",
      "left",
    ]);
  });

  it("ends even if no broadcast is transmitted", () => {
    const { log, leave } = setUp();
    for (const now of [5000, 10_000, 11_000]) leave.handleTimeout(now);
    expect([leave.phase, ...log]).toEqual(["done", "intent", "detector", "intent", "left"]);
  });

  it("does not wait when no other member is alive", () => {
    const { log, leave } = setUp({ isAlone: true });
    leave.onDetectorLeft(0);
    expect([leave.phase, ...log]).toEqual(["done", "detector", "left"]);
  });
});
