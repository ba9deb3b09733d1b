/** The HTTP server of the agent. `agent.ts` loads this module only if `http_addr` is set. */

import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { setImmediate as nextTurn } from "node:timers/promises";
import { formatEndpoint } from "@hearsay/core";
import { ConditionLog } from "@hearsay/node/log/condition-log";
import type { RpcHost } from "../operations/host.ts";
import { allRoutes } from "./all-routes.ts";
import { isNotModified } from "./base/conditions.ts";
import { EventFeed } from "./base/event-feed.ts";
import { EventStream } from "./base/event-stream.ts";
import { answerFile } from "./base/file-answer.ts";
import { HttpProblem, type ProblemBody, problemOf } from "./base/problem.ts";
import { DEFAULT_STREAMS, type Route, type RouteRequest } from "./base/route.ts";
import { StatsHistory } from "./base/stats-history.ts";
import { checkAccess, checkOrigin, type Tokens } from "./guard.ts";
import { closeIdleConnections } from "./idle-connections.ts";
import { DashboardFiles, isPagePath } from "./page.ts";
import { checkChange } from "./preconditions.ts";
import { bodyBytes, readBody, readQuery } from "./request.ts";
import { type FoundRoute, Router } from "./router.ts";
import { targetOf } from "./target.ts";

interface HttpServerOptions extends Tokens {
  readonly host: string;
  /** 0: any free port. */
  readonly port: number;
  /** A connection on which nothing moves for this time is closed: ms. Default a minute. */
  readonly idleTimeoutMs?: number;
  /** Default 1664. */
  readonly maxConnections?: number;
}

/**
 * Open connections. Beyond it, idle ones make way for new ones, so that no client keeps out health checks. More than the streams of all
 * routes, which make way for none.
 */
const MAX_CONNECTIONS = 1664;
/** Further connections, for those that come faster than idle ones are closed. Beyond it, new ones are closed. Each takes a file descriptor. */
const SPARE_CONNECTIONS = 128;
/** Answers that clients have not read yet: bytes. A long member list has megabytes. Higher values serve more slow clients, at the cost of memory. */
const MAX_UNREAD_BYTES = 64 * 1024 * 1024;
/** Answers up to this length are always sent, because a supervisor restarts an agent that refuses its health checks: bytes. */
const SHORT_ANSWER_BYTES = 4096;
/** Largest headers: bytes. The id of a message has the position in a channel, which grows with the number of its senders. */
const MAX_HEADER_BYTES = 64 * 1024;
/** Time for a client to send its headers, and its whole request: ms. With Node.js's 60 s and 300 s, idle clients would hold connections longer. */
const HEADERS_TIMEOUT_MS = 10_000;
const REQUEST_TIMEOUT_MS = 30_000;
/** Interval at which Node.js checks these two limits: ms. Its default of 30 s would exceed the first one. */
const TIMEOUT_CHECK_MS = 1000;
/**
 * A connection on which nothing moves for this time is closed: ms. For a client that does not read, Node.js notices it only after
 * twice that time.
 */
const IDLE_TIMEOUT_MS = 60_000;
/** Time for a route to answer, or to begin its stream or download: ms. It is below `IDLE_TIMEOUT_MS`, so that the client gets an error. */
const ANSWER_TIMEOUT_MS = 50_000;
/** Time that the requests of one turn of the event loop may take before other tasks get a turn: ms. Higher values delay gossip. */
const TURN_MS = 5;
/** Longest wait for the rest of a refused body before its connection is closed: ms. With lower values, a slow sender loses the answer. */
const LINGER_MS = 5000;
/** Longest time for clients to read their last answers when the server closes: ms. Higher values let one client delay the agent's exit. */
const CLOSE_GRACE_MS = 5000;

export class HttpServer implements AsyncDisposable {
  readonly address: string;
  readonly port: number;
  readonly #files = new DashboardFiles();
  readonly #server: Server;
  readonly #host: RpcHost;
  readonly #events: EventFeed;
  readonly #history: StatsHistory;
  readonly #tokens: Tokens;
  readonly #routes: readonly Route[];
  readonly #router: Router;
  /** Of the features, by the code of a NodeError. */
  readonly #statuses: Readonly<Record<string, number>>;
  /** One for each request that is being answered. */
  readonly #requests = new Set<AbortController>();
  /** The unused controller of a connection's last request. Creating and aborting one costs as much as a short answer. */
  readonly #spareControllers = new WeakMap<Socket, AbortController>();
  #closing: Promise<void> | undefined;
  readonly #conditions: ConditionLog;
  /** Number of open streams. */
  readonly #streams = new Map<Route, number>();
  #unreadBytes = 0;
  /** Start of the first request in this turn of the event loop. */
  #turnBegan: number | undefined;

