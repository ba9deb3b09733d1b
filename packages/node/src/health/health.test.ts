import { describe, expect, test } from "vitest";
import { type HealthFacts, judge, requireMembers } from "./health.ts";

const facts = (changes: Partial<HealthFacts>): HealthFacts => ({
  others: { alive: 2, failed: 0 },
  queues: { member: 0, event: 0 },
  ...changes,
});

/** Whether the agent is live and ready, and the codes of the reasons. */
const verdict = (changes: Partial<HealthFacts>) => {
  const { live, ready, reasons } = judge(facts(changes));
  return [live, ready, ...reasons.map(({ code }) => code)];
};

describe("live, ready and the reasons", () => {
  test.each<readonly [what: string, changes: Partial<HealthFacts>, result: readonly unknown[]]>([
    ["a pool without problems", {}, [true, true]],
    ["a pool of one", { others: { alive: 0, failed: 0 } }, [true, true]],
    ["one of three has failed", { others: { alive: 1, failed: 1 } }, [true, true]],
    ["most have failed", { others: { alive: 1, failed: 3 } }, [true, true, "minority"]],
    ["all others have failed", { others: { alive: 0, failed: 2 } }, [true, true, "isolated"]],
    [
      "not joined yet",
      { others: { alive: 0, failed: 0 }, joinState: { is: "failed", error: "x" } as const },
      [true, false, "joining"],
    ],
    ["a leave has begun", { isLeaving: true }, [true, false, "leaving"]],
    ["unhealthy by its program", { isUnhealthy: true }, [true, false, "unhealthy"]],
    [
      "the node has failed",
      { failure: "x", isLeaving: true, joinState: { is: "failed", error: "y" } as const },
      [false, false, "failed"],
    ],
    ["a burst of messages", { queues: { member: 0, event: 129 } }, [true, true, "queue"]],
  ])("%s", (_, changes, result) => {
    expect(verdict(changes)).toEqual(result);
  });

  test("messages, each with its remedy", () => {
    const all: readonly Partial<HealthFacts>[] = [
      { failure: "a bug" },
      { isLeaving: true },
      { isUnhealthy: true },
      { joinState: { is: "failed", error: "connection refused" } as const },
      { others: { alive: 0, failed: 2 } },
      { others: { alive: 1, failed: 3 } },
      { queues: { member: 900, event: 9999 } },
    ];
    const reasons = all.flatMap((changes) => judge(facts(changes)).reasons);
    expect(reasons.map(({ code, severity, message }) => `${severity} ${code}: ${message}`)).toMatchInlineSnapshot(`
      [
        "not-live failed: the node has failed: a bug",
        "not-ready leaving: the node is leaving or has left the pool",
        "not-ready unhealthy: the program has taken the node out of the pool",
        "not-ready joining: the node has not joined its pool yet: connection refused",
        "warning isolated: no other member can be reached (2 failed): still retrying; check this node's network, and call forceLeave for members that are permanently gone",
        "warning minority: 3 of 5 members have failed: a partition may have cut this node off; check the network, and call forceLeave for members that are permanently gone",
        "warning queue: 900 messages are waiting in the member queue: the pool cannot spread them as fast as they are sent; send fewer events, queries and tag updates",
        "warning queue: 9999 messages are waiting in the event queue: the pool cannot spread them as fast as they are sent; send fewer events, queries and tag updates",
      ]
    `);
  });

  test("a thousand joins at once fill no queue", () => {
    expect(verdict({ others: { alive: 1000, failed: 0 }, queues: { member: 2000 } })).toEqual([true, true]);
  });

  test("nothing about the pool makes a process not live", () => {
    const lost = {
      others: { alive: 0, failed: 1 },
      queues: { event: 9999 },
      joinState: { is: "failed", error: "x" } as const,
    };
    expect(verdict(lost)).toEqual([true, false, "joining", "isolated", "queue"]);
  });
});

test("an isolated agent is ready, unless the caller needs other members", () => {
  const isolated = judge(facts({ others: { alive: 0, failed: 1 } }));
  expect(isolated).toMatchObject({ ready: true, reasons: [{ severity: "warning" }] });
  expect(requireMembers(isolated)).toMatchObject({ live: true, ready: false, reasons: [{ severity: "not-ready" }] });
  const others = judge(facts({}));
  expect(requireMembers(others)).toEqual(others);
});
