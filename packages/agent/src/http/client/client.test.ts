/** The client, with the server of an agent. */
import { expect, test, vi } from "vitest";
import { HttpTest, TOKEN } from "../../../test/http-server.ts";
import { HttpServer } from "../server.ts";
import { type ApiError, createClient } from "./client.ts";

test("requests, their answers and their errors", async () => {
  await using agent = await HttpTest.start();
  const client = createClient(`${agent.server.url}/`, { token: TOKEN });
  const members = await client.request("GET /v1/members", { query: { status: "alive", tag: [] } });
  expect(members).toMatchObject({ members: [{ name: "a" }] });
  const key = { params: { key: "load/cpu" } };
  expect(await client.request("PUT /v1/state/{key}", { ...key, body: { value: 0.3 } })).toBe(undefined);
  expect(await client.request("GET /v1/state/{key}", key)).toMatchObject({ value: 0.3 });
  await expect(client.request("GET /v1/state/{key}")).rejects.toThrow();
  const unknown = client.request("GET /v1/members/{name}", { params: { name: "b" } });
  await expect(unknown).rejects.toMatchObject({
    name: "ApiError",
    status: 404,
    code: "UNKNOWN_MEMBER",
  } satisfies Partial<ApiError>);
});

test("a stream continues after a restart of the agent's server, until its signal aborts", async () => {
  const agent = await HttpTest.start();
  const { port, url } = agent.server;
  const stop = new AbortController();
  const events = createClient(url, { token: TOKEN })
    .stream("GET /v1/events", { signal: stop.signal })
    [Symbol.asyncIterator]();
  const first = events.next();
  const listening = (atLeast: number) =>
    expect.poll(() => agent.node.listenerCount("user-event")).toBeGreaterThanOrEqual(atLeast);
  await listening(1);
  // The stream has begun when it delivers an event.
  const sending = setInterval(() => void agent.node.userEvent("one"), 10);
  expect((await first).value).toMatchObject({ event: "user-event", data: { name: "one" } });
  clearInterval(sending);
  await agent.server.close();
  await using _server = await HttpServer.listen(agent.host, { host: "127.0.0.1", port, token: TOKEN });
  for (let event = await events.next(); ; event = await events.next()) {
    if (event.value?.event === "missed") break;
  }
  await agent.node.userEvent("two");
  expect((await events.next()).value).toMatchObject({ data: { name: "two" } });
  const last = events.next();
  stop.abort();
  expect(await last).toEqual({ done: true, value: undefined });
});

test("a stream that is refused rejects", async () => {
  const agent = await HttpTest.start();
  const first = createClient(agent.server.url, { token: "" }).stream("GET /v1/events")[Symbol.asyncIterator]().next();
  await expect(first).rejects.toMatchObject({ status: 401, code: "TOKEN_MISSING" });
  await agent.server.close();
  const closed = createClient(agent.server.url).stream("GET /v1/events")[Symbol.asyncIterator]().next();
  await expect(closed).rejects.toThrow("fetch failed");
});

test("the answers to a query end", async () => {
  await using agent = await HttpTest.start();
  const seen: string[] = [];
  const client = createClient(agent.server.url, { token: TOKEN });
  for await (const { event } of client.stream("POST /v1/queries", { body: { name: "load" } })) seen.push(event);
  expect(seen).toEqual(["started", "ack", "done"]);
});

test("an answer that is no problem of an agent names the status", async () => {
  vi.stubGlobal("fetch", async () => new Response("<h1>Bad gateway</h1>", { status: 502 }));
  try {
    const asked = createClient("http://agent.example").request("GET /v1/self");
    await expect(asked).rejects.toMatchObject({
      status: 502,
      code: "NOT_AN_AGENT",
      message: expect.stringContaining("502"),
    });
  } finally {
    vi.unstubAllGlobals();
  }
});

test.each([
  ["application/json", '{"a":1}', { a: 1 }],
  ["text/plain; version=0.0.4", "up 1", "up 1"],
  ["application/octet-stream", "content", new Blob(["content"])],
])("an answer of the type %s", async (type, text, expected) => {
  vi.stubGlobal("fetch", async () => new Response(text, { headers: { "content-type": type } }));
  try {
    const answer = await createClient("http://agent.example").request("GET /metrics");
    if (expected instanceof Blob) expect(await (answer as unknown as Blob).text()).toBe(text);
    else expect(answer).toEqual(expected);
  } finally {
    vi.unstubAllGlobals();
  }
});

test("the values of a request: the token, the path, the query and the body", async () => {
  const asked = vi.fn(async (..._: unknown[]) => new Response(undefined, { status: 204 }));
  vi.stubGlobal("fetch", asked);
  try {
    const client = createClient("http://agent.example", { token: "sesame" });
    const query = { scope: "all" } as const;
    await client.request("PUT /v1/shared/{key}", { params: { key: "a/b c" }, query, body: { value: 1 } });
    await client.request("GET /v1/alive", { query: { tag: ["a=b", "c=d"] } });
  } finally {
    vi.unstubAllGlobals();
  }
  const headers = { authorization: "Bearer sesame" };
  expect(asked.mock.calls).toEqual([
    [
      "http://agent.example/v1/shared/a%2Fb%20c?scope=all",
      { method: "PUT", headers: { ...headers, "content-type": "application/json" }, body: '{"value":1}' },
    ],
    ["http://agent.example/v1/alive?tag=a%3Db&tag=c%3Dd", { method: "GET", headers }],
  ]);
});
