/** A client of the agent's HTTP API, for Node.js and browsers. Needs nothing but `fetch`. */
import { eventBlocks } from "./event-blocks.ts";
import type { Routes } from "./routes.ts";

export type * from "./routes.ts";

export interface ClientOptions {
  /** Token of the agent: its setting `http_token`. */
  readonly token?: string;
}

/** Names of routes, such as `GET /v1/members`. */
export type StreamRoute = {
  [R in keyof Routes]: Routes[R] extends { readonly events: unknown } ? R : never;
}[keyof Routes];
export type RequestRoute = Exclude<keyof Routes, StreamRoute>;

type Parts<R extends keyof Routes> = Omit<Routes[R], "answer" | "events">;
/** The segments of the path in `params`, then `query` and `body`, if the route has them. */
export type RouteInput<R extends keyof Routes> = Parts<R> & { readonly signal?: AbortSignal };
/** The input may be missing if nothing in it is required. */
type Input<R extends keyof Routes> =
  Record<never, never> extends Parts<R> ? [input?: RouteInput<R>] : [input: RouteInput<R>];
export type RouteAnswer<R extends keyof Routes> = Routes[R] extends { readonly answer: infer A } ? A : undefined;
export type RouteEvent<R extends keyof Routes> = Routes[R] extends { readonly events: infer E }
  ? Exclude<E, { readonly event: "problem" | "position" }>
  : never;

export interface Client {
  /**
   * Sends a request and returns the answer: `await client.request("GET /v1/alive", { query: { tag: ["role=web"] } })`.
   * @throws ApiError if the agent refuses it, and the error of `fetch` if the agent cannot be reached
   */
  request<R extends RequestRoute>(route: R, ...input: Input<R>): Promise<RouteAnswer<R>>;
  /**
   * Yields the events of a stream: `for await (const { event, data } of client.stream("GET /v1/events"))`. If the connection is
   * lost, a `GET` stream connects again and continues after the last event, until `signal` aborts. The event `missed` says that
   * events are missing.
   * @throws ApiError and the error of `fetch`, if the first connection fails or the agent ends the stream with an error
   */
  stream<R extends StreamRoute>(route: R, ...input: Input<R>): AsyncIterable<RouteEvent<R>>;
}

/** An answer of the agent with an error. */
export class ApiError extends Error {
  override readonly name = "ApiError";
  /** Does not change between releases. */
  readonly code: string;
  /** HTTP status. 0 for an error that ended a stream. */
  readonly status: number;

  constructor(status: number, { code, message }: { readonly code: string; readonly message: string }) {
    super(message);
    this.status = status;
    this.code = code;
  }
}

/** Delay before a lost stream connects again. It doubles with each failure up to the second value: ms. */
const RETRY_MS = 500;
const MAX_RETRY_MS = 15_000;

interface AnyInput {
  readonly params?: Readonly<Record<string, string>>;
  readonly query?: Readonly<Record<string, unknown>>;
  readonly body?: unknown;
  readonly signal?: AbortSignal;
}

/** @param url of the agent, such as `http://127.0.0.1:7374` */
export function createClient(url: string, options: ClientOptions = {}): Client {
  const send = (route: string, input: AnyInput, headers: Record<string, string> = {}) =>
    sendRequest(url, options.token, route, input, headers);
  return {
    async request(route: string, input: AnyInput = {}) {
      const response = await send(route, input);
      if (response.status === 204) return undefined;
      const type = response.headers.get("content-type") ?? "";
      if (type.includes("octet-stream")) return response.blob();
      return type.includes("json") ? response.json() : response.text();
    },
    stream: (route: string, input: AnyInput = {}) => streamEvents(send, route, input),
  } as Client;
}

type Send = (route: string, input: AnyInput, headers?: Record<string, string>) => Promise<Response>;

/** @throws ApiError */
async function sendRequest(
  url: string,
  token: string | undefined,
  route: string,
  { params = {}, query = {}, body, signal }: AnyInput,
  headers: Record<string, string>,
): Promise<Response> {
  const [method = "", path = ""] = route.split(" ");
  const search = new URLSearchParams();
  for (const [name, value] of Object.entries(query)) {
    for (const each of Array.isArray(value) ? value : [value])
      if (each !== undefined) search.append(name, String(each));
  }
  const target = path.replace(/\{(\w+)\}/g, (_, name: string) => encodeURIComponent(params[name] ?? ""));
  const response = await fetch(`${url.replace(/\/$/, "")}${target}${search.size > 0 ? `?${search}` : ""}`, {
    method,
    headers: {
      ...headers,
      ...(token && { authorization: `Bearer ${token}` }),
      ...(body !== undefined && { "content-type": "application/json" }),
    },
    ...(body !== undefined && { body: JSON.stringify(body) }),
    ...(signal && { signal }),
  });
  if (response.ok) return response;
  const text = await response.text();
  let problem = { code: "NOT_AN_AGENT", message: `${url} answered ${response.status}: ${text.slice(0, 200)}` };
  try {
    problem = { ...problem, ...JSON.parse(text) };
  } catch {
    // A proxy or another server has answered.
  }
  throw new ApiError(response.status, problem);
}

async function* streamEvents(send: Send, route: string, input: AnyInput): AsyncGenerator<unknown, void> {
  const { signal } = input;
  const isResumable = route.startsWith("GET ");
  let id: string | undefined;
  let wasOpen = false;
  let failures = 0;
  while (!signal?.aborted) {
    const connection = new AbortController();
    const end = () => connection.abort();
    signal?.addEventListener("abort", end);
    try {
      const headers = id === undefined ? {} : { "last-event-id": id };
      const { body } = await send(route, { ...input, signal: connection.signal }, headers);
      wasOpen = true;
      for await (const { event, data, id: newId = id } of eventBlocks(body!, end)) {
        failures = 0;
        id = newId;
        if (event === "problem") throw new ApiError(0, JSON.parse(data));
        if (event !== undefined && event !== "position")
          yield { event, data: JSON.parse(data), ...(id !== undefined && { id }) };
      }
      if (!isResumable || signal?.aborted) return;
    } catch (error) {
      if (signal?.aborted) return;
      const isLasting = error instanceof ApiError && error.status < 500;
      if (isLasting || !wasOpen || !isResumable) throw error;
    } finally {
      signal?.removeEventListener("abort", end);
      end();
    }
    await delay(Math.min(MAX_RETRY_MS, RETRY_MS * 2 ** failures++), signal);
  }
}

/** Between half and all of this time, so that clients do not return at the same moment. Ends early if the signal aborts. */
function delay(ms: number, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve) => {
    const done = () => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", done);
      resolve();
    };
    const timer = setTimeout(done, ms * (0.5 + Math.random() / 2));
    signal?.addEventListener("abort", done);
  });
}
