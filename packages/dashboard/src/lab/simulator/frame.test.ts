import { defaultSettings, Session } from "@hearsay/experiments/lab/index";
import { expect, test } from "vitest";
import { frameOf, listFrame } from "./frame.ts";

const look = (session: Session) => frameOf(session, new Float64Array());

test("a pool with a master has an expected time for each death but those that the master no longer sees", () => {
  const session = new Session({ ...defaultSettings, mode: "central", members: 10, intervalMs: 1000 });
  const theories = [7, 0, 9].map((member) => {
    session.act({ type: "kill", member });
    const { theory } = look(session).story!;
    session.run(1000);
    // A story keeps its theory.
    expect(look(session).story).toMatchObject({ theory });
    return theory?.planned.all;
  });
  expect(theories).toEqual([6000, 6000, undefined]);
});

test("a long curve has at most some hundred points, and its last one", () => {
  const session = new Session({ ...defaultSettings, mode: "push", members: 5 });
  session.act({ type: "infect", member: 0 });
  const { points } = session.story!;
  points.length = 0;
  for (let ms = 0; ms <= 1000; ms++) points.push({ ms, knows: 1, suspects: 2 });
  const { curve, knows, suspects } = look(session).story!;
  expect(curve.length / 3).toBeLessThanOrEqual(401);
  expect(curve.length / 3).toBeGreaterThan(200);
  expect([...curve.slice(0, 6), ...curve.slice(-3)]).toEqual([0, 1, 2, 3, 1, 2, 1000, 1, 2]);
  expect([knows, suspects]).toEqual([1, 2]);
});

test("a frame stays as it is while the session goes on", () => {
  const session = new Session({ ...defaultSettings, members: 5 });
  session.act({ type: "infect", member: 0 });
  const frame = look(session);
  const before = structuredClone(frame);
  session.run(1000);
  session.act({ type: "cut", members: [0, 1] });
  expect(frame).toEqual(before);
  expect(look(session).scenario).toContain("partition 0,1");
});

test("a long list begins with its changed row, also if the member is chosen after the change", () => {
  const session = new Session({ ...defaultSettings, members: 120 });
  session.act({ type: "accuse", by: 5, member: 110 });
  session.run(2000);
  const row = { member: 110, status: "alive", version: 2, before: { status: "dead", version: 1 } };
  const { rows, length } = listFrame(session, 0)!;
  expect([rows.length, length, rows[0]]).toEqual([100, 120, { ...row, hasJustChanged: true }]);
  expect(rows.filter(({ hasJustChanged }) => hasJustChanged)).toHaveLength(1);
  session.run(5000);
  expect(listFrame(session, 0)!.rows[0]).toEqual({ ...row, hasJustChanged: false });
});

test("only a living member of a SWIM pool has a list", () => {
  const session = new Session({ ...defaultSettings, members: 5 });
  session.act({ type: "kill", member: 1 });
  expect([0, 1, 5].map((owner) => listFrame(session, owner)?.length)).toEqual([5, undefined, undefined]);
  expect(listFrame(new Session({ ...defaultSettings, mode: "push" }), 0)).toBeUndefined();
});
