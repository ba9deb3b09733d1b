import { defaultSettings, Session } from "@hearsay/experiments/lab/index";
import { afterEach, expect, test, vi } from "vitest";
import { runFor } from "./run-for.ts";

afterEach(() => vi.restoreAllMocks());

/** The virtual time that passes in a run of 1600 ms, when each look at the clock takes so many ms. */
function passed(realMs: number, session = new Session({ ...defaultSettings, members: 5 })): number {
  let now = 0;
  vi.spyOn(performance, "now").mockImplementation(() => (now += realMs));
  const before = session.now;
  runFor(session, 1600, 50);
  return Math.round(session.now - before);
}

test("a run ends when its real time is over", () => {
  expect(passed(0)).toBe(1600);
  // The budget ends with the fifth look after the start.
  expect(passed(10)).toBe(400);
});

test("a run ends when the story reaches a milestone, and the next one goes on from there", () => {
  const session = new Session({ ...defaultSettings, members: 20 });
  session.act({ type: "kill", member: 7 });
  const killedAt = session.now;
  const reached = () => Object.keys(session.story!.milestones).length;
  for (let run = 0; run < 40 && session.story!.milestones.all === undefined; run++) {
    const known = Object.keys(session.story!.milestones);
    const ms = passed(0, session);
    if (reached() === known.length) expect(ms).toBe(1600);
    // A run ends with the step of 100 ms in which a milestone falls.
    for (const [name, afterMs] of Object.entries(session.story!.milestones))
      if (!known.includes(name)) expect(session.now - killedAt - afterMs, name).toBeLessThanOrEqual(100);
  }
  expect(session.story!.milestones.all).toBeDefined();
});
