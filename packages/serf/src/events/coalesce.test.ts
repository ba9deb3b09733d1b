import fc from "fast-check";
import { describe, expect, test } from "vitest";
import { agentCoalescing, type CoalescedKind, EventCoalescer, MemberCoalescer } from "./coalesce.ts";

const maxWaiting = 4096;
const context = { self: "me", endpointOf: String };

/** Each step: the event kinds of member `a` in one window, and the kind reported when the window closes. */
function windows(...steps: [added: string, told: string][]): void {
  const coalescer = new MemberCoalescer<string>(agentCoalescing, { ...context, endpointOf: () => "10.0.0.1:7946" });
  let now = 0;
  let version = 0;
  for (const [added, reported] of steps) {
    for (const word of added.split(" ")) coalescer.add(`member-${word}` as CoalescedKind, "a", `a${++version}`, now++);
    const due = coalescer.takeDue(coalescer.deadline);
    const newest = due.every(({ members }) => members.length === 1 && members[0] === `a${version}`);
    expect(newest, `${added}: the newest view`).toBe(true);
    expect(due.map(({ kind }) => kind.slice("member-".length)).join(" "), added).toBe(reported);
    now += 10_000;
  }
}

describe("the window", () => {
  test("closes when it has been quiet, or when the quantum is over", () => {
    const coalescer = new MemberCoalescer<number>(agentCoalescing, context);
    expect(coalescer.deadline).toBe(Number.POSITIVE_INFINITY);
    expect(coalescer.takeDue(1e9)).toEqual([]);
    coalescer.add("member-join", "a", 1, 100);
    expect(coalescer.deadline).toBe(1100);
    for (const now of [900, 1700, 2500]) {
      coalescer.add("member-join", `b${now}`, now, now);
      expect(coalescer.takeDue(now)).toEqual([]);
    }
    expect(coalescer.deadline, "the quantum, not the quiet time").toBe(3100);
    expect(coalescer.takeDue(3099.9)).toEqual([]);
    expect(coalescer.takeDue(3100)).toEqual([{ kind: "member-join", members: [1, 1700, 2500, 900] }]);
    expect(coalescer.deadline).toBe(Number.POSITIVE_INFINITY);
    expect(coalescer.takeDue(9999), "told once").toEqual([]);
  });

  test("of user events: the same, and a dropped event keeps it open", () => {
    const coalescer = new EventCoalescer(agentCoalescing);
    coalescer.add({ name: "deploy", lTime: 5 }, 0);
    coalescer.add({ name: "deploy", lTime: 4 }, 600);
    expect(coalescer.deadline).toBe(1600);
    expect(coalescer.takeDue(1599)).toEqual([]);
    expect(coalescer.takeDue(1600)).toEqual([{ name: "deploy", lTime: 5 }]);
    expect(coalescer.deadline).toBe(Number.POSITIVE_INFINITY);
  });
});

describe("members", () => {
  test("in a fixed order of kinds, by name within each, whatever the order they came in", () => {
    const coalescer = new MemberCoalescer<string>(agentCoalescing, context);
    const kinds = ["reap", "update", "join", "failed", "leave"];
    for (const kind of kinds) {
      for (const name of [`${kind}-2`, `${kind}-10`, `${kind}-1`]) {
        coalescer.add(`member-${kind}` as CoalescedKind, name, name, 0);
      }
    }
    expect(coalescer.takeDue(1000)).toEqual(
      kinds.reverse().map((kind) => ({ kind: `member-${kind}`, members: [`${kind}-1`, `${kind}-10`, `${kind}-2`] })),
    );
  });

  test("a join and what followed", () => {
    windows(["join update", "join"]);
    windows(["join update update", "join"]);
    windows(["join leave", "leave"]);
    windows(["join failed", "failed"]);
    windows(["join failed join", "join"]);
    windows(["join update failed", "failed"]);
    windows(["failed leave reap", "reap"]);
  });

  test("an update is reported once, not again in every later window", () => {
    windows(["join", "join"], ["update", "update"], ["failed", "failed"], ["join", "join"]);
    const coalescer = new MemberCoalescer<string>(agentCoalescing, context);
    coalescer.add("member-update", "a", "a", 0);
    expect(coalescer.takeDue(1000)).toHaveLength(1);
    coalescer.add("member-join", "b", "b", 2000);
    expect(coalescer.takeDue(3000)).toEqual([{ kind: "member-join", members: ["b"] }]);
  });

  test("a member that left and rejoined within a window is reported as an update, since its tags may differ", () => {
    windows(["join", "join"], ["failed join", "update"], ["leave join update", "update"], ["update", "update"]);
  });

  test("a member whose last change was reported before is not reported again", () => {
    windows(["join", "join"], ["failed", "failed"], ["join failed", ""], ["leave", "leave"], ["reap", "reap"]);
    windows(["leave", "leave"], ["join leave", ""], ["join", "join"]);
  });

  test("a reaped member that returns is reported as joined", () => {
    windows(
      ["join", "join"],
      ["leave reap", "leave reap"],
      ["join", "join"],
      ["reap", "failed reap"],
      ["reap", "reap"],
    );
  });
});

