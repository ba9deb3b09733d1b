import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Api, type ApiRequest } from "./client.ts";

const storage = new Map<string, string>();
beforeEach(() => {
  vi.useFakeTimers({ now: Date.parse("2026-01-01T12:00:00Z") });
  vi.stubGlobal("sessionStorage", {
    getItem: (name: string) => storage.get(name) ?? null,
    setItem: (name: string, value: string) => storage.set(name, value),
    removeItem: (name: string) => storage.delete(name),
  });
});
afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
  storage.clear();
});

const { signal } = new AbortController();
test.each<[ApiRequest, string, object]>([
  [{}, "", { method: "GET", headers: {} }],
  [{ lastEventId: "r-7", signal }, "", { method: "GET", headers: { "last-event-id": "r-7" }, signal }],
  [{ method: "DELETE" }, "sesame", { method: "DELETE", headers: { authorization: "Bearer sesame" } }],
  [
    { method: "PUT", body: { value: null } },
    "sesame",
    {
      method: "PUT",
      headers: { authorization: "Bearer sesame", "content-type": "application/json" },
      body: '{"value":null}',
    },
  ],
])("%j with the token %j", async (request, token, expected) => {
  const fetch = vi.fn(async () => new Response("{}"));
  vi.stubGlobal("fetch", fetch);
  const api = new Api();
  api.token = token;
  await api.json("v1/x", request);
  expect(fetch).toHaveBeenCalledWith("v1/x", expected);
});

test.each(["ы3скуе", "“sesame”", "sesame\u200b", "ses\name", "s".repeat(20_000)])(
  "a token that no header can hold is a wrong token, and no outage (%#)",
  async (token) => {
    vi.stubGlobal("fetch", () => Promise.reject(new TypeError("invalid header")));
    const api = new Api();
    api.token = token;
    await expect(api.json("v1/x")).rejects.toMatchObject({ status: 401, code: "TOKEN_WRONG" });
  },
);

test("a path that the browser would shorten is refused, and other dots are sent", async () => {
  vi.stubGlobal("fetch", async () => new Response("{}"));
  for (const path of ["v1/shared/.?scope=zone", "v1/channels/..", "v1/members/../force-leave"])
    await expect(new Api().json(path)).rejects.toMatchObject({ status: 400, code: "NOT_SENT" });
  for (const path of ["v1/shared/...", "v1/shared/.env", "v1/shared/a%2F..", "v1/shared?prefix=.."])
    expect(await new Api().json(path)).toEqual({});
});

test("the browser keeps the token until it is set to none", () => {
  new Api().token = "sesame";
  expect(new Api().token).toBe("sesame");
  new Api().token = "";
  expect(storage.size).toBe(0);
});

const noAgent = "the response is not from a Hearsay agent";
test.each<[string, () => Response, object]>([
  ["no connection", () => Response.error(), { status: 0, code: "", message: "the agent responded with status 0" }],
  ["a login page", () => new Response("<html>"), { status: 200, code: "NO_JSON", message: noAgent }],
  [
    "a proxy's error",
    () => new Response("<html>", { status: 502 }),
    { status: 502, code: "", message: "the agent responded with status 502" },
  ],
  [
    "a refusal",
    () => Response.json({ code: "TOKEN_WRONG", message: "wrong token" }, { status: 401 }),
    { status: 401, code: "TOKEN_WRONG", message: "wrong token" },
  ],
])("%s is an error with its reason", async (_, answer, expected) => {
  vi.stubGlobal("fetch", async () => answer());
  await expect(new Api().json("v1/x")).rejects.toMatchObject(expected);
});

test("an agent that does not answer, or breaks off, is unreachable", async () => {
  const unreachable = { status: 0, code: "UNREACHABLE", message: "the agent is not responding" };
  vi.stubGlobal("fetch", () => Promise.reject(new TypeError("fetch failed")));
  await expect(new Api().json("v1/x")).rejects.toMatchObject(unreachable);
  const broken = () => new ReadableStream({ start: (controller) => controller.error(new TypeError("terminated")) });
  vi.stubGlobal("fetch", async () => new Response(broken()));
  await expect(new Api().json("v1/x")).rejects.toMatchObject(unreachable);
});

test("an answer without a body is undefined, and a stream needs one", async () => {
  vi.stubGlobal("fetch", async () => new Response(null, { status: 204 }));
  expect(await new Api().json("v1/x")).toBeUndefined();
  await expect(new Api().stream("v1/x")).rejects.toMatchObject({ code: "NO_BODY" });
});

test("learns how far the agent's clock is ahead", async () => {
  const api = new Api();
  vi.stubGlobal("fetch", async () => new Response("{}", { headers: { date: "Thu, 01 Jan 2026 12:01:30 GMT" } }));
  await api.json("v1/x");
  expect(api.clockOffsetMs).toBe(90_000);
  vi.stubGlobal("fetch", async () => new Response("{}"));
  await api.json("v1/x");
  expect(api.clockOffsetMs).toBe(90_000);
});
