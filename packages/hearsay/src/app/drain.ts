/** Connection draining for one server of HTTP/1 or HTTP/2: tracks its requests and connections, and ends them in steps. */

import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { Http2Session, IncomingHttpHeaders, ServerHttp2Stream } from "node:http2";
import { Server as NetServer } from "node:net";
import type { Duplex } from "node:stream";
import { setImmediate as nextTurn } from "node:timers/promises";

/** The length of the accept queue in Node.js, which accepts one connection in each turn of the event loop. */
const BACKLOG = 511;
/** Longest duration of a short turn of the event loop: ms. A longer turn has run other work, or was preempted. */
const SHORT_TURN_MS = 0.2;
/** Longest wait for a short turn, as a share of the time for open requests. A busy process may never have a short turn. */
const WAIT_SHARE = 0.05;
/** An error code of RFC 9113, section 7. */
const CANCEL = 8;

/** In Node.js, `getHeader` lacks the headers of `writeHead`. In Bun, `_header` lacks all headers. */
type Response = ServerResponse & { readonly _header?: string | null };

export class Drain {
  readonly #server: Server;
  readonly #closeAllConnections: (() => void) | undefined;
  readonly #isOfSocketServer: (url: string) => boolean;
  /** The HTTP/1 connections that have had a request, with their open responses. */
  readonly #connections = new Map<Duplex, Set<Response>>();
  /** Plain WebSockets. Socket.IO ends its own WebSockets after their sessions have moved. */
  readonly #upgraded = new Set<Duplex>();
  readonly #sessions = new Set<Http2Session>();
  /** The sessions that have completed a response during the stop. */
  readonly #answered = new WeakSet<Http2Session>();
  readonly #streams = new Map<ServerHttp2Stream, IncomingHttpHeaders>();
  #keepsAlive = true;

  constructor(server: Server, isOfSocketServer: (url: string) => boolean) {
    this.#server = server;
    this.#closeAllConnections = server.closeAllConnections?.bind(server);
    this.#isOfSocketServer = isOfSocketServer;
    // Listeners would change how the server treats upgrades and streams, and Socket.IO removes the listeners of `request`.
    const emit = server.emit.bind(server);
    server.emit = (event: string, ...args: unknown[]) => {
      const [first, second] = args as [never, never];
      if (event === "request" || event === "checkContinue" || event === "checkExpectation")
        this.#onRequest(first, second);
      else if (event === "upgrade") this.#onUpgrade(first, second);
      else if (event === "session") this.#onSession(first);
      else if (event === "stream") this.#onStream(first, second);
      return emit(event, ...args);
    };
  }

  /** The number of requests that will end by themselves. */
  get openRequests(): number {
    const responses = this.#responses.filter((response) => {
      const type = response.getHeader("content-type") ?? response._header?.match(/^content-type: (.*)/im)?.[1];
      return !isEndless(response.req.method, response.req.url, type);
    });
    const streams = [...this.#streams].filter(([{ sentHeaders }, headers]) => {
      const type = Object.entries(sentHeaders ?? {}).find(([name]) => name.toLowerCase() === "content-type")?.[1];
      return !isEndless(headers[":method"], headers[":path"], type);
    });
    return responses.length + streams.length;
  }

  /** An HTTP/2 client sends window updates. After the exit, the kernel would answer one with a reset, and drop the unsent data. */
  get isSending(): boolean {
    return [...this.#sessions].some((session) => this.#answered.has(session));
  }

  /** From now on each HTTP/1 response ends its connection, so that a client sends no request just as the server closes. */
  endKeepAlive(): void {
    this.#keepsAlive = false;
    for (const response of this.#responses) response.shouldKeepAlive = false;
  }

  /**
   * The kernel resets the connections in the accept queue of a closing socket, so this waits for a turn without a new connection.
   * That turn must be short, because the queue can fill again between the turn's poll and its end.
   */
  async stopListening(deadline: number): Promise<void> {
    const server = this.#server;
    let hasAccepted = false;
    const waitUntil = performance.now() + WAIT_SHARE * (deadline - performance.now());
    server.on("connection", () => (hasAccepted = true));
    for (let turn = 0; turn <= BACKLOG && performance.now() < deadline; turn++) {
      const beganAt = performance.now();
      hasAccepted = false;
      await nextTurn();
      const now = performance.now();
      if (!hasAccepted && (now - beganAt <= SHORT_TURN_MS || now >= waitUntil)) break;
    }
    // The `close` of node:http would also end idle connections, on which a request may be under way.
    if (server.listening) NetServer.prototype.close.call(server);
    // A library's own `close` must not fail with ERR_SERVER_NOT_RUNNING: terminus would end the process.
    const close = server.close.bind(server);
    server.close = (done) => close(() => done?.());
  }

  /** Sends GOAWAY. The open streams continue. */
  goAway(): void {
    for (const session of this.#sessions) session.close();
  }

  /** Unlike `closeIdleConnections`, this spares a response that has ended but is not sent yet. */
  closeIdle(): void {
    for (const [socket, responses] of this.#connections) if (responses.size === 0) socket.end();
  }

  /** Returns whether there was a WebSocket or an open response, such as an event stream. */
  closeAll(): boolean {
    const hasClients = this.#upgraded.size + this.#responses.length + this.#streams.size > 0;
    this.#closeAllConnections?.();
    for (const socket of [...this.#connections.keys(), ...this.#upgraded]) socket.destroy();
    for (const stream of this.#streams.keys()) stream.close(CANCEL);
    return hasClients;
  }

  get #responses(): Response[] {
    return [...this.#connections.values()].flatMap((responses) => [...responses]);
  }

  #onRequest({ httpVersionMajor, socket }: IncomingMessage, response: Response): void {
    if (httpVersionMajor === 2) return;
    if (!this.#keepsAlive) response.shouldKeepAlive = false;
    // A pipelined response emits no `close` if the connection ends before its turn.
    if (!this.#connections.has(socket)) socket.once("close", () => this.#connections.delete(socket));
    const responses = this.#connections.get(socket) ?? new Set();
    this.#connections.set(socket, responses.add(response));
    response.once("close", () => responses.delete(response));
  }

  #onUpgrade({ url = "" }: IncomingMessage, socket: Duplex): void {
    this.#connections.delete(socket);
    if (!this.#isOfSocketServer(url)) this.#upgraded.add(socket.once("close", () => this.#upgraded.delete(socket)));
  }

  #onSession(session: Http2Session): void {
    if (this.#sessions.has(session) || !session.socket) return;
    this.#sessions.add(session);
    // In Bun, a session emits `close` while its socket is still open.
    session.socket.once("close", () => this.#sessions.delete(session));
  }

  #onStream(stream: ServerHttp2Stream, headers: IncomingHttpHeaders): void {
    const { session } = stream;
    if (!session) return;
    // The session may be older than this object.
    this.#onSession(session);
    this.#streams.set(stream, headers);
    stream.once("close", () => {
      this.#streams.delete(stream);
      if (!this.#keepsAlive && !stream.rstCode) this.#answered.add(session);
    });
  }
}

/** Event streams and the long polls of Socket.IO do not end by themselves, and their clients reconnect. */
function isEndless(method: string | undefined, url: string | undefined, contentType: unknown): boolean {
  return method === "GET" && (/^text\/event-stream/i.test(String(contentType)) || /[?&]EIO=/.test(url ?? ""));
}
