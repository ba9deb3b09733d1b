import { describe, expect, it } from "vitest";
import { SubjectChecks } from "./subject-checks.ts";

/** Checks `x`, which answers the pings whose numbers, from 0, `isAnswered` accepts. Returns the result and its time. */
function check(isAnswered: (ping: number) => boolean, needed?: number) {
  const log: string[] = [];
  let now = 0;
  let pings = 0;
  let answered: number | undefined;
  const checks = new SubjectChecks(500, 100, {
    ping(_name, seqNo) {
      if (isAnswered(pings++)) answered = seqNo;
    },
    onDoubt: (name, at) => log.push(`${name} in doubt at ${at}`),
    onResult: (name, isReached, at) => log.push(`${name} ${isReached ? "reached" : "failed"} at ${at}`),
  });
  checks.start("x", 0, needed);
  while (checks.nextDeadline() < Number.POSITIVE_INFINITY && now < 60_000) {
    if (answered !== undefined) {
      const seqNo = answered;
      answered = undefined;
      checks.onAck("x", seqNo, now);
      continue;
    }
    now = checks.nextDeadline();
    checks.handleTimeout(now);
  }
  return { log, pings };
}

describe("the check of a member", () => {
  it("ends after three answers in a row", () => {
    expect(check(() => true)).toEqual({ log: ["x reached at 250"], pings: 3 });
    expect(check((ping) => ping !== 1)).toEqual({ log: ["x reached at 875"], pings: 5 });
  });

  it("fails after eight unanswered pings", () => {
    expect(check(() => false)).toEqual({ log: ["x in doubt at 1500", "x failed at 4000"], pings: 8 });
    expect(check((ping) => ping % 3 === 0).log).toHaveLength(1);
  });

  it("takes longer for a member that has to answer for longer", () => {
    expect(check(() => true, 10).log).toEqual(["x reached at 3750"]);
  });

  it("does not count pings whose answers may be unread after a pause of this process", () => {
    const results: boolean[] = [];
    const checks = new SubjectChecks(500, 0, {
      ping() {},
      onDoubt() {},
      onResult: (_name, isReached) => void results.push(isReached),
    });
    checks.start("x", 0);
    for (let at = 1000; at <= 20_000; at += 1000) checks.handleTimeout(at);
    expect(results).toEqual([]);
  });
});

it("an answer counts once", () => {
  const pings: number[] = [];
  const results: boolean[] = [];
  const checks = new SubjectChecks(500, 0xffff_fffe, {
    ping: (_name, seqNo) => void pings.push(seqNo),
    onDoubt() {},
    onResult: (_name, isReached) => void results.push(isReached),
  });
  checks.start("x", 0);
  checks.handleTimeout(500);
  checks.onAck("x", pings[0]!, 510);
  for (let i = 0; i < 5; i++) checks.onAck("x", pings[1]!, 510);
  expect([pings, results]).toEqual([[0xffff_ffff, 0], []]);
  // The check goes on where it was.
  expect([checks.start("x", 600), pings.length]).toEqual([true, 2]);
  checks.stop("x");
  checks.handleTimeout(checks.nextDeadline());
  expect([pings.length, checks.nextDeadline()]).toEqual([2, Number.POSITIVE_INFINITY]);
});

it("late answers count", () => {
  const results: boolean[] = [];
  const checks = new SubjectChecks(500, 0, {
    ping() {},
    onDoubt() {},
    onResult: (_name, isReached) => void results.push(isReached),
  });
  checks.start("x", 0);
  for (let at = 500; at <= 3000; at += 500) checks.handleTimeout(at);
  for (const seqNo of [1, 2, 3]) checks.onAck("x", seqNo, 3100);
  expect(results).toEqual([true]);
});

it("at most 256 members are checked at the same time", () => {
  const checks = new SubjectChecks(500, 0, { ping() {}, onDoubt() {}, onResult() {} });
  const started = Array.from({ length: 300 }, (_, i) => checks.start(`x${i}`, 0));
  expect(started.filter((isRunning) => isRunning)).toHaveLength(256);
});
