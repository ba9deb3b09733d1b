/** The server follows RFC 9110 and RFC 9112 on all routes: methods, targets, preconditions and time limits. */
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { afterAll, afterEach, describe, expect, test, vi } from "vitest";
import { HttpTest, TOKEN } from "../../test/http-server.ts";
import { memberRecord } from "../../test/members.ts";
import { ROUTES } from "../../test/routes.ts";

const agent = await HttpTest.start();
afterAll(() => agent.server.close());
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

const authorization = `Bearer ${TOKEN}`;
const send = (method: string, path: string, headers = {}) =>
  fetch(agent.server.url + path, { method, headers: { authorization, ...headers } });

/** Sends the lines unchanged, which `fetch` does not. Returns the status and the body. */
async function raw(target: string, headers = ["host: localhost"]): Promise<string> {
  const socket = connect(agent.server.port, "127.0.0.1");
  const lines = [`GET ${target} HTTP/1.1`, ...headers, `authorization: ${authorization}`, "connection: close"];
  socket.write(`${lines.join("\r\n")}\r\n\r\n`);
  return (await text(socket)).replace(/^HTTP\/1.1 (\d+).*?\r\n\r\n/s, "$1 ");
}

const reads = ROUTES.filter(({ method }) => method === "GET").map(({ path }) => path.replace(/\{\w+\}/g, "a"));

test.each([...reads, "/v1/channels/a?after=x"])("HEAD %s has the status and the headers of GET", async (path) => {
  const [get, head] = [await send("GET", path), await send("HEAD", path)];
  await get.body?.cancel();
  const form = ({ status, headers }: Response) => [status, headers.get("content-type"), headers.get("cache-control")];
  expect(form(head)).toEqual(form(get));
  expect(await head.text()).toBe("");
});

test("HEAD of a stream frees its place", async () => {
  for (let i = 0; i < 130; i++) expect((await send("HEAD", "/v1/shared-changes?initial=true")).status).toBe(200);
});

test("Allow names exactly the methods that a path accepts", async () => {
  for (const path of new Set(ROUTES.map(({ path }) => path))) {
    const methods = ROUTES.filter((route) => route.path === path).map(({ method }): string => method);
    if (methods.includes("GET")) methods.push("HEAD");
    const { status, headers } = await send("OPTIONS", path.replace(/\{\w+\}/g, "a"));
    expect([status, headers.get("allow")?.split(", ").sort()], path).toEqual([405, methods.sort()]);
  }
});

describe("targets", () => {
  test.each([
    ["//elsewhere/v1/self", /^404 .*no route matches \/\/elsewhere\/v1\/self/],
    ["//v1/self", /^404 .*no route matches \/\/v1\/self/],
    ["//[", /^404 /],
    ["/v1\\self", /^404 /],
    ["/v1/self/", /^404 /],
    ["/v1/shared/a\\b", /^404 .*UNKNOWN_KEY.*a\\\\b/],
    ["/v1/x/../%73elf", /^200 /],
    ["/v1/self?", /^200 /],
    ["HTTP://localhost:1/v1/self", /^200 /],
    ["/v1/self#x", /^400 .*path is invalid/],
    ["*", /^400 .*path is invalid/],
    ["ftp://localhost/v1/self", /^400 .*path is invalid/],
    ["http://user@localhost/v1/self", /^400 .*path is invalid/],
  ])("%s", async (target, answer) => {
    expect(await raw(target)).toMatch(answer);
  });

  test("the host of an absolute target replaces the Host header, and two headers are refused", async () => {
    const origin = "origin: http://localhost";
    expect(await raw("http://pool.example/v1/self", ["host: localhost", origin])).toMatch(/^403 /);
    expect(await raw("http://localhost/v1/self", ["host: pool.example", origin])).toMatch(/^200 /);
    expect(await raw("/v1/self", ["host: localhost", "host: pool.example"])).toMatch(/^400 .*one Host/);
  });
});

