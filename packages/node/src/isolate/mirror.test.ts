import { expect, test } from "vitest";
import type { Member, MemberEvent, NodeStats } from "../api/api.ts";
import { NodeError } from "../api/errors.ts";
import type { PortEvent } from "../port/node-port.ts";
import { Mirror } from "./mirror.ts";
import { plainError, reviveError } from "./protocol.ts";

const member = (name: string): Member => ({ name }) as Member;
const event = (n: number) =>
  ({
    kind: "member",
    event: { type: "member-join", member: member(`m${n}`), time: new Date(n) } as MemberEvent,
  }) as const;
const source = {
  member: (name: string) => (name === "gone" ? undefined : member(name)),
  evidence: () => [],
  coordinate: (name: string) => (name === "gone" ? undefined : { vec: [1], error: 1, adjustment: 0, height: 0 }),
  stats: () => ({ drops: { "crc-mismatch": 2 } }) as unknown as NodeStats,
  joinState: { is: "joined" } as const,
  isSyncing: false,
  reasons: [],
};

test("the latest state of each name, once, however often it changed", () => {
  const mirror = new Mirror();
  for (let i = 0; i < 10_000; i++) mirror.change(`m${i % 5}`);
  mirror.change("gone");
  const batch = mirror.take(source);
  expect(batch.members.map(({ name }) => name)).toEqual(["m0", "m1", "m2", "m3", "m4"]);
  expect(batch.forgotten).toEqual(["gone"]);
  expect(batch.drops).toEqual({ "crc-mismatch": 2 });
  expect(mirror.empty).toBe(true);
  expect(mirror.take(source).members).toEqual([]);
});

test("the number of events and log lines is bounded; the oldest are dropped", () => {
  const mirror = new Mirror();
  for (let i = 0; i < 5000; i++) {
    mirror.event(event(i));
    mirror.line({ level: "info", fields: {}, message: String(i) });
  }
  const batch = mirror.take(source);
  expect(batch.events).toHaveLength(1024);
  expect(batch.droppedEvents).toBe(5000 - 1024);
  expect(batch.events.at(-1)).toEqual(event(4999));
  expect(batch.lines).toHaveLength(256);
  expect(batch.lines.at(-1)?.message).toBe("4999");
});

test("many user events do not displace member events, and the order is kept", () => {
  const mirror = new Mirror();
  const reported = (n: number): PortEvent => ({
    kind: "plain",
    event: { name: "user-event", args: [{ name: String(n), payload: new Uint8Array(), lTime: n, coalesce: false }] },
  });
  mirror.event(event(0));
  for (let i = 0; i < 3000; i++) mirror.event(reported(i));
  mirror.event(event(1));
  const batch = mirror.take(source);
  expect([batch.droppedEvents, batch.droppedOthers]).toEqual([0, 3000 - 1024]);
  expect([batch.events[0], batch.events[1], batch.events.at(-1)]).toEqual([event(0), reported(3000 - 1024), event(1)]);
  expect(mirror.take(source)).toMatchObject({ events: [], droppedOthers: 0 });
});

test("coordinates are sent once, in their latest version", () => {
  const mirror = new Mirror();
  for (let i = 0; i < 100; i++) mirror.coordinate(`m${i % 2}`);
  mirror.coordinate("gone");
  expect(mirror.empty).toBe(false);
  expect(mirror.take(source).coordinates.map(([name, coordinate]) => [name, coordinate?.vec])).toEqual([
    ["m0", [1]],
    ["m1", [1]],
    ["gone", undefined],
  ]);
  expect(mirror.empty).toBe(true);
});

test("errors between the threads keep code, message, option and cause", () => {
  const cause = Object.assign(new Error("bind EADDRINUSE"), { code: "EADDRINUSE" });
  const error = new NodeError("ADDRESS_IN_USE", "bind: taken", { cause, option: "bind" });
  const revived = reviveError(structuredClone(plainError(error)));
  expect(revived).toBeInstanceOf(NodeError);
  expect(revived).toMatchObject({ code: "ADDRESS_IN_USE", message: "bind: taken", option: "bind" });
  expect(revived.cause).toMatchObject({ code: "EADDRINUSE", message: "bind EADDRINUSE", stack: cause.stack });
  expect(plainError("odd")).toMatchObject({ code: "INTERNAL", message: "odd", cause: undefined });
  const plain = (of: unknown) => {
    const { code, message, option, cause: from } = reviveError(structuredClone(plainError(of)));
    return [code, message, option, from instanceof Error && [from.message, "code" in from]];
  };
  expect(plain(new NodeError("CLOSED", "it is closed"))).toEqual(["CLOSED", "it is closed", undefined, false]);
  expect(plain(new TypeError("a bug"))).toEqual(["INTERNAL", "TypeError: a bug", undefined, ["a bug", false]]);
});

test("messages of features may wait up to 32 MiB, and their loss is not reported here", () => {
  const mirror = new Mirror();
  const message = (number: number, bytes: number) =>
    ({ kind: "message", feature: "x", scope: "zone", message: number, bytes }) as const;
  const MiB = 1024 * 1024;
  mirror.event(event(0));
  for (const [number, bytes] of [10, 10, 12, 1, 32].entries()) {
    mirror.event(message(number, bytes * MiB));
    if (number === 2) expect(mirror.empty).toBe(false);
    if (number === 3) mirror.event(event(1));
  }
  const batch = mirror.take(source);
  expect([batch.events, batch.droppedEvents, batch.droppedOthers]).toEqual([
    [event(0), event(1), message(4, 32 * MiB)],
    0,
    0,
  ]);
  for (let number = 0; number < 16_385; number++) mirror.event(message(number, 0));
  expect(mirror.take(source).events[0]).toEqual(message(1, 0));
});
