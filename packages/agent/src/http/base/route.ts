/**
 * The description of a route of the HTTP API: its method, path and schemas, and the function that answers. The server validates
 * requests by the schemas, and the OpenAPI document is made of them.
 */

import type { GenericSchema, InferInput, InferOutput, ObjectEntries, ObjectSchema } from "valibot";
import type { RpcHost } from "../../operations/host.ts";
import type { FileContent } from "../../operations/operation.ts";
import type { EventFeed } from "./event-feed.ts";
import type { EventStream } from "./event-stream.ts";
import type { StatsHistory } from "./stats-history.ts";

export type Method = "GET" | "POST" | "PUT" | "PATCH" | "DELETE";

/** Parameters of the query string. A parameter whose schema is an array may be repeated. */
export type QuerySchema = ObjectSchema<ObjectEntries, undefined>;

export interface RouteRequest<Query, Body> {
  readonly host: RpcHost;
  readonly events: EventFeed;
  readonly history: StatsHistory;
  /** Decoded segments of the path: `{name}` in `/v1/members/{name}`. */
  readonly params: Readonly<Record<string, string>>;
  readonly query: Query;
  readonly body: Body;
  /** Aborts when the client has disconnected or the server closes. */
  readonly signal: AbortSignal;
  /** Value of the header `Last-Event-ID`. */
  readonly lastEventId: string | undefined;
  /** Runs `task` after the answer has been sent, or at once if the client has disconnected. */
  after(task: () => void): void;
}

interface Described<Query extends QuerySchema, Body extends GenericSchema> {
  readonly method: Method;
  readonly path: string;
  /** One sentence, for the OpenAPI document. */
  readonly summary: string;
  /** Available without a token. */
  readonly isPublic?: true;
  /** Also available with the metrics token. */
  readonly isForPrometheus?: true;
  readonly query?: Query;
  readonly body?: Body;
}

/** A route as the server sees it. */
export interface Route extends Described<QuerySchema, GenericSchema> {
  /** Schema of a JSON answer. Missing: the answer is a text or a stream, or has no body (204). */
  readonly answer?: GenericSchema;
  /** The body of the request is bytes, which the route gets in this field of `body` as they arrive. */
  readonly bytesField?: string;
  /** Media type of an answer that is a text. */
  readonly textType?: string;
  /** Schemas of the data of a stream of server-sent events, by event name. */
  readonly events?: Readonly<Record<string, GenericSchema>>;
  /** Number of streams of this route that may be open. Default: `DEFAULT_STREAMS`. */
  readonly maxStreams?: number;
  readonly run?: (request: RouteRequest<never, never>) => unknown;
  /** Finds the file whose content is the answer. */
  readonly content?: (request: RouteRequest<never, never>) => Promise<FileContent>;
  readonly stream?: (request: RouteRequest<never, never>, stream: EventStream) => Promise<void>;
}

export const DEFAULT_STREAMS = 128;

type Run<Q extends QuerySchema, B extends GenericSchema, Answer> = (
  request: RouteRequest<InferOutput<Q>, InferOutput<B>>,
) => Answer | Promise<Answer>;

/** Describes a route with a JSON answer. */
export function jsonRoute<
  A extends GenericSchema,
  Q extends QuerySchema = QuerySchema,
  B extends GenericSchema = never,
>(route: Described<Q, B> & { readonly answer: A; readonly run: Run<Q, B, InferInput<A>> }): Route {
  return route;
}

/** Describes a route that answers with a text, such as a page or metrics. */
export function textRoute<Q extends QuerySchema = QuerySchema>(
  route: Described<Q, never> & { readonly textType: string; readonly run: Run<Q, never, string> },
): Route {
  return route;
}

/** Describes a route that answers without a body. */
export function emptyRoute<Q extends QuerySchema = QuerySchema, B extends GenericSchema = never>(
  route: Described<Q, B> & { readonly run: Run<Q, B, void> },
): Route {
  return route;
}

/**
 * Describes a route that answers with a stream of server-sent events. An error before the first event becomes an ordinary error
 * answer, a later one the event `problem`.
 */
export function streamRoute<Q extends QuerySchema = QuerySchema, B extends GenericSchema = never>(
  route: Described<Q, B> & {
    readonly events: Readonly<Record<string, GenericSchema>>;
    readonly maxStreams?: number;
    readonly stream: (request: RouteRequest<InferOutput<Q>, InferOutput<B>>, stream: EventStream) => Promise<void>;
  },
): Route {
  return route;
}
