import { expect, test } from "vitest";
import type { Member } from "../api/types.ts";
import { type Change, Pool } from "./pool.ts";

const time = "2026-01-01T12:00:00Z";
const member = (name: string, more: Partial<Member> = {}): Member => ({
  name,
  address: "10.0.0.1",
  port: 7946,
  tags: {},
  status: "alive",
  state: "alive",
  since: time,
  incarnation: 1,
  capabilities: "",
  ...more,
});

function poolOf(...names: string[]) {
  const pool = new Pool();
  pool.replace(names.map((name) => member(name)));
  const changes: (Change | undefined)[] = [];
  pool.onChange = (change) => changes.push(change);
  return { pool, changes };
}
const failed = { status: "failed", state: "dead" } as const;

test.each([
  ["member-join", member("aa"), ["a", "aa", "b", "c"], true],
  ["member-failed", member("b", failed), ["a", "b", "c"], false],
  ["member-update", member("b", { tags: { role: "web" } }), ["a", "b", "c"], true],
  ["member-reap", member("b", failed), ["a", "c"], true],
])("%s", (type, changed, names, isNewShape) => {
  const { pool, changes } = poolOf("c", "a", "b");
  const { shape } = pool;
  expect(pool.count()).toEqual({ alive: 3, suspect: 0, flapping: 0, failed: 0, leaving: 0, left: 0, gone: 0 });
  pool.memberEvent(type, { time, member: changed }, false);
  expect(pool.members.map(({ name }) => name)).toEqual(names);
  // Each name leads to its member, and an unknown one to none.
  for (const name of [...names, changed.name]) expect(pool.member(name)?.name).toBe(names.find((one) => one === name));
  expect(pool.member(changed.name)).toBe(names.includes(changed.name) ? changed : undefined);
  expect(pool.count().failed).toBe(type === "member-failed" ? 1 : 0);
  expect(pool.count().alive).toBe(type === "member-failed" ? 2 : names.length);
  expect(pool.shape !== shape).toBe(isNewShape);
  expect(changes).toEqual([{ type, name: changed.name, from: undefined }]);
});

test("an event that is older than the list is only listed", () => {
  const { pool, changes } = poolOf("a", "b");
  pool.memberEvent("member-failed", { time, member: member("b", failed), from: "a" }, true);
  expect(pool.count()).toMatchObject({ alive: 2, failed: 0 });
  expect(pool.events).toEqual([{ number: 1, type: "member-failed", time: new Date(time), subject: "b", detail: "a" }]);
  expect(changes).toEqual([undefined]);
});

test("keeps the latest 1000 events, newest first", () => {
  const { pool, changes } = poolOf();
  for (let i = 1; i <= 1003; i++) pool.userEvent({ time, name: `e${i}`, payload: "v1" });
  expect(pool.events).toHaveLength(1000);
  expect(pool.events[0]).toMatchObject({ number: 1003, type: "user-event", subject: "e1003", detail: "v1" });
  expect(pool.events.at(-1)!.subject).toBe("e4");
  expect(changes).toHaveLength(1003);
});
