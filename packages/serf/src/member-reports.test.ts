/** What a node reports about its members: in events, in its numbers, and to the others. */
import { Reader } from "@hearsay/wire";
import { describe, expect, it } from "vitest";
import { readLeave } from "./model/decode.ts";
import { encodeLeave } from "./model/encode.ts";
import { SerfError } from "./model/errors.ts";
import { SerfType } from "./model/messages.ts";
import { Solo } from "./testing/solo.ts";

it("each event has the member as it is after the change", () => {
  const solo = new Solo();
  const reported = (act: () => void) => {
    solo.clear();
    act();
    return solo.events.flatMap((event) =>
      "member" in event && "tags" in event.member
        ? [`${event.type} ${event.member.name} ${event.member.status} ${event.member.state}`]
        : [],
    );
  };
  expect([
    reported(() => solo.meet(2)),
    reported(() => solo.act((serf, now) => serf.accuse("n2", { phi: 9, silentMs: 1 }, now))),
    reported(() => solo.meet(2, { incarnation: 2 })),
    reported(() => solo.act((serf, now) => serf.reportObserved("n2", 2, true, now))),
    reported(() => solo.act((serf, now) => serf.forceLeave("n2", false, now))),
    reported(() => solo.act((serf, now) => serf.forceLeave("n2", true, now))),
  ]).toEqual([
    ["member-join n2 alive alive"],
    ["member-suspect n2 alive suspect"],
    ["member-refuted n2 alive alive"],
    ["member-failed n2 failed dead"],
    ["member-leave n2 left dead"],
    ["member-reap n2 left dead"],
  ]);
});

it("all members of a large pool are known, and counted by their status", () => {
  const solo = new Solo();
  for (let host = 2; host <= 200; host++) {
    solo.meet(host);
    expect(solo.serf.members()).toHaveLength(host);
  }
  solo.lose(7);
  solo.act((serf, now) => serf.forceLeave("n8", false, now));
  solo.lose(8);
  expect(solo.serf.members().filter(({ status }) => status === "alive")).toHaveLength(198);
  expect(solo.serf.stats()).toMatchObject({ members: 200, alive: 198, failed: 1, left: 1 });
});

it("a forced leave asks the other members to erase the member if this node has to", () => {
  const solo = new Solo();
  for (const host of [2, 3, 4]) solo.meet(host);
  for (const [name, prune] of [
    ["n3", true],
    ["n4", false],
  ] as const)
    solo.act((serf, now) => serf.forceLeave(name, prune, now));
  solo.advance(5000);
  const sent = solo.distinct(SerfType.leave).map((message) => readLeave(new Reader(message, 1)));
  expect(sent.map(({ node, prune }) => `${node} ${prune}`).sort()).toEqual(["n3 true", "n4 false"]);
});

it.each([
  ["left", 22],
  ["failed", 21],
])("with the clock at 21, the prune of a %s member has the time %i", (status, lTime) => {
  const solo = new Solo();
  for (const host of [2, 3, 4]) solo.meet(host);
  solo.receive(encodeLeave({ lTime: 20, node: status === "left" ? "n3" : "n4", prune: false }));
  solo.lose(3);
  solo.act((serf, now) => serf.forceLeave("n3", true, now));
  solo.advance(5000);
  const sent = solo.distinct(SerfType.leave).map((message) => readLeave(new Reader(message, 1)));
  expect(sent.filter(({ prune }) => prune)).toMatchObject([{ node: "n3", lTime }]);
});

it("a leave with others alive takes little more than its last second, in which pings are answered", () => {
  const solo = new Solo();
  solo.meet(2);
  solo.act((serf, now) => serf.leave(now));
  const phases = [solo.serf.leavePhase];
  while (!solo.events.some(({ type }) => type === "left-pool")) {
    solo.advance(10);
    const { leavePhase } = solo.serf;
    if (leavePhase !== phases.at(-1)) phases.push(leavePhase);
  }
  expect(phases).toEqual(["intent", "detector", "linger", "done"]);
  expect(solo.now).toBeGreaterThan(1000);
  expect(solo.now).toBeLessThan(3000);
});

describe("a member about which others cannot decide", () => {
  const setUp = () => {
    const guard = {
      judgeAlive: () => "accepted" as const,
      believesLeave: () => true,
      isProtected: (name: string) => name === "n2",
    };
    const solo = new Solo({ guard });
    for (const host of [2, 3]) solo.meet(host);
    solo.clear();
    return solo;
  };

  it("stays alive after a leave intent, which is passed on", () => {
    const solo = setUp();
    const intents = [2, 3].map((host) => encodeLeave({ lTime: 5 + host, node: `n${host}`, prune: false }));
    for (const intent of intents) solo.receive(intent);
    expect([2, 3].map((host) => solo.serf.member(`n${host}`)?.status)).toEqual(["alive", "leaving"]);
    solo.advance(5000);
    expect(solo.distinct(SerfType.leave)).toHaveLength(2);
  });

  it("has left if it says so itself, without an intent", () => {
    const solo = setUp();
    for (const host of [2, 3]) solo.lose(host, true);
    expect([2, 3].map((host) => solo.serf.member(`n${host}`)?.status)).toEqual(["left", "failed"]);
  });

  it("can be declared left by the program of this node", () => {
    const solo = setUp();
    solo.act((serf, now) => serf.forceLeave("n2", false, now));
    expect(solo.serf.member("n2")?.status).toBe("leaving");
  });
});

it("an error names its kind", () => {
  expect(String(new SerfError("not-alive", "not started"))).toBe("SerfError: not started");
});