describe("preconditions", () => {
  const date = "Sun, 06 Nov 1994 08:49:37 GMT";
  // Header, its value, and the statuses of: GET of a key, GET of a missing key, PUT of a key, PUT of a missing key.
  test.each([
    ["if-match", "*", [200, 404, 204, 412]],
    ["if-match", '"1", "2"', [412, 404, 412, 412]],
    ["if-none-match", "*", [304, 404, 412, 204]],
    ["if-none-match", 'W/"1"', [200, 404, 204, 204]],
    ["if-modified-since", date, [200, 404, 204, 204]],
    ["if-unmodified-since", date, [200, 404, 204, 204]],
    ["range", "bytes=0-1", [200, 404, 204, 204]],
  ])("%s: %s", async (name, value, statuses) => {
    for (const kind of ["shared", "state"] as const) {
      const keys = () => agent.node[kind];
      await keys().set("old", 1);
      await keys().delete("new");
      const headers = { [name]: value };
      const get = async (key: string) => (await send("GET", `/v1/${kind}/${key}`, headers)).status;
      const put = async (key: string) =>
        (await agent.ask(`PUT /v1/${kind}/${key}`, { headers, body: { value: 2 } })).status;
      expect([await get("old"), await get("new"), await put("old"), await put("new")]).toEqual(statuses);
      expect([keys().get("old"), keys().get("new")]).toEqual([
        statuses[2] === 204 ? 2 : 1,
        statuses[3] === 204 ? 2 : undefined,
      ]);
    }
  });

  test.each(["shared", "state", "aggregates"])(
    "DELETE of a missing name in %s is 404, as without them",
    async (kind) => {
      const route = `DELETE /v1/${kind}/missing`;
      const plain = await agent.ask(route);
      expect(plain.status).toBe(404);
      for (const headers of [{ "if-match": "*" }, { "if-match": '"1"' }, { "if-none-match": "*" }]) {
        expect(await agent.ask(route, { headers })).toEqual(plain);
      }
    },
  );

  test("no route acts on a false condition", async () => {
    const headers = { "if-match": '"1"' };
    agent.pool.calls.length = 0;
    for (const route of ["POST /v1/leave", "POST /v1/counters/c", "DELETE /v1/keys/a", "GET /v1/events"]) {
      expect(await agent.ask(route, { headers }), route).toMatchObject({ body: { code: "PRECONDITION_FAILED" } });
    }
    expect(agent.pool.calls).toEqual([]);
  });
});

test.each(["PUT /v1/shared/id", "PUT /v1/state/id", "POST /v1/channels/ids"])("%s rounds no integer", async (route) => {
  const message = "the integer 1234567890123456789 would become 1234567890123456800; send it as a string";
  const answer = await agent.ask(route, { body: '{"value":{"id":1234567890123456789}}' });
  expect(answer).toEqual({ status: 400, body: { code: "BAD_REQUEST", message } });
});

test("a stream must begin within 50 s, and then has no time limit", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  const subscribed = new Promise<void>((resolve) => {
    vi.spyOn(agent.node, "channel").mockImplementation(() => {
      resolve();
      return { subscribe: () => ({ ready: new Promise(() => {}) }) } as never;
    });
  });
  const socket = connect(agent.server.port, "127.0.0.1").setEncoding("utf8");
  socket.write(`GET /v1/events HTTP/1.1\r\nhost: localhost\r\nauthorization: ${authorization}\r\n\r\n`);
  const parts = socket[Symbol.asyncIterator]();
  await parts.next();
  const late = raw("/v1/channels/silent");
  await subscribed;
  vi.advanceTimersByTime(50_000);
  vi.useRealTimers();
  expect(await late).toMatch(/^504 .*TIMED_OUT/);
  agent.node.emit("member-failed", memberRecord("b"));
  expect((await parts.next()).value).toContain("event: member-failed");
  socket.destroy();
});

test("only a client that asks as an EventSource gets its position as an event", async () => {
  const accept = "text/event-stream";
  const first = async (path: string, headers = {}) => {
    const reader = (await send("GET", path, headers)).body!.pipeThrough(new TextDecoderStream()).getReader();
    const { value } = await reader.read();
    await reader.cancel();
    return value;
  };
  for (const path of ["/v1/events", "/v1/channels/a", "/v1/state-changes", "/v1/shared-changes"]) {
    for (const sign of [{ pragma: "no-cache" }, { "user-agent": "Bun/1.5.0" }, { "user-agent": "Deno/2.9.6" }]) {
      expect(await first(path, { accept, ...sign })).toMatch(/^id: \S+\nevent: position\ndata: \{\}\n\n/);
    }
    // These clients give every event to a program that expects only those of its `type`.
    for (const headers of [{}, { accept }, { accept, "cache-control": "no-store" }, { pragma: "no-cache" }]) {
      expect(await first(path, headers), JSON.stringify(headers)).toMatch(/^id: \S+\n\n/);
    }
  }
  // A client that is cut off after the first line must still get `missed`.
  expect(await first("/v1/events?after=other-1")).toMatch(/^id: 0\n\n/);
});
