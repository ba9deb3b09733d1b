/** The public types of requests. */

import type { CallOptions } from "@hearsay/node/api/api";
import type { Received, Sendable } from "@hearsay/node/api/json-types";

/** Options of `HearsayNode.request`, `Ring.request` and `Ring.drain`. */
export interface RequestOptions extends CallOptions {
  /** Time limit for the reply: ms. Default 10,000. */
  readonly timeoutMs?: number;
  /** Short texts for the handler, such as `traceparent`: at most 1,024 bytes of JSON. */
  readonly headers?: Readonly<Record<string, string>>;
}

/** The second argument of a request handler. */
export interface RequestContext {
  /** Name of the calling member. */
  readonly from: string;
  /** The caller's headers. A node always sets this member. */
  readonly headers?: Readonly<Record<string, string>>;
  /** Fires when the caller aborts or is lost, when its time limit has passed, and when this node closes. */
  readonly signal: AbortSignal;
}

/** Returns the reply, or a promise of it. */
export type RequestHandler<T = unknown> = (value: T, context: RequestContext) => unknown;

/** The result of `HearsayNode.handle`. */
export interface HandlerRegistration extends Disposable {
  /** Removes the handler. Its running calls continue. */
  close(): void;
}

/** The functions of a node for requests. Values have up to 4 MiB. They are copied, and their types are not checked. */
export interface RequestApi {
  /**
   * Registers the handler for the requests with this name.
   * @throws NodeError ALREADY_OPEN, BAD_KEY_NAME, UNSUPPORTED, LEFT, CLOSED
   * @example
   * node.handle("greet", (name, { from }) => `Hello ${name} on ${from}`);
   */
  handle<T = unknown>(name: string, handler: RequestHandler<T>): HandlerRegistration;
  /**
   * Runs a handler of a member, or of this node, at most once. Resolves to its reply. Values have up to 4 MiB.
   * [Requests](../../../../../docs/guides/requests.md) explains each error.
   * @throws NodeError UNKNOWN_MEMBER, MEMBER_GONE, OLD_MEMBER, UNREACHABLE, NO_HANDLER, OVERLOADED, BAD_KEY_NAME, BAD_VALUE,
   * VALUE_TOO_LARGE, UNSUPPORTED: the handler has not run
   * @throws NodeError HANDLER_FAILED: the handler has thrown, or its reply cannot be sent
   * @throws NodeError REPLY_LOST, TIMED_OUT, ABORTED, LEFT, CLOSED: the handler may have run
   * @example
   * const greeting = await node.request("web-2", "greet", "Ann", { timeoutMs: 2000 });
   */
  request<R = unknown>(member: string, name: string, value?: unknown, options?: RequestOptions): Promise<R>;
}

type ValueOf<F> = F extends (...args: infer Args) => unknown ? Args[0] : never;
type ReplyOf<F> = F extends (...args: never[]) => infer Reply ? Awaited<Reply> : never;

/** The handler for an entry `(value) => reply` of the map of a `TypedNode`. */
export type TypedHandler<F, Reply = Sendable<ReplyOf<F>>> = (
  value: Received<ValueOf<F>>,
  context: RequestContext,
) => Reply | PromiseLike<Reply>;

/** `HearsayNode.handle` and `HearsayNode.request` for a map from names to functions. */
export interface TypedRequests<Types> {
  /** Not callable. This overload makes nodes with and without types assignable to each other. */
  handle(name: never, handler: never, none: never): HandlerRegistration;
  // Without `Reply`, the literal of `async () => "up"` would become a `string`.
  handle<Name extends keyof Types & string, const Reply extends Sendable<ReplyOf<Types[Name]>>>(
    name: Name,
    handler: TypedHandler<Types[Name], Reply>,
  ): HandlerRegistration;
  request<Name extends keyof Types & string>(
    target: string,
    name: undefined extends ValueOf<Types[Name]> ? Name : never,
  ): Promise<Received<ReplyOf<Types[Name]>>>;
  request<Name extends keyof Types & string>(
    target: string,
    name: Name,
    value: Sendable<ValueOf<Types[Name]>>,
    options?: RequestOptions,
  ): Promise<Received<ReplyOf<Types[Name]>>>;
}