  private constructor(server: Server, host: RpcHost, tokens: Tokens) {
    const bound = server.address();
    if (bound === null || typeof bound === "string")
      throw new TypeError("the HTTP server is not listening on a TCP port");
    this.address = bound.address;
    this.port = bound.port;
    this.#server = server;
    this.#host = host;
    this.#events = new EventFeed(
      host.node,
      host.operations.flatMap(({ events = {} }) => Object.keys(events)),
    );
    this.#history = new StatsHistory(host.node);
    this.#tokens = tokens;
    this.#routes = allRoutes(host.operations);
    this.#router = new Router(this.#routes);
    this.#statuses = Object.assign({}, ...host.operations.map(({ statuses }) => statuses));
    this.#conditions = new ConditionLog(host.log);
  }

  /** Rejects with the system's error (`EADDRINUSE`, …) when it cannot listen at the address. */
  static async listen(host: RpcHost, options: HttpServerOptions): Promise<HttpServer> {
    const server = createServer({
      maxHeaderSize: MAX_HEADER_BYTES,
      headersTimeout: HEADERS_TIMEOUT_MS,
      requestTimeout: REQUEST_TIMEOUT_MS,
      connectionsCheckingInterval: TIMEOUT_CHECK_MS,
      noDelay: true,
    });
    const { maxConnections = MAX_CONNECTIONS } = options;
    server.maxConnections = maxConnections + SPARE_CONNECTIONS;
    server.timeout = options.idleTimeoutMs ?? IDLE_TIMEOUT_MS;
    await once(server.listen({ host: options.host, port: options.port, exclusive: true }), "listening");
    const http = new HttpServer(server, host, options);
    server.on("request", (request, response) => void http.#answer(request, response));
    const warn = (what: string) => {
      const problem = `${what}: the limit of ${maxConnections} connections was reached; close unused connections`;
      http.#conditions.warn("http-clients-full", "", {}, problem);
    };
    closeIdleConnections(server, maxConnections, () => warn("an idle HTTP client was disconnected"));
    server.on("drop", () => warn("an HTTP client was rejected"));
    server.on("error", (error) => {
      http.#conditions.error("http-failed", error.message, {}, `cannot accept HTTP clients: ${error.message}`);
    });
    return http;
  }

  get url(): string {
    return `http://${formatEndpoint(this)}`;
  }

  /** Never rejects. */
  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { socket } = request;
    const gone = this.#spareControllers.get(socket) ?? new AbortController();
    const abort = () => gone.abort();
    this.#spareControllers.delete(socket);
    this.#requests.add(gone);
    response.on("close", abort);
    if (this.#closing) gone.abort();
    while (!this.#takeTurn()) await nextTurn();
    try {
      const { host, path, search } = targetOf(request);
      checkOrigin(request.headers, host);
      if (isPagePath(path) && (await this.#files.answer(request, response, path))) return;
      const found = this.#router.find(request.method ?? "GET", path);
      this.#checkAccess(request, found.route);
      await this.#run(found, search, request, response, gone);
      // Streams and downloads free their resources when the signal aborts.
      if (found.route.run === undefined || gone.signal.aborted) return;
      response.off("close", abort);
      this.#spareControllers.set(socket, gone);
    } catch (error) {
      this.#fail(error, request, response);
    } finally {
      this.#requests.delete(gone);
    }
  }

  /** @throws HttpProblem */
  #checkAccess({ headers, socket }: IncomingMessage, route: Route): void {
    try {
      checkAccess(headers.authorization, route, this.#tokens);
    } catch (error) {
      const { code, message } = error as HttpProblem;
      // The dashboard's page sends a request without a token before it asks its user for one.
      const isPageOpening = code === "TOKEN_MISSING" && headers["sec-fetch-site"] === "same-origin";
      // The line names the route, because the request's own URL can contain a token.
      const line = `refused ${route.method} ${route.path} of HTTP client ${socket.remoteAddress}: ${message}`;
      if (!isPageOpening) this.#conditions.warn("token-refused", `${socket.remoteAddress} ${code}`, {}, line);
      throw error;
    }
  }

  /** Whether this turn of the event loop has time for a request. Hundreds of clients that connect at once must not hold up gossip. */
  #takeTurn(): boolean {
    if (this.#turnBegan !== undefined) return performance.now() - this.#turnBegan <= TURN_MS;
    this.#turnBegan = performance.now();
    setImmediate(() => {
      this.#turnBegan = undefined;
    });
    return true;
  }

  async #run(
    { route, params }: FoundRoute,
    search: URLSearchParams,
    request: IncomingMessage,
    response: ServerResponse,
    gone: AbortController,
  ): Promise<void> {
    const query = readQuery(search, route.query);
    const body = route.bytesField ? { [route.bytesField]: bodyBytes(request) } : await readBody(request, route.body);
    const lastEventId = request.headers["last-event-id"];
    const call = {
      host: this.#host,
      events: this.#events,
      history: this.#history,
      params,
      query,
      body,
      signal: gone.signal,
      lastEventId: typeof lastEventId === "string" ? lastEventId : undefined,
      after: (task: () => void) => void (response.closed ? task() : response.once("close", task)),
    } as unknown as RouteRequest<never, never>;
    const { content } = route;
    if (content !== undefined) return answerFile(request, response, await inTime(content(call), gone));
    const isRead = route.method === "GET";
    if (!isRead) await inTime(checkChange(request, route, call, this.#routes), gone);
    // An error such as 404 takes precedence over the preconditions.
    const answer = await inTime(route.run?.(call), gone);
    if (isRead && isNotModified(request, {})) response.writeHead(304, { "cache-control": "no-store" }).end();
    else if (route.stream !== undefined) await this.#stream(route, call, response, gone);
    else if (route.answer !== undefined) this.#send(response, "application/json", `${JSON.stringify(answer)}\n`);
    else if (route.textType !== undefined) this.#send(response, route.textType, String(answer));
    else response.writeHead(204).end();
  }

  async #stream(
    route: Route,
    call: RouteRequest<never, never>,
    response: ServerResponse,
    gone: AbortController,
  ): Promise<void> {
    const { maxStreams = DEFAULT_STREAMS } = route;
    const open = this.#streams.get(route) ?? 0;
    if (open >= maxStreams) {
      const problem = `too many open streams for ${route.path} (the limit is ${maxStreams}); close unused streams`;
      throw new HttpProblem(503, "TOO_MANY_STREAMS", problem);
    }
    this.#streams.set(route, open + 1);
    const stream = new EventStream(response, call.signal);
    try {
      await inTime(route.stream?.(call, stream), gone, () => stream.started);
      stream.open();
    } catch (error) {
      if (!stream.started) throw error;
      if (!call.signal.aborted)
        await stream.send("problem", bodyOf(problemOf(error, this.#statuses) ?? this.#bug(error)));
    } finally {
      this.#streams.set(route, this.#streams.get(route)! - 1);
      stream.close();
    }
  }

  #fail(error: unknown, request: IncomingMessage, response: ServerResponse): void {
    const problem =
      problemOf(error, this.#statuses) ?? (request.destroyed && !request.complete ? undefined : this.#bug(error));
    if (problem === undefined || response.headersSent) {
      response.destroy();
      return;
    }
    // Reads and discards the rest of the body: a client reads the answer only after it has sent all.
    request.resume();
    for (const [name, value] of Object.entries(problem.headers)) response.setHeader(name, value);
    this.#write(response, problem.status, "application/json", `${JSON.stringify(bodyOf(problem))}\n`);
  }

  #bug(error: unknown): HttpProblem {
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
    this.#conditions.error("http-bug", text, {}, `a request failed because of a bug in the agent: ${text}`);
    return new HttpProblem(500, "INTERNAL", "internal error; see the agent's log for details");
  }

  /** @throws HttpProblem if other clients have not read their answers */
  #send(response: ServerResponse, type: string, text: string): void {
    const length = Buffer.byteLength(text);
    if (length > SHORT_ANSWER_BYTES && this.#unreadBytes + length > MAX_UNREAD_BYTES) {
      throw new HttpProblem(503, "BUSY", "too many responses are waiting for slow clients; try again later");
    }
    this.#unreadBytes += length;
    response.on("close", () => {
      this.#unreadBytes -= length;
    });
    this.#write(response, 200, type, text);
  }

  #write(response: ServerResponse, status: number, type: string, text: string): void {
    if (this.#closing) response.setHeader("connection", "close");
    response.writeHead(status, {
      "x-content-type-options": "nosniff",
      "content-type": type,
      "content-length": Buffer.byteLength(text),
      "cache-control": "no-store",
    });
    const { req: request } = response;
    if (request.complete || response.shouldKeepAlive) return void response.end(text);
    // Closing a socket with unread bytes resets it, and a proxy such as nginx then loses the answer.
    response.write(text);
    const timer = setTimeout(() => response.end(), LINGER_MS).unref();
    request.resume().once("close", () => {
      clearTimeout(timer);
      response.end();
    });
  }

  /** Stops listening and ends all connections. Clients that are reading an answer get the rest of it, within a time limit. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#events.close();
    this.#history.close();
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    for (const request of this.#requests) request.abort();
    const timer = setTimeout(() => this.#server.closeAllConnections(), CLOSE_GRACE_MS);
    await closed;
    clearTimeout(timer);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** Rejects and aborts `gone` when the time for an answer is over, unless the answer has begun. */
function inTime<T>(result: T | Promise<T>, gone: AbortController, hasBegun = () => false): T | Promise<T> {
  if (!(result instanceof Promise)) return result;
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => {
      if (hasBegun()) return;
      const problem = `the request timed out after ${ANSWER_TIMEOUT_MS / 1000} s; the operation may still complete`;
      reject(new HttpProblem(504, "TIMED_OUT", problem));
      gone.abort();
    }, ANSWER_TIMEOUT_MS).unref();
    result.then(resolve, reject).then(() => clearTimeout(timer));
  });
}

const bodyOf = ({ code, message, reasons }: HttpProblem): ProblemBody => ({
  code,
  message,
  ...(reasons && { reasons }),
});
