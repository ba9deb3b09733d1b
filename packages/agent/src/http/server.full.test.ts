/** Who may use the HTTP API, and its limits. */
import { once } from "node:events";
import { Agent, type IncomingMessage, request, ServerResponse } from "node:http";
import { connect, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { setImmediate as nextTurn } from "node:timers/promises";
import { afterAll, describe, expect, test, vi } from "vitest";
import { suspendCloseLimits } from "../../test/close-limits.ts";
import { HttpTest, METRICS_TOKEN, TOKEN } from "../../test/http-server.ts";
import { memberRecord, showMembers } from "../../test/members.ts";
import { ROUTES } from "../../test/routes.ts";
import { HttpServer } from "./server.ts";

const guarded = await HttpTest.start();
afterAll(() => guarded.server.close());

const noToken = { headers: { authorization: "" } };
const withToken = { headers: { authorization: `Bearer ${TOKEN}` } };

describe("access", () => {
  test.each([
    ["no token", { authorization: "" }, 401, "TOKEN_MISSING"],
    ["a wrong token", { authorization: "Bearer sesam" }, 401, "TOKEN_WRONG"],
    ["another scheme", { authorization: "Basic c2VzYW1l" }, 401, "TOKEN_WRONG"],
    ["a picture in a page of another port", { "sec-fetch-site": "same-site" }, 403, "OTHER_ORIGIN"],
    ["a page of another origin", { origin: "http://elsewhere.example" }, 403, "OTHER_ORIGIN"],
    [
      "an image in a page of another origin",
      { "sec-fetch-site": "cross-site", "sec-fetch-mode": "no-cors" },
      403,
      "OTHER_ORIGIN",
    ],
  ])("refuses %s", async (_, headers, status, code) => {
    const answer = await guarded.ask("GET /v1/members", { headers });
    expect(answer).toMatchObject({ status, body: { code } });
    expect(answer.body.message).toMatch(/^[^\n]{10,200}$/);
  });

  /** `fetch` sets some of these headers itself. */
  const statusFor = (headers: Readonly<Record<string, string>>) =>
    new Promise((resolve, reject) => {
      const path = "/v1/members";
      request(
        { host: "127.0.0.1", port: guarded.server.port, path, headers: { ...withToken.headers, ...headers } },
        (response) => {
          response.resume();
          resolve(response.statusCode);
        },
      )
        .on("error", reject)
        .end();
    });

  test("accepts the agent's own pages, and links to them", async () => {
    const { port } = guarded.server;
    const host = `127.0.0.1:${port}`;
    const accepted = [
      { host, origin: `http://${host}` },
      { host, origin: `https://${host}` },
      { "sec-fetch-site": "same-origin", "sec-fetch-mode": "cors" },
      { "sec-fetch-site": "cross-site", "sec-fetch-mode": "navigate" },
    ] as Record<string, string>[];
    for (const headers of accepted) expect(await statusFor(headers), JSON.stringify(headers)).toBe(200);
  });

  test.each([
    ["pool.example", "https://pool.example", undefined, 200],
    ["pool.example", "https://pool.example:8443", "same-origin", 200],
    ["[::1]", "https://[::1]:8443", "same-origin", 200],
    ["pool.example", "https://pool.example:8443", "same-site", 403],
    ["pool.example", "https://pool.example:8443", undefined, 403],
    ["pool.example:7374", "https://pool.example:8443", "same-origin", 403],
    ["pool.example", "https://other.example:8443", "same-origin", 403],
    ["pool.example", "null", "same-origin", 403],
  ])("behind a proxy: Host %s, Origin %s, Sec-Fetch-Site %s", async (host, origin, site, status) => {
    expect(await statusFor({ host, origin, ...(site && { "sec-fetch-site": site }) })).toBe(status);
  });

  /** The routes that do not refuse this header. */
  async function openTo({ headers }: typeof noToken): Promise<string[]> {
    const open: string[] = [];
    for (const { method, path } of ROUTES) {
      const response = await fetch(guarded.server.url + path.replace(/\{\w+\}/g, "a"), { method, headers });
      await response.body?.cancel();
      if (response.status !== 401) open.push(`${method} ${path}`);
    }
    return open.sort();
  }
  const PUBLIC = ["GET /livez", "GET /openapi.json", "GET /readyz"];

  test("without a token, only the probes and the description answer", async () => {
    expect(await openTo(noToken)).toEqual(PUBLIC);
  });

  test("the metrics token also opens the metrics and the targets, and no other route", async () => {
    const metrics = { headers: { authorization: `Bearer ${METRICS_TOKEN}` } };
    expect(await openTo(metrics)).toEqual([...PUBLIC, "GET /metrics", "GET /v1/targets"].sort());
    const { body } = await guarded.ask("GET /v1/members", metrics);
    expect(body.message).toBe("the metrics token opens only /metrics and /v1/targets");
  });

  test.each(["Bearer", "Bearer ", "x"])(
    "the header %j does not match a missing metrics token",
    async (authorization) => {
      await using server = await HttpServer.listen(guarded.host, { host: "127.0.0.1", port: 0, token: TOKEN });
      expect((await fetch(`${server.url}/metrics`, { headers: { authorization } })).status).toBe(401);
    },
  );
});

describe("requests with mistakes", () => {
  test.each([
    ["GET /v1/nothing", undefined, 404, "UNKNOWN_ROUTE"],
    ["GET /v1/members/%E0", undefined, 400, "BAD_REQUEST"],
    ["DELETE /v1/members", undefined, 405, "WRONG_METHOD"],
    ["GET /v1/members?state=alive", undefined, 400, "BAD_REQUEST"],
    ["GET /v1/members?constructor=1", undefined, 400, "BAD_REQUEST"],
    ["GET /v1/members?status=dead", undefined, 400, "BAD_REQUEST"],
    ["GET /v1/members?status=left&status=failed", undefined, 400, "BAD_REQUEST"],
    ["GET /v1/members?tag=web", undefined, 400, "BAD_REQUEST"],
    ["GET /v1/members?tag==web", undefined, 400, "BAD_REQUEST"],
    ["POST /v1/events", undefined, 400, "BAD_REQUEST"],
    ["POST /v1/events", "{", 400, "BAD_JSON"],
    ["POST /v1/events", "[\n", 400, "BAD_JSON"],
    ["POST /v1/events", {}, 400, "BAD_REQUEST"],
    ["POST /v1/events", { name: 7 }, 400, "BAD_REQUEST"],
    ["POST /v1/events", { name: "a", color: "red" }, 400, "BAD_REQUEST"],
    ["POST /v1/events", { name: "a", payload: "b", payloadBase64: "Yg==" }, 400, "BAD_REQUEST"],
    ["POST /v1/leave", {}, 400, "BAD_REQUEST"],
    ["POST /v1/queries", { name: "a", members: [] }, 400, "BAD_REQUEST"],
    ["POST /v1/queries", { name: "a", timeoutMs: 0 }, 400, "BAD_REQUEST"],
    ["POST /v1/queries", { name: "a", timeoutMs: 86_400_001 }, 400, "BAD_REQUEST"],
    ["POST /v1/queries", { name: "a", relayFactor: -1 }, 400, "BAD_REQUEST"],
    ["POST /v1/queries", { name: "a", relayFactor: 256 }, 400, "BAD_REQUEST"],
    ["POST /v1/counters/c", { amount: 2 ** 53 }, 400, "BAD_REQUEST"],
    ["POST /v1/counters/c", { ttlMs: 0 }, 400, "BAD_REQUEST"],
    ["POST /v1/counters/c", [], 400, "BAD_REQUEST"],
    ["PATCH /v1/tags", ["web"], 400, "BAD_REQUEST"],
  ])("%s %j", async (route, body, status, code) => {
    const request = body === undefined ? {} : { body };
    const answer = await guarded.ask(route, request);
    expect(answer).toMatchObject({ status, body: { code } });
    expect(answer.body.message).toMatch(/^[^\n]{10,200}$/);
  });

  test("refuses what is too large", async () => {
    const tooLarge = (body: unknown) => guarded.ask("POST /v1/events", { body });
    const event = { name: "a", payload: "x".repeat(600) };
    expect(await tooLarge(event)).toMatchObject({ status: 413, body: { code: "EVENT_TOO_LARGE" } });
    const withBytes = (count: number) => tooLarge('{ "name": "a" }'.padEnd(count));
    expect(await withBytes(1024 * 1024)).toMatchObject({ status: 204 });
    for (const count of [1024 * 1024 + 1, 3 * 1024 * 1024]) {
      expect(await withBytes(count)).toMatchObject({ status: 413, body: { code: "BODY_TOO_LARGE" } });
    }
  });

  test("a body without an announced length is refused when it is too large", async () => {
    const parts = new ReadableStream({
      start(controller) {
        for (let i = 0; i < 30; i++) controller.enqueue(new Uint8Array(100_000));
        controller.close();
      },
    });
    const init = { method: "POST", body: parts, duplex: "half", headers: { authorization: "Bearer sesame" } };
    const response = await fetch(`${guarded.server.url}/v1/events`, init as RequestInit);
    expect([response.status, await response.json()]).toMatchObject([413, { code: "BODY_TOO_LARGE" }]);
  });
});

test("the longest timeout of a query, and the largest relay factor", async () => {
  guarded.pool.answer("a", "a", "ends it early");
  const query = { name: "a", timeoutMs: 86_400_000, relayFactor: 255 };
  for await (const { event } of guarded.events("POST /v1/queries", { body: query })) expect(event).not.toBe("problem");
  expect(guarded.pool.calls.at(-1)).toMatchObject(["query", "a", "", { timeoutMs: 86_400_000, relayFactor: 255 }]);
});

test("answers may not be kept by caches, nor taken for another type", async () => {
  const response = await fetch(`${guarded.server.url}/v1/members`, withToken);
  expect(Object.fromEntries(response.headers)).toMatchObject({
    "content-type": "application/json",
    "cache-control": "no-store",
    "x-content-type-options": "nosniff",
  });
});

test("a route without a body answers before it has received one", async () => {
  const { port } = guarded.server;
  const status = await new Promise((resolve, reject) => {
    const asked = request(
      { host: "127.0.0.1", port, path: "/livez", headers: { "content-length": 1000 } },
      (response) => {
        resolve(response.statusCode);
        asked.destroy();
      },
    );
    asked.on("error", reject).write("x");
  });
  expect(status).toBe(400);
});

test.each(["keep-alive", "close"])("a client that sends all of a too large body gets the answer: %s", async (kind) => {
  suspendCloseLimits();
  const socket = connect(guarded.server.port, "127.0.0.1");
  const size = 16 * 1024 * 1024;
  const head = `host: x\r\nauthorization: Bearer ${TOKEN}\r\nconnection: ${kind}\r\ncontent-length: ${size}`;
  socket.write(`POST /v1/events HTTP/1.1\r\n${head}\r\n\r\n`);
  const send = () => new Promise((sent) => socket.write(new Uint8Array(size / 2), sent));
  expect(await send()).toBeFalsy();
  await once(socket, "readable");
  vi.advanceTimersByTime(4999);
  expect(await send()).toBeFalsy();
  expect(String(socket.read())).toMatch(/^HTTP\/1\.1 413 /);
  socket.destroy();
});

test("a client that never completes a refused body is disconnected after 5 s", async () => {
  suspendCloseLimits();
  const socket = connect(guarded.server.port, "127.0.0.1");
  socket.write("POST /v1/events HTTP/1.1\r\nhost: x\r\nconnection: close\r\ncontent-length: 10\r\n\r\n");
  await once(socket, "readable");
  using end = vi.spyOn(ServerResponse.prototype, "end");
  vi.advanceTimersByTime(5000);
  expect(end).toHaveBeenCalledOnce();
  expect(await text(socket)).toMatch(/^HTTP\/1\.1 401 /);
});

test("an invalid path, and metrics with Serf's names", async () => {
  const answer = (path: string) =>
    new Promise<string>((resolve, reject) => {
      request({ host: "127.0.0.1", port: guarded.server.port, path, ...withToken }, async (response) => {
        resolve(`${response.statusCode} ${response.headers["content-type"]} ${await text(response)}`);
      })
        .on("error", reject)
        .end();
    });
  expect(await answer("*")).toMatch(/^400 application\/json .*"the request path is invalid"/);
  expect(await answer("/metrics")).toMatch(/^200 text\/plain; version=0\.0\.4.*\nup\{serf="false"\} 1\n$/s);
  expect(await answer("/metrics?serf-names=true")).toContain('up{serf="true"} 1');
});

test("HEAD is answered like GET, without a body, also for a stream", async () => {
  for (const path of ["/v1/members", "/v1/events"]) {
    const response = await fetch(`${guarded.server.url}${path}`, { method: "HEAD", ...withToken });
    expect([response.status, await response.text()]).toEqual([200, ""]);
  }
});

test.each([
  ["until they disconnect", 3_600_000],
  ["until the server disconnects them", 500],
])("clients that do not read their answers do not fill the memory: %s", async (_, idleTimeoutMs) => {
  // An answer of 14 MB, more than the system buffers for a connection.
  const tags = { text: "x".repeat(100_000) };
  const others = Array.from({ length: 140 }, (_, i) => memberRecord(`member-${i}`, { tags }));
  await using pool = await HttpTest.start({ idleTimeoutMs });
  showMembers(pool.node, [pool.node.local(), ...others]);
  const sockets = Array.from({ length: 8 }, () => {
    const socket = connect(pool.server.port, "127.0.0.1").on("error", () => {});
    socket.write("GET /v1/members HTTP/1.1\r\nhost: localhost\r\nauthorization: Bearer sesame\r\n\r\n");
    return socket.pause();
  });
  try {
    if (idleTimeoutMs === 500) {
      // The first of them may be disconnected before the last one has its answer.
      const hasData = (socket: Socket) => new Promise((resolve) => socket.on("readable", resolve).on("close", resolve));
      await Promise.all(sockets.map(hasData));
    } else {
      await expect.poll(() => pool.ask("GET /v1/members")).toMatchObject({ status: 503, body: { code: "BUSY" } });
      expect(await pool.ask("GET /v1/self")).toMatchObject({ status: 200 });
      for (const socket of sockets) socket.destroy();
    }
    await expect.poll(() => pool.ask("GET /v1/members")).toMatchObject({ status: 200 });
  } finally {
    for (const socket of sockets) socket.destroy();
  }
});

test("health checks are answered while other clients do not read", async () => {
  const poolWith = async (length: number) => {
    const agent = await HttpTest.start();
    showMembers(agent.node, [memberRecord("a", { tags: { text: "x".repeat(length) } })]);
    return agent;
  };
  await using empty = await poolWith(0);
  const { body } = await empty.ask("GET /v1/members");
  // Four answers are exactly as long as the limit.
  await using full = await poolWith(16 * 1024 * 1024 - JSON.stringify(body).length - 1);
  const sockets = Array.from({ length: 4 }, () => {
    const socket = connect(full.server.port, "127.0.0.1").on("error", () => {});
    socket.write("GET /v1/members HTTP/1.1\r\nhost: localhost\r\nauthorization: Bearer sesame\r\n\r\n");
    return socket.pause();
  });
  try {
    // A further answer would take the space of one that has not begun.
    await Promise.all(sockets.map((socket) => once(socket, "readable")));
    expect(await full.ask("GET /openapi.json")).toMatchObject({ status: 503, body: { code: "BUSY" } });
    expect(await full.ask("GET /livez")).toMatchObject({ status: 200 });
  } finally {
    for (const socket of sockets) socket.destroy();
  }
});

test("open streams leave connections for health checks", () => {
  const withStream = ROUTES.filter(({ stream }) => stream !== undefined);
  const streams = new Map(withStream.map(({ path, maxStreams = 128 }) => [path, maxStreams]));
  expect(streams.get("/v1/events")).toBe(768);
  // Of 1,664 connections.
  expect([...streams.values()].reduce((sum, count) => sum + count)).toBeLessThanOrEqual(1408);
});

test("clients that hold all connections do not keep out health checks, nor end open streams", async () => {
  await using agent = await HttpTest.start({ maxConnections: 20 });
  const stop = new AbortController();
  const headers = { authorization: `Bearer ${TOKEN}` };
  const stream = await fetch(`${agent.server.url}/v1/shared-changes`, { headers, signal: stop.signal });
  const { address: host, port } = agent.server;
  let closed = 0;
  const sockets = Array.from({ length: 60 }, (_, i) => {
    const socket = connect({ host, port }).on("error", () => {});
    // Some have sent half a request.
    if (i % 2 === 0) socket.write("GET /livez HTTP/1.1\r\n");
    return socket.on("close", () => closed++);
  });
  try {
    await expect.poll(() => closed).toBeGreaterThanOrEqual(41);
    for (let i = 0; i < 3; i++) expect(await agent.ask("GET /livez")).toMatchObject({ status: 200 });
    const warning =
      "an idle HTTP client was disconnected: the limit of 20 connections was reached; close unused connections";
    expect(agent.host.logged).toEqual([warning]);
    const isOver = stream
      .body!.getReader()
      .read()
      .then(
        ({ done }) => done,
        () => true,
      );
    expect(await Promise.race([isOver, nextTurn(false)])).toBe(false);
    stop.abort();
  } finally {
    for (const socket of sockets) socket.destroy();
  }
});

test("the number of streams is limited, and a client that disconnects frees its place", async () => {
  const warnings: Error[] = [];
  const onWarning = (warning: Error) => warnings.push(warning);
  process.on("warning", onWarning);
  await using agent = await HttpTest.start();
  // The garbage collector would close the stream of a response that the test does not keep.
  const responses: Response[] = [];
  const open = async () => {
    const headers = { authorization: `Bearer ${TOKEN}` };
    const response = await fetch(`${agent.server.url}/v1/shared-changes`, { headers });
    responses.push(response);
    return response.status;
  };
  const statuses = await Promise.all(Array.from({ length: 128 }, open));
  expect(new Set(statuses)).toEqual(new Set([200]));
  expect(await agent.ask("GET /v1/shared-changes")).toMatchObject({ status: 503, body: { code: "TOO_MANY_STREAMS" } });
  await responses[0]!.body!.cancel();
  await expect.poll(open).toBe(200);
  await Promise.all(responses.map(({ body }) => body!.cancel()));
  process.off("warning", onWarning);
  expect(warnings).toEqual([]);
});

test("an agent ends after a leave over HTTP, also if the client has gone", async () => {
  await using agent = await HttpTest.start();
  expect(await agent.ask("POST /v1/leave")).toMatchObject({ status: 204 });
  await expect.poll(() => agent.host.ended).toBe(true);

  await using other = await HttpTest.start();
  let left: (() => void) | undefined;
  other.host.leave = () => new Promise((resolve) => (left = resolve));
  const client = new AbortController();
  const asked = other.ask("POST /v1/leave", { signal: client.signal }).catch(() => {});
  await expect.poll(() => left).toBeDefined();
  client.abort();
  await asked;
  left!();
  await expect.poll(() => other.host.ended).toBe(true);
});

test("a bug of the agent is logged, and its client gets an answer", async () => {
  await using agent = await HttpTest.start();
  agent.node.zones = () => Promise.reject(new TypeError("x is undefined"));
  expect(await agent.ask("GET /v1/zones")).toEqual({
    status: 500,
    body: { code: "INTERNAL", message: "internal error; see the agent's log for details" },
  });
  expect(agent.host.logged).toEqual([
    expect.stringMatching(/^a request failed because of a bug .*TypeError: x is undefined\n +at /s),
  ]);
  // A stream that has begun ends with an event.
  const call = agent.node.query.bind(agent.node);
  agent.node.query = (...query) => {
    const answers = call(...query);
    answers.records = () => {
      throw new TypeError("y is undefined");
    };
    return answers;
  };
  const events = [];
  for await (const { event, data } of agent.events("POST /v1/queries", { body: { name: "x", timeoutMs: 60_000 } })) {
    events.push([event, data.code]);
  }
  expect(events.at(-1)).toEqual(["problem", "INTERNAL"]);
});

test("a stream tells proxies to pass it on at once, and writes at least every 15 s", async () => {
  await using agent = await HttpTest.start();
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  try {
    const headers = { authorization: `Bearer ${TOKEN}` };
    const response = await fetch(`${agent.server.url}/v1/shared-changes`, { headers });
    expect(Object.fromEntries(response.headers)).toMatchObject({
      "content-type": "text/event-stream",
      "cache-control": "no-store",
      "x-accel-buffering": "no",
      connection: "close",
      "x-content-type-options": "nosniff",
    });
    const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
    expect(await reader.read()).toMatchObject({ value: "id: 0\n\n" });
    const next = reader.read();
    vi.advanceTimersByTime(14_999);
    expect(await Promise.race([next, nextTurn("none")])).toBe("none");
    vi.advanceTimersByTime(1);
    expect(await next).toMatchObject({ value: "id: 0\n\n" });
    await reader.cancel();
    await expect.poll(() => vi.getTimerCount()).toBe(0);
  } finally {
    vi.useRealTimers();
  }
});

test("a request that takes too long gets an answer", async () => {
  await using agent = await HttpTest.start();
  const files = vi.spyOn(agent.node, "files").mockReturnValue(new Promise(() => {}));
  vi.useFakeTimers({ toFake: ["setTimeout"] });
  try {
    const asked = agent.ask("GET /v1/files");
    while (files.mock.calls.length === 0) await nextTurn();
    vi.advanceTimersByTime(50_000);
    expect(await asked).toMatchObject({ status: 504, body: { code: "TIMED_OUT" } });
    const [options] = files.mock.calls[0] as unknown as [{ readonly signal: AbortSignal }];
    expect(options.signal.aborted).toBe(true);
  } finally {
    vi.useRealTimers();
  }
});

test("open streams do not delay the end of the server", async () => {
  const agent = await HttpTest.start();
  const events = agent.events("GET /v1/events?after=0-0");
  expect(await events.next()).toMatchObject({ value: { event: "missed" } });
  // The time after which the server would cut connections does not come.
  vi.useFakeTimers({ toFake: ["setTimeout"] });
  try {
    await agent.server.close();
    expect(await events.next()).toMatchObject({ done: true });
  } finally {
    vi.useRealTimers();
  }
});

describe("a client that has not read its answer when the server closes", () => {
  /** An agent whose member list is larger than what the system buffers for a connection, and a client that has asked for it. */
  async function reading() {
    const tags = { text: "x".repeat(100_000) };
    const others = Array.from({ length: 140 }, (_, i) => memberRecord(`member-${i}`, { tags }));
    const agent = await HttpTest.start();
    showMembers(agent.node, [agent.node.local(), ...others]);
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      // The connection would be used again.
      const client = new Agent({ keepAlive: true });
      const headers = { authorization: `Bearer ${TOKEN}` };
      request(`${agent.server.url}/v1/members`, { agent: client, headers }, resolve).on("error", reject).end();
    });
    return { agent, response };
  }

  test("gets the rest of it", async () => {
    const { agent, response } = await reading();
    const setIdleTimeout = suspendCloseLimits();
    const closed = Promise.all([agent.server.close(), agent.server.close()]);
    expect(setIdleTimeout.mock.calls).toEqual([[1000]]);
    await nextTurn();
    const { members } = JSON.parse(await text(response));
    expect(members).toHaveLength(141);
    await closed;
  });

  test("is disconnected after 5 s", async () => {
    const { agent, response } = await reading();
    const gone = once(response, "error");
    // Without an idle timeout, the client counts as a slow reader.
    suspendCloseLimits();
    const closed = agent.server.close().then(() => "closed");
    vi.advanceTimersByTime(4999);
    expect(await Promise.race([closed, nextTurn("open")])).toBe("open");
    vi.advanceTimersByTime(1);
    expect(await closed).toBe("closed");
    response.resume();
    expect(await gone).toMatchObject([{ code: "ECONNRESET" }]);
  });

  test("delays the end of the server only for a moment if it does not read on", async () => {
    const { agent, response } = await reading();
    const gone = once(response, "error");
    // The time limit for clients that read does not come.
    vi.useFakeTimers({ toFake: ["setTimeout"] });
    try {
      await agent.server.close();
    } finally {
      vi.useRealTimers();
    }
    response.resume();
    expect(await gone).toMatchObject([{ code: "ECONNRESET" }]);
  });
});
