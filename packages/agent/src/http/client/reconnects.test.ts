/** When and how the client connects a lost stream again. `fetch` and the timers are replaced. */
import { getEventListeners } from "node:events";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { createClient } from "./client.ts";

/** Answers to the next requests; an error when there are no more. */
let answers: (string | Response | Error)[];
let requests: { readonly headers: Record<string, string>; readonly signal: AbortSignal }[];
/** Times for which the client has waited: ms. */
let delays: number[];
/** Called when a connection has been silent for too long. */
let onSilence: (() => void) | undefined;

beforeEach(() => {
  [answers, requests, delays, onSilence] = [[], [], [], undefined];
  vi.spyOn(Math, "random").mockReturnValue(1);
  vi.stubGlobal("setTimeout", (run: () => void, ms: number) => {
    if (ms === 40_000) onSilence = run;
    else {
      delays.push(ms);
      queueMicrotask(run);
    }
  });
  vi.stubGlobal("fetch", async (_url: string, request: (typeof requests)[number]) => {
    requests.push(request);
    const answer = answers.shift();
    if (answer === undefined) throw new Error("the test has ended");
    if (answer instanceof Error) throw answer;
    if (answer !== "silent") return typeof answer === "string" ? new Response(answer) : answer;
    const onAbort = (end: () => void) => request.signal.addEventListener("abort", end);
    return new Response(new ReadableStream({ start: (stream) => onAbort(() => stream.error(new Error("cut"))) }));
  });
});
afterEach(() => {
  vi.unstubAllGlobals();
  vi.restoreAllMocks();
});

const event = (id: string) => `id: ${id}\nevent: user-event\ndata: {"name":"${id}"}\n\n`;

test("it waits longer after each failure, up to 15 s, and continues after the last event", async () => {
  const stop = new AbortController();
  const lost = Array.from({ length: 7 }, () => new Error("refused"));
  answers = [event("r-1"), ...lost, `id: r-2\n\n`, ":\n\n", event("r-3")];
  const ids: (string | undefined)[] = [];
  for await (const { data } of createClient("http://agent").stream("GET /v1/events", { signal: stop.signal })) {
    ids.push((data as { name: string }).name);
    if (ids.length === 2) stop.abort();
  }
  expect(ids).toEqual(["r-1", "r-3"]);
  expect(delays).toEqual([500, 1000, 2000, 4000, 8000, 15_000, 15_000, 15_000, 500, 500]);
  const continued = requests.map(({ headers }) => headers["last-event-id"]);
  expect(continued).toEqual([undefined, ...lost.map(() => "r-1"), "r-1", "r-2", "r-2"]);
});

test("a connection that is silent for 40 s counts as lost", async () => {
  const stop = new AbortController();
  answers = [event("r-1"), "silent", event("r-2")];
  const events = createClient("http://agent").stream("GET /v1/events", { signal: stop.signal })[Symbol.asyncIterator]();
  expect((await events.next()).value).toMatchObject({ data: { name: "r-1" } });
  const next = events.next();
  while (requests.length < 2) await new Promise(setImmediate);
  await new Promise(setImmediate);
  onSilence!();
  expect((await next).value).toMatchObject({ data: { name: "r-2" } });
  expect(requests.slice(0, 2).every(({ signal }) => signal.aborted)).toBe(true);
  await events.return!();
  expect(requests[2]!.signal.aborted).toBe(true);
});

test("a query is not sent again, whether its answers have ended or were cut off", async () => {
  const ask = async () => {
    const seen: string[] = [];
    const answers = createClient("http://agent").stream("POST /v1/queries", { body: { name: "x" } });
    for await (const { event } of answers) seen.push(event);
    return seen;
  };
  answers = [event("1"), "silent"];
  expect(await ask()).toHaveLength(1);
  const cut = ask();
  while (requests.length < 2) await new Promise(setImmediate);
  await new Promise(setImmediate);
  onSilence!();
  await expect(cut).rejects.toThrow("no data received from the agent for 40 s");
  expect(requests).toHaveLength(2);
});

test("it reconnects while a proxy or the agent cannot answer, but not after a refusal", async () => {
  const refused = (status: number, code: string) => new Response(JSON.stringify({ code, message: "no" }), { status });
  answers = [event("r-1"), refused(503, "BUSY"), refused(502, "x"), event("r-2"), refused(401, "TOKEN_WRONG")];
  const ids: (string | undefined)[] = [];
  const reading = (async () => {
    for await (const { id } of createClient("http://agent").stream("GET /v1/events")) ids.push(id);
  })();
  await expect(reading).rejects.toMatchObject({ status: 401, code: "TOKEN_WRONG" });
  expect([ids, requests.length]).toEqual([["r-1", "r-2"], 5]);
});

test("a stream that ends with a problem rejects with it", async () => {
  answers = ['event: problem\ndata: {"code":"CLOSED","message":"the node is closed"}\n\n'];
  const next = createClient("http://agent").stream("GET /v1/events")[Symbol.asyncIterator]().next();
  await expect(next).rejects.toMatchObject({ status: 0, code: "CLOSED", message: "the node is closed" });
});

test("an abort ends the wait before the next attempt", async () => {
  const stop = new AbortController();
  const waits: number[] = [];
  vi.stubGlobal("setTimeout", (_: () => void, ms: number) => void waits.push(ms));
  answers = [event("r-1")];
  const events = createClient("http://agent").stream("GET /v1/events", { signal: stop.signal })[Symbol.asyncIterator]();
  await events.next();
  const next = events.next();
  while (!waits.includes(500)) await new Promise(setImmediate);
  stop.abort();
  expect(await next).toEqual({ done: true, value: undefined });
  expect([requests.length, getEventListeners(stop.signal, "abort")]).toEqual([1, []]);
});
