import { lanConfig, type MemberView } from "@hearsay/core";
import { expect, it, test } from "vitest";
import type { CheckerContext, Watched } from "./checker.ts";
import { Queues } from "./queues.ts";

const list = (length: number) => new Array(length).fill(0);
const resting = { broadcasts: 0, queued: 0, suspicions: 0, timers: 0, exchanges: 0, evidence: 0 };

/** A node that knows the members a and b, in a pool that has ever had three names. */
function watch() {
  const reports: string[] = [];
  const place = { stalledUntil: 0, blockedUntil: 0, lastClockMs: 0, clockOffset: 0 };
  const context = {
    config: lanConfig,
    names: 3,
    now: 0,
    report: (...[, , what]: Parameters<CheckerContext["report"]>) => void reports.push(what),
  };
  const queues = new Queues();
  let node: Watched | undefined;
  const look = (now: number, state: string, changes: Partial<typeof resting> = {}): string[] => {
    const { broadcasts, queued, suspicions, timers, exchanges, evidence } = { ...resting, ...changes };
    const swim = {
      inspect: () => ({
        broadcasts: list(broadcasts),
        queued: [0, queued, 0],
        suspicions: list(suspicions),
        timers,
        exchanges,
      }),
      why: () => list(evidence),
    };
    if (node === undefined) {
      node = { place, name: "a" } as unknown as Watched;
      queues.onProcess(node);
    }
    Object.assign(node, { swim });
    context.now = now;
    const members = [
      { name: "a", state: "alive" },
      { name: "b", state },
    ] as MemberView[];
    queues.onLook(node, members, context as unknown as CheckerContext);
    return reports.splice(0);
  };
  return { place, look };
}

test.each<[Partial<typeof resting>, Partial<typeof resting>, string]>([
  [{ broadcasts: 3 }, { broadcasts: 4 }, "4 membership broadcasts wait, 3 allowed"],
  [{ queued: 4096 }, { queued: 4097 }, "4097 user messages wait in a queue, 4096 allowed"],
  [{ exchanges: 264 }, { exchanges: 265 }, "265 exchanges under way, 264 allowed"],
  // One for each purpose, for the suspicion, and for 1024 relays.
  [{ timers: 1034 }, { timers: 1035 }, "1035 timers set, 1034 allowed"],
  [{ evidence: 64 }, { evidence: 65 }, "65 entries of evidence, 64 allowed"],
  [{ suspicions: 1 }, { suspicions: 0 }, "0 suspicions for 1 suspects"],
])("%j is allowed, %j is not", (most, more, message) => {
  expect(watch().look(0, "suspect", { suspicions: 1, ...most })).toEqual([]);
  expect(watch().look(0, "suspect", { suspicions: 1, ...more })).toContain(message);
});

// 30 s of gossip to the dead, and a cycle of two members and two more, each 8 s long with the worst health, and 10 % more.
const limitMs = 30_000 + 4 * 8000 * 1.1;

it.each(["dead", "left"])("a %s member must be forgotten after a cycle", (state) => {
  const { look } = watch();
  expect([look(1000, state), look(1000 + limitMs, state)]).toEqual([[], []]);
  expect(look(1001 + limitMs, state)).toEqual([`b is ${state} and still remembered after 65201 ms`]);
});

it("the time begins again after a return, a pause of the process and a jump of its clock", () => {
  for (const trouble of ["return", "stalledUntil", "blockedUntil", "clockOffset"] as const) {
    const { place, look } = watch();
    look(0, "dead");
    if (trouble !== "return") place[trouble] = 60_000;
    look(50_000, trouble === "return" ? "alive" : "dead");
    look(60_000, "dead");
    expect(look(70_000, "dead"), trouble).toEqual([]);
    expect(look(60_001 + limitMs, "dead"), trouble).toHaveLength(1);
  }
});
