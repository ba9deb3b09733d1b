/** Events and queries over HTTP. */
import { expect, test, vi } from "vitest";
import { HttpTest, type StreamedEvent, TOKEN } from "../../../test/http-server.ts";
import { memberRecord } from "../../../test/members.ts";
import { inZone } from "../../../test/pool.ts";

/** The next events of a stream. */
async function take(events: AsyncGenerator<StreamedEvent>, count: number): Promise<StreamedEvent[]> {
  const taken: StreamedEvent[] = [];
  while (taken.length < count) {
    const { done, value } = await events.next();
    if (done) break;
    taken.push(value);
  }
  return taken;
}

test("streams events of members, user events and queries", async () => {
  await using agent = await HttpTest.start();
  const events = agent.events("GET /v1/events?after=0-0");
  expect(await take(events, 1)).toMatchObject([
    { event: "missed", data: { reason: expect.stringContaining("restarted") } },
  ]);
  agent.node.emit("member-failed", memberRecord("b", { status: "failed", state: "dead", cause: "connection refused" }));
  expect(await agent.ask("POST /v1/events", { body: { name: "deploy", payload: "é" } })).toMatchObject({ status: 204 });
  await agent.ask("POST /v1/events", { body: { name: "raw", payloadBase64: "/w==" } });
  expect(await take(events, 3)).toMatchObject([
    { event: "member-failed", data: { member: { name: "b", cause: "connection refused" } } },
    { event: "user-event", data: { name: "deploy", payload: "é", lTime: 1 } },
    { event: "user-event", data: { name: "raw", payloadBase64: "/w==" } },
  ]);
});

test("streams events of other zones", async () => {
  await using agent = await HttpTest.start();
  const events = agent.events("GET /v1/events?after=0-0");
  await take(events, 1);
  const member = { zone: "eu", name: "web-1" };
  agent.node.emit("remote-failed", member);
  agent.node.emit("remote-returned", member);
  agent.node.emit("zone-lost", { zone: "eu" });
  agent.node.emit("zone-returned", { zone: "eu" });
  agent.node.emit("user-event", { name: "x", payload: new Uint8Array(0), lTime: 1, coalesce: false, zone: "eu" });
  const time = expect.any(String);
  expect((await take(events, 5)).map(({ event, data }) => [event, data])).toEqual([
    ["remote-failed", { time, ...member }],
    ["remote-returned", { time, ...member }],
    ["zone-lost", { time, zone: "eu" }],
    ["zone-returned", { time, zone: "eu" }],
    ["user-event", { time, name: "x", payload: "", lTime: 1, zone: "eu" }],
  ]);
});

test("a client continues after its last event, also if it has selected types", async () => {
  await using agent = await HttpTest.start();
  const events = agent.events("GET /v1/events?type=user-event&type=query&after=0-0");
  const [missed] = await take(events, 1);
  await agent.node.userEvent("one");
  agent.node.emit("member-join", memberRecord("b"));
  await agent.node.userEvent("two");
  const [one, two] = await take(events, 2);
  expect([one, two]).toMatchObject([{ data: { name: "one" } }, { data: { name: "two" } }]);
  const again = (id: string) => take(agent.events("GET /v1/events", { headers: { "last-event-id": id } }), 1);
  expect(await again(missed!.id!)).toMatchObject([{ data: { name: "one" } }]);
  expect(await again(one!.id!)).toMatchObject([{ event: "member-join" }]);
  expect(await agent.ask("GET /v1/events?type=member-gone")).toMatchObject({ status: 400 });
});

test("a burst of 10,000 events: a client that reads slowly learns how many it has missed", async () => {
  await using agent = await HttpTest.start();
  const events = agent.events("GET /v1/events?after=0-0");
  await take(events, 1);
  for (let i = 0; i < 10_000; i++)
    agent.node.emit("user-event", { name: `e${i}`, payload: new Uint8Array(400), lTime: i, coalesce: false });
  let received = 0;
  let missed = 0;
  for await (const { event, data } of events) {
    if (event === "missed") missed += Number.parseInt(data.reason, 10);
    else received++;
    if (data.name === "e9999") break;
  }
  expect(missed).toBeGreaterThan(0);
  expect(received + missed).toBe(10_000);
});