describe("addresses", () => {
  /** A member is `NAME@ADDRESS`. */
  const nameOf = (member: string) => member.split("@")[0]!;
  const endpointOf = (member: string) => member.split("@")[1]!;

  /** The reports of the last window. A window is a list of `KIND MEMBER`. */
  function lastReports(...all: string[][]): string[] {
    const coalescer = new MemberCoalescer(agentCoalescing, { self: "me", endpointOf });
    const reports = all.map((events) => {
      for (const [word, member] of events.map((event) => event.split(" ")))
        coalescer.add(`member-${word}` as CoalescedKind, nameOf(member!), member!, 0);
      return coalescer.takeDue(1000);
    });
    return reports.at(-1)!.map(({ kind, members }) => `${kind.slice("member-".length)} ${members}`);
  }

  test("a move is a departure, a join and an update", () => {
    expect(lastReports(["join a@1"], ["update a@2"])).toEqual(["failed a@1", "join a@2", "update a@2"]);
    expect(lastReports(["join a@1"], ["leave a@1", "join a@2"])).toEqual(["leave a@1", "join a@2", "update a@2"]);
  });

  test("this node leaves its old address, and does not fail", () => {
    expect(lastReports(["join me@1"], ["update me@2"])).toEqual(["leave me@1", "join me@2", "update me@2"]);
  });

  test("a replacement joins once, after its predecessor's departure", () => {
    expect(lastReports(["join a@1"], ["join b@1"])).toEqual([]);
    expect(lastReports(["join a@1"], ["join b@1"], ["failed a@1"])).toEqual(["failed a@1", "join b@1"]);
    expect(lastReports(["join a@1"], ["join b@1", "failed a@1"])).toEqual(["failed a@1", "join b@1"]);
  });

  test("an update waits behind its join, and the old address of a move departs at once", () => {
    const move = [["join a@1", "join b@2"], ["update b@1"]];
    expect(lastReports(...move)).toEqual(["failed b@2"]);
    expect(lastReports(...move, ["failed a@1"])).toEqual(["failed a@1", "join b@1", "update b@1"]);
  });

  test("a repeated join does not repeat the update that had waited behind the first join", () => {
    const move = [["join a@1", "join b@2"], ["update b@1"], ["failed a@1"]];
    expect(lastReports(...move, ["join c@1"], ["failed c@1"])).toEqual(["failed c@1", "join b@1"]);
  });

  test("of several members at one address, only the survivor joins", () => {
    expect(lastReports(["join me@1", "join a@1"])).toEqual([]);
    expect(lastReports(["join me@1", "join a@1"], ["failed a@1"])).toEqual(["failed a@1", "join me@1"]);
    const three = [["join a@1"], ["join b@1"], ["join c@1"]];
    for (const [first, second] of [
      ["failed a@1", "failed b@1"],
      ["failed b@1", "failed a@1"],
    ] as const) {
      expect(lastReports(...three, [first])).toEqual([first]);
      expect(lastReports(...three, [first], [second])).toEqual([second, "join c@1"]);
    }
  });

  test("a force-leave of the predecessor gives its leave, and no join", () => {
    expect(lastReports(["join a@1"], ["join b@1"], ["failed a@1"], ["leave a@1"])).toEqual(["leave a@1"]);
  });

  test("a join waits for a minute, and is then repeated after the departure", () => {
    const coalescer = new MemberCoalescer(agentCoalescing, { self: "me", endpointOf });
    const after = (kind: CoalescedKind, member: string, now: number) => {
      coalescer.add(kind, nameOf(member), member, now);
      return coalescer.takeDue(now + 1000);
    };
    const join = { kind: "member-join", members: ["b@1"] };
    after("member-join", "a@1", 0);
    after("member-join", "b@1", 1000);
    after("member-join", "c@2", 30_000);
    expect(coalescer.deadline).toBe(62_000);
    expect(coalescer.takeDue(62_000)).toEqual([join]);
    expect(coalescer.deadline).toBe(Number.POSITIVE_INFINITY);
    expect(after("member-failed", "a@1", 70_000)).toEqual([{ kind: "member-failed", members: ["a@1"] }, join]);
  });

  test.each([
    ["addresses", endpointOf],
    ["names", nameOf],
    ["names with addresses", String],
  ])("a set of %s that follows joins and departures lacks a living member only after a late leave", (_, keyOf) => {
    const step = fc.record({
      word: fc.constantFrom("join", "update", "leave", "failed", "reap"),
      name: fc.constantFrom("a", "b", "c"),
      address: fc.nat(3),
    });
    const property = fc.property(fc.array(fc.array(step)), (all) => {
      /** The keys of living members that a late leave has deleted, as in Serf. Only a set of addresses has such keys. */
      const lost = new Set<string>();
      const onLateLeave = (departed: string, replacement: string) => {
        expect([living.has(nameOf(departed)), living.has(nameOf(replacement))]).toEqual([false, true]);
        expect(lateLeaves).toContain(nameOf(departed));
        if (keyOf(departed) === keyOf(replacement)) lost.add(keyOf(replacement));
      };
      const coalescer = new MemberCoalescer(agentCoalescing, { self: "me", endpointOf, onLateLeave });
      const lateLeaves = new Set<string>();
      const latest = new Map<string, string>();
      const living = new Set<string>();
      const failed = new Set<string>();
      const listed = new Set<string>();
      for (const steps of all) {
        lateLeaves.clear();
        const livingBefore = new Set(living);
        for (const { word, name, address } of steps) {
          if (word === "leave" && !living.has(name)) lateLeaves.add(name);
          if (word === "join") living.add(name);
          else if (word !== "update") living.delete(name);
          if (living.has(name)) latest.set(name, `${name}@${address}`);
          if (latest.has(name)) coalescer.add(`member-${word}`, name, latest.get(name)!, 0);
        }
        const reports = [...coalescer.takeDue(1000)];
        const addresses = new Set([...living].map((name) => endpointOf(latest.get(name)!)));
        // Only the joins at a shared address may wait.
        if (addresses.size < living.size) reports.push(...coalescer.takeDue(61_000));
        const reported = (kind: CoalescedKind) => reports.flatMap((one) => (one.kind === kind ? one.members : []));
        for (const name of failed) {
          const words = steps.filter((one) => one.name === name).map(({ word }) => word);
          if (words.join() === "leave") expect(reported("member-leave")).toContain(latest.get(name));
          if (words.length > 0) failed.delete(name);
        }
        for (const name of reported("member-failed").map(nameOf)) if (!living.has(name)) failed.add(name);
        if (steps.every(({ word, name }) => word === "leave" && !livingBefore.has(name)))
          expect(
            reports.filter(({ kind }) => kind !== "member-leave"),
            "a late leave repeats no join",
          ).toEqual([]);
        for (const { kind, members } of reports) {
          for (const member of members) {
            if (kind === "member-join") {
              listed.add(keyOf(member));
              lost.delete(keyOf(member));
            }
            if (kind === "member-leave" || kind === "member-failed") listed.delete(keyOf(member));
          }
        }
        const keys = [...living].map((name) => keyOf(latest.get(name)!));
        expect(listed).toEqual(new Set(keys.filter((key) => !lost.has(key))));
      }
    });
    const at = (word: "join" | "failed" | "leave", name: "a" | "b") => [{ word, name, address: 1 }];
    const forceLeave = [at("join", "a"), at("failed", "a"), at("join", "b"), at("leave", "a")];
    fc.assert(property, { numRuns: 300, examples: [[forceLeave]] });
  });
});

