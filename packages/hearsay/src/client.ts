/** A client of the agent's HTTP API, for Node.js and browsers. */
import { type ClientOptions, createClient as createUntypedClient } from "@hearsay/agent/http/client/client";
import type { Routes } from "./client-routes.ts";

export { ApiError, type ClientOptions } from "@hearsay/agent/http/client/client";
export type * from "./client-routes.ts";

/** Names of the routes that send a stream of events, such as `GET /v1/events`. */
export type StreamRoute = {
  [R in keyof Routes]: Routes[R] extends { readonly events: unknown } ? R : never;
}[keyof Routes];
/** Names of the routes that send one answer, such as `GET /v1/members`. */
export type RequestRoute = Exclude<keyof Routes, StreamRoute>;

type Parts<R extends keyof Routes> = Omit<Routes[R], "answer" | "events">;
/** The segments of the path in `params`, then `query` and `body`, if the route has them. */
export type RouteInput<R extends keyof Routes> = Parts<R> & { readonly signal?: AbortSignal };
/** The input may be missing if nothing in it is required. */
type Input<R extends keyof Routes> =
  Record<never, never> extends Parts<R> ? [input?: RouteInput<R>] : [input: RouteInput<R>];
/** The answer of a route. */
export type RouteAnswer<R extends keyof Routes> = Routes[R] extends { readonly answer: infer A } ? A : undefined;
/** An event of a route's stream. */
export type RouteEvent<R extends keyof Routes> = Routes[R] extends { readonly events: infer E }
  ? Exclude<E, { readonly event: "problem" | "position" }>
  : never;

/** A client of an agent's HTTP API. `Routes` lists the input and the answer of each route. */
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

/**
 * Creates a client of an agent's HTTP API. It opens no connection before the first call.
 * @param url address of the agent, such as `http://127.0.0.1:7374`
 * @example
 * const client = createClient("http://127.0.0.1:7374");
 * const { members } = await client.request("GET /v1/members");
 */
export function createClient(url: string, options: ClientOptions = {}): Client {
  return createUntypedClient(url, options) as Client;
}