test("a program without the library answers a query, once and in time", async () => {
  await using agent = await HttpTest.start();
  const events = agent.events("GET /v1/events?type=query&after=0-0");
  await take(events, 1);
  agent.pool.queryMs = 0;
  // The agent compares the deadline with its clock.
  using _ = vi.spyOn(Date, "now").mockImplementation(() => agent.pool.world.now());
  const call = agent.node.query("load", "now?", { acks: false, timeoutMs: 60_000 });
  const [query] = await take(events, 1);
  expect(query).toMatchObject({ event: "query", data: { name: "load", payload: "now?", from: "a" } });
  const answer = { body: { payload: "0.3" } };
  expect(await agent.ask(`POST /v1/queries/${query!.data.id}/answer`, answer)).toMatchObject({ status: 204 });
  await agent.pool.settle();
  const { value } = await call[Symbol.asyncIterator]().next();
  expect([value.from, Buffer.from(value.payload).toString()]).toEqual(["a", "0.3"]);
  expect(await agent.ask(`POST /v1/queries/${query!.data.id}/answer`, answer)).toMatchObject({
    status: 409,
    body: { code: "ALREADY_ANSWERED" },
  });
  // The id of the event is not that of the query.
  for (const id of [query!.id, "0-q1", "x"]) {
    expect(await agent.ask(`POST /v1/queries/${id}/answer`, answer)).toMatchObject({
      status: 404,
      body: { code: "UNKNOWN_QUERY" },
    });
  }
});

test("streams the answers to a query", async () => {
  await using agent = await HttpTest.start({ members: ["a", { name: "b", tags: { role: "db" } }] });
  agent.pool.answer("b", "load", "0.3");
  const ask = (body: object) => take(agent.events("POST /v1/queries", { body }), 9);
  expect(await ask({ name: "load", tags: { role: "^db$" } })).toEqual([
    { event: "started", data: { deadline: expect.any(String) } },
    { event: "ack", data: { from: "b" } },
    { event: "answer", data: { from: "b", payload: "0.3" } },
    { event: "done", data: { acks: 1, answers: 1 } },
  ]);
  expect(await agent.ask("POST /v1/queries", { body: { name: "load", payload: "x".repeat(2000) } })).toMatchObject({
    status: 413,
    body: { code: "QUERY_TOO_LARGE" },
  });
  expect(await agent.ask("POST /v1/queries", { body: { name: "_serf_install-key" } })).toMatchObject({
    status: 400,
    body: { code: "BAD_REQUEST" },
  });
});

test("a query has all options of its request", async () => {
  await using agent = await HttpTest.start();
  const body = {
    name: "load",
    payloadBase64: "AAE=",
    members: ["a", "b"],
    tags: { role: "db" },
    timeoutMs: 60_000,
    relayFactor: 2,
  };
  await take(agent.events("POST /v1/queries", { body }), 9);
  const options = { filterNodes: ["a", "b"], filterTags: { role: "db" }, relayFactor: 2, scope: "zone" };
  expect(agent.pool.calls).toEqual([
    ["query", "load", "\x00\x01", { ...options, timeoutMs: 60_000, endEarly: true, signal: expect.any(AbortSignal) }],
  ]);
  await using wide = await HttpTest.start({ members: [inZone("a")] });
  await take(wide.events("POST /v1/queries", { body: { name: "load", scope: "region" } }), 9);
  expect(wide.pool.calls).toMatchObject([["query", "load", "", { scope: "region" }]]);
});

test("a stream begins at once, with the id of the latest event", async () => {
  await using agent = await HttpTest.start();
  await agent.node.userEvent("before");
  const headers = { authorization: `Bearer ${TOKEN}` };
  const response = await fetch(`${agent.server.url}/v1/events`, { headers });
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
  expect((await reader.read()).value).toMatch(/^id: \w+-1\n\n$/);
  await reader.cancel();
});

test("reachability compares the answers with the member list", async () => {
  await using agent = await HttpTest.start({ members: ["a", "b", "c", { name: "d", hasFailed: true }] });
  agent.pool.silence("c");
  expect(await agent.ask("GET /v1/reachability")).toEqual({
    status: 200,
    body: { answered: 2, silent: ["c"], unexpected: [] },
  });
});
