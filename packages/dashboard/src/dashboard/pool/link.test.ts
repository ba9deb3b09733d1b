import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { FakeAgent, members, noon } from "../../../test/fake-agent.ts";
import { Api } from "../api/client.ts";
import { Link } from "./link.ts";
import { Pool } from "./pool.ts";

beforeEach(() => {
  vi.useFakeTimers({ now: noon });
  vi.stubGlobal("document", Object.assign(new EventTarget(), { hidden: false }));
  vi.stubGlobal("sessionStorage", { getItem: () => null });
});
afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

test("connects again after an answer that is no JSON, and leaves no stream open", async () => {
  const signals: AbortSignal[] = [];
  let isLoginPage = true;
  const answers: Readonly<Record<string, () => BodyInit>> = {
    "v1/events": () => new ReadableStream(),
    "v1/members": () => (isLoginPage ? "<html>Please log in</html>" : '{"members":[]}'),
    "v1/self": () => '{"name":"alice"}',
  };
  vi.stubGlobal("fetch", async (path: string, { signal }: RequestInit) => {
    if (signal) signals.push(signal);
    return new Response(answers[path]!());
  });
  const link = new Link(new Api(), new Pool());
  void link.run();
  await vi.advanceTimersByTimeAsync(100);
  expect(link.state).toMatchObject({ type: "lost", problem: "the response is not from a Hearsay agent" });
  expect(signals.map(({ aborted }) => aborted)).toEqual([true]);
  isLoginPage = false;
  await vi.advanceTimersByTimeAsync(1000);
  expect(link.state.type).toBe("live");
  expect(signals.map(({ aborted }) => aborted)).toEqual([true, false]);
});

/** A link to an agent, with the times (s) of its attempts and the last event that each names. */
function connect() {
  const agent = new FakeAgent();
  agent.token = "";
  const attempts: string[] = [];
  vi.stubGlobal("fetch", (path: string, request: RequestInit) => {
    const id = (request.headers as Readonly<Record<string, string>>)["last-event-id"];
    if (path === "v1/events") attempts.push(`${(Date.now() - noon.getTime()) / 1000}: ${id}`);
    return agent.fetch(path, request);
  });
  const pool = new Pool();
  const link = new Link(new Api(), pool);
  void link.run();
  return { agent, attempts, pool, link };
}

test("tries again more and more rarely, and from the start after a connection", async () => {
  const { agent, attempts, link } = connect();
  agent.isDown = true;
  await vi.advanceTimersByTimeAsync(20_000);
  expect(attempts).toEqual(["0: 0", "0.5: 0", "1.5: 0", "3.5: 0", "7.5: 0", "12.5: 0", "17.5: 0"]);
  // The first moment without a connection, not that of the latest attempt.
  expect(link.state).toMatchObject({ type: "lost", since: noon, problem: "the agent is not responding" });
  agent.isDown = false;
  await vi.advanceTimersByTimeAsync(3000);
  expect(link.state.type).toBe("live");
  agent.send("user-event", { name: "deploy" });
  await vi.advanceTimersByTimeAsync(1000);
  attempts.length = 0;
  agent.stop();
  await vi.advanceTimersByTimeAsync(1000);
  expect(attempts).toEqual(["24.5: r-1"]);
  expect(link.state).toMatchObject({ since: new Date(noon.getTime() + 24_000) });
});

test("says what it has missed since the last connection, but not before the first one", async () => {
  const { agent, pool } = connect();
  await vi.advanceTimersByTimeAsync(100);
  agent.send("missed", { reason: "12 events" });
  await vi.advanceTimersByTimeAsync(100);
  expect(pool.events).toEqual([]);
  agent.stop();
  agent.isDown = false;
  await vi.advanceTimersByTimeAsync(1000);
  for (const reason of ["12 events", "the agent was restarted"]) agent.send("missed", { reason });
  await vi.advanceTimersByTimeAsync(100);
  expect(pool.events.map(({ detail }) => detail)).toEqual(["The agent was restarted.", "Missed 12 events."]);
});

test("an event from before the member list changes no member", async () => {
  const { agent, pool } = connect();
  await vi.advanceTimersByTimeAsync(1000);
  const left = { ...members[1]!, status: "left" };
  agent.send("member-leave", { member: left, time: new Date(noon.getTime() - 1).toISOString() });
  await vi.advanceTimersByTimeAsync(100);
  expect(pool.member("web-20")!.status).toBe("alive");
  agent.send("member-leave", { member: left });
  await vi.advanceTimersByTimeAsync(100);
  expect(pool.member("web-20")!.status).toBe("left");
});

test("loads the members again every 20 s, and 10 ms later for each of them", async () => {
  const { agent, pool } = connect();
  agent.members = Array.from({ length: 1000 }, (_, i) => ({ ...members[0]!, name: `m${i}` }));
  await vi.advanceTimersByTimeAsync(1000);
  agent.members = members;
  await vi.advanceTimersByTimeAsync(28_900);
  expect(pool.members).toHaveLength(1000);
  await vi.advanceTimersByTimeAsync(200);
  expect(pool.members).toHaveLength(members.length);
});

test("a new connection ends the loads of the old one, and a refused load keeps the members", async () => {
  const { agent, pool } = connect();
  await vi.advanceTimersByTimeAsync(1000);
  agent.stop();
  agent.isDown = false;
  await vi.advanceTimersByTimeAsync(1000);
  agent.reads.length = 0;
  agent.refused.add("v1/members");
  await vi.advanceTimersByTimeAsync(50_000);
  const count = (path: string) => agent.reads.filter((one) => one === path).length;
  expect([count("v1/members"), count("v1/self")]).toEqual([2, 25]);
  expect(pool.members).toHaveLength(members.length);
});

function hide(hidden: boolean): void {
  Object.assign(document, { hidden }).dispatchEvent(new Event("visibilitychange"));
}

test("a hidden page has no stream and asks for nothing, and continues after its last event when it is shown", async () => {
  hide(true);
  const { agent, attempts, link } = connect();
  await vi.advanceTimersByTimeAsync(1000);
  expect(agent.reads).toEqual([]);
  hide(false);
  await vi.advanceTimersByTimeAsync(500);
  agent.send("user-event", { name: "deploy" });
  await vi.advanceTimersByTimeAsync(500);
  const states: string[] = [];
  link.onChange = () => states.push(link.state.type);
  agent.reads.length = 0;
  hide(true);
  await vi.advanceTimersByTimeAsync(60_000);
  expect([states, agent.reads]).toEqual([["connecting"], []]);
  hide(false);
  await vi.advanceTimersByTimeAsync(0);
  // A short change to another tab is no lost connection either.
  hide(true);
  hide(false);
  await vi.advanceTimersByTimeAsync(100);
  expect(states).toEqual(["connecting", "live", "connecting", "live"]);
  expect(attempts).toEqual(["1: 0", "62: r-1", "62: r-1"]);
});
