/** The reasons that an agent adds to those of its node. */

import { expect, test } from "vitest";
import { startNode } from "../../test/pool.ts";
import { ClockJumps } from "./clock-jumps.ts";
import { HealthWatch } from "./health-watch.ts";
import { RecentConditions } from "./recent-conditions.ts";

test("the agent's own failure, conditions in the log, and the reasons of the node", async () => {
  const conditions = new RecentConditions();
  const watch = new HealthWatch(await startNode("a", { name: "b", hasFailed: "power cut" }), conditions);
  conditions.note({ condition: "socket" }, "no buffer space");
  expect(watch.health()).toMatchObject({
    live: true,
    ready: true,
    reasons: [{ code: "isolated" }, { code: "socket" }],
  });
  watch.onFailure("gave up joining");
  watch.onFailure("its consequence");
  expect(watch.health()).toMatchObject({
    live: false,
    ready: false,
    reasons: [{ code: "failed", message: "the agent has failed: gave up joining" }, { code: "socket" }],
  });
});

test("a condition is reported while it is logged", () => {
  let now = 0;
  const conditions = new RecentConditions(() => now);
  conditions.note({ condition: "socket" }, "socket: no buffer space");
  conditions.note({ condition: "damped" }, "concerns another member");
  conditions.note({}, "no condition");
  now = 180_000;
  expect(conditions.reasons()).toEqual([{ code: "socket", severity: "warning", message: "socket: no buffer space" }]);
  now++;
  expect(conditions.reasons()).toEqual([]);
});

test("jumps of the clock, but no gradual corrections", () => {
  let now = 0;
  let wall = 1_780_000_000_000;
  const clock = new ClockJumps(
    () => now,
    () => wall,
  );
  const pass = (ms: number, wallMs = ms) => {
    now += ms;
    wall += wallMs;
    return clock.reasons().map(({ message }) => message.split(":")[0]);
  };
  // Up to a second, and a thousandth of the time.
  expect(pass(10_000, 11_010)).toEqual([]);
  expect(pass(10_000_000, 10_005_000)).toEqual([]);
  expect(pass(10_000, 3_610_000)).toEqual(["the system clock jumped forward by 3600 s"]);
  expect(pass(10_000, -50_000)).toEqual(["the system clock jumped back by 60 s"]);
  expect(pass(180_000)).toHaveLength(1);
  expect(pass(1)).toEqual([]);
  expect(pass(10_000, 11_011)).toEqual(["the system clock jumped forward by 1 s"]);
});
