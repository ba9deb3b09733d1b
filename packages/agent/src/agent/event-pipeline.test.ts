import { once } from "node:events";
import type { HearsayNode, Member, UserEvent } from "hearsay";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { emitMember, memberRecord, showMembers } from "../../test/members.ts";
import { startNode } from "../../test/pool.ts";
import type { AgentEvent } from "../agent-event.ts";
import { EventPipeline } from "./event-pipeline.ts";

let node: HearsayNode;
let pipeline: EventPipeline;
let told: string[];

beforeEach(async () => {
  node = await startNode("me", { name: "gone", hasFailed: true });
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance", "Date"] });
  pipeline = new EventPipeline(node);
  pipeline.wantMembers();
  told = [];
  pipeline.follow((event) => told.push(text(event)));
});
afterEach(() => {
  pipeline.close();
  vi.useRealTimers();
});

function text(event: AgentEvent): string {
  if ("members" in event) return `${event.kind} ${event.members.map(({ name }) => name).join(",")}`;
  if (event.kind === "user") return `user ${event.event.name} ${event.event.lTime}`;
  return `query ${event.query.name}`;
}

const userEvent = (name: string, lTime: number, coalesce: boolean): UserEvent => ({
  name,
  lTime,
  coalesce,
  payload: new Uint8Array(0),
});

test("flush passes on waiting events once", () => {
  node.emit("user-event", userEvent("deploy", 1, true));
  pipeline.flush();
  expect(told).toEqual(["member-join me", "user deploy 1"]);
  pipeline.flush();
  vi.advanceTimersByTime(10_000);
  node.emit("user-event", userEvent("deploy", 2, true));
  vi.advanceTimersByTime(1001);
  expect(told).toEqual(["member-join me", "user deploy 1", "user deploy 2"]);
});

test("members present at the start cause a join event; the quiescent period is a second", () => {
  vi.advanceTimersByTime(999);
  expect(told).toEqual([]);
  vi.advanceTimersByTime(2);
  expect(told).toEqual(["member-join me"]);
});

test("a burst becomes one event, after at most three seconds", () => {
  vi.advanceTimersByTime(1001);
  told.length = 0;
  for (let i = 0; i < 4; i++) {
    emitMember(node, "member-join", memberRecord(`n${i}`, { port: 8000 + i }));
    vi.advanceTimersByTime(900);
  }
  expect(told).toEqual(["member-join n0,n1,n2,n3"]);
  emitMember(node, "member-failed", memberRecord("n1", { port: 8001 }));
  emitMember(node, "member-leave", memberRecord("n0", { port: 8000 }));
  vi.advanceTimersByTime(1001);
  expect(told.slice(1)).toEqual(["member-leave n0", "member-failed n1"]);
});

test("queries and user events without coalescing pass at once; of the others, the latest of each name is passed later", async () => {
  node.emit("user-event", userEvent("deploy", 1, true));
  node.emit("user-event", userEvent("now", 2, false));
  await Promise.all([once(node as never, "query"), node.query("load").started]);
  node.emit("user-event", userEvent("deploy", 3, true));
  expect(told).toEqual(["user now 2", "query load"]);
  vi.advanceTimersByTime(1001);
  expect(told.slice(2)).toEqual(["member-join me", "user deploy 3"]);
});

test("events are passed in order of arrival, even if one of them waits longer", () => {
  vi.advanceTimersByTime(500);
  node.emit("user-event", userEvent("deploy", 1, true));
  vi.advanceTimersByTime(501);
  expect(told).toEqual(["member-join me"]);
  vi.advanceTimersByTime(500);
  expect(told).toEqual(["member-join me", "user deploy 1"]);
});

test("a stopped listener is not called again; a listener that was added twice can be removed once", () => {
  const seen: string[] = [];
  const listener = (event: AgentEvent) => void seen.push(text(event));
  const stop = pipeline.follow(listener);
  pipeline.follow(listener);
  node.emit("user-event", userEvent("a", 1, false));
  stop();
  stop();
  node.emit("user-event", userEvent("b", 2, false));
  expect(seen).toEqual(["user a 1", "user a 1", "user b 2"]);
});

test("after close, no timers and listeners are left", () => {
  node.emit("user-event", userEvent("deploy", 1, true));
  pipeline.close();
  expect(vi.getTimerCount()).toBe(0);
  for (const event of ["member-join", "member-reap", "user-event", "query"] as const)
    expect(node.listenerCount(event)).toBe(0);
  vi.advanceTimersByTime(5000);
  expect(told).toEqual([]);
});

test("a new port is a move, and the old one departs with a fitting status", () => {
  emitMember(node, "member-join", memberRecord("web", { port: 1 }));
  pipeline.flush();
  const events: AgentEvent[] = [];
  pipeline.follow((event) => events.push(event));
  emitMember(node, "member-update", memberRecord("web", { port: 2 }));
  pipeline.flush();
  expect(events).toMatchObject([
    { kind: "member-failed", members: [{ port: 1, status: "failed" }] },
    { kind: "member-join", members: [{ port: 2, status: "alive" }] },
    { kind: "member-update", members: [{ port: 2, status: "alive" }] },
  ]);
});

test("a late reader gets the same member events as an early one", () => {
  const titles: string[] = [];
  const late = new EventPipeline(node, { onEvent: (title) => titles.push(title), onLateLeave: () => {} });
  const lateTold: string[] = [];
  late.follow((event) => lateTold.push(text(event)));
  const [a, b, c] = ["a", "b", "c"].map((name, i) => memberRecord(name, { port: i + 1 })) as [Member, Member, Member];
  for (const member of [a, b]) emitMember(node, "member-join", member);
  vi.advanceTimersByTime(1001);
  expect([titles, lateTold, told.splice(0)]).toEqual([["member-join"], [], ["member-join a,b,me"]]);

  emitMember(node, "member-join", c);
  showMembers(node, [a, b, c, node.local()]);
  late.wantMembers();
  emitMember(node, "member-failed", a);
  emitMember(node, "member-join", a);
  emitMember(node, "member-update", { ...b, port: 9 });
  vi.advanceTimersByTime(1001);
  late.close();
  expect(told).toEqual(["member-failed b", "member-join b,c", "member-update a,b"]);
  expect(lateTold).toEqual(told);
});

test("a late reader gets the join of a member that was starting, and the departures of the open window", () => {
  const late = new EventPipeline(node);
  const lateTold: string[] = [];
  late.follow((event) => lateTold.push(text(event)));
  const [a, b, c] = ["a", "b", "c"].map((name, i) => memberRecord(name, { port: i + 1 })) as [Member, Member, Member];
  emitMember(node, "member-join", a);
  vi.advanceTimersByTime(1001);
  told.length = 0;

  emitMember(node, "member-leave", { ...a, status: "left" });
  emitMember(node, "member-reap", { ...a, status: "left" });
  for (const type of ["member-join", "member-failed", "member-join"] as const) emitMember(node, type, b);
  // The node lists a starting member before it reports the join.
  showMembers(node, [b, c, node.local()]);
  late.wantMembers();
  emitMember(node, "member-join", c);
  vi.advanceTimersByTime(1001);
  late.close();
  expect(told).toEqual(["member-leave a", "member-join b,c", "member-reap a"]);
  expect(lateTold).toEqual(told);
});