describe("user events", () => {
  interface Told {
    readonly name: string;
    readonly lTime: number;
    readonly id?: string;
  }

  function reported(...events: Told[]): unknown[] {
    const coalescer = new EventCoalescer<Told>(agentCoalescing);
    for (const event of events) coalescer.add(event, 0);
    const due = coalescer.takeDue(1000);
    expect(coalescer.takeDue(1e9)).toEqual([]);
    return due.map(({ name, lTime, id = "" }) => `${name}@${lTime}${id}`);
  }

  test("of each name, those with the highest Lamport time, several if equal", () => {
    expect(reported({ name: "a", lTime: 3 }, { name: "a", lTime: 5 }, { name: "a", lTime: 4 })).toEqual(["a@5"]);
    expect(reported({ name: "a", lTime: 5, id: "x" }, { name: "a", lTime: 5, id: "y" })).toEqual(["a@5x", "a@5y"]);
    expect(
      reported({ name: "a", lTime: 5, id: "x" }, { name: "a", lTime: 5, id: "y" }, { name: "a", lTime: 6 }),
    ).toEqual(["a@6"]);
  });

  test("earlier times first", () => {
    expect(
      reported({ name: "a", lTime: 3 }, { name: "b", lTime: 6 }, { name: "a", lTime: 7 }, { name: "c", lTime: 6 }),
    ).toEqual(["b@6", "c@6", "a@7"]);
  });
});

test("a full window is due at once, and nothing of it is lost", () => {
  const members = new MemberCoalescer<number>(agentCoalescing, context);
  const events = new EventCoalescer(agentCoalescing);
  for (let i = 0; i < maxWaiting; i++) {
    expect(Math.min(members.deadline, events.deadline), "a window that has room waits").toBeGreaterThan(10);
    members.add("member-join", `m${i}`, i, 10);
    events.add({ name: `e${i % 7}`, lTime: 1 }, 10);
  }
  expect([members.deadline, events.deadline]).toEqual([10, 10]);
  expect(members.takeDue(10)[0]!.members).toHaveLength(maxWaiting);
  expect(events.takeDue(10)).toHaveLength(maxWaiting);
  expect([members.deadline, events.deadline]).toEqual([Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY]);
  for (let i = 0; i < maxWaiting; i++) events.add({ name: "replaced", lTime: i }, 20);
  expect(events.deadline, "replaced events take no room").toBe(1020);
});
