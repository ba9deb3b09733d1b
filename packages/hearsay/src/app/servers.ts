/** The servers of an application, with their open requests. Closes them without cutting a request. */

import { subscribe } from "node:diagnostics_channel";
import type { Server as HttpServer, ServerResponse } from "node:http";
import { type AddressInfo, Server as NetServer } from "node:net";
import type { Duplex } from "node:stream";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { optionError } from "@hearsay/node/api/errors";

/** A server without a listening socket still expects requests on its connections: for this share of its time, within these ms. */
const GRACE = { share: 0.02, leastMs: 100, mostMs: 2000 };
/** The length of the accept queue in Node.js, which accepts one connection in each turn of the event loop. */
const BACKLOG = 511;
const POLL_MS = 10;

interface Fastify {
  readonly server: HttpServer;
  close(): Promise<unknown>;
}

interface SocketServer {
  readonly httpServer?: HttpServer;
  /** Undefined in a server that only emits. */
  readonly engine?: object;
  path(): string;
  close(): unknown;
}

export class Servers {
  readonly #http = new Set<HttpServer>();
  readonly #fastify: Fastify[] = [];
  readonly #socketServers: SocketServer[] = [];
  readonly #open = new Set<ServerResponse>();
  /** Plain WebSockets. Socket.IO ends its own WebSockets after their sessions have moved. */
  readonly #upgraded = new Set<Duplex>();
  #keepsAlive = true;

  /** @throws NodeError BAD_OPTION */
  constructor(servers: unknown) {
    const wanted = "want servers of node:http, Fastify or Socket.IO; with Express, the result of app.listen()";
    if (!Array.isArray(servers)) throw optionError("servers", servers, `is no list; ${wanted}`);
    for (const [i, server] of servers.entries()) {
      if (server?.sockets?.adapter) this.#socketServers.push(server);
      else if (server?.server instanceof NetServer) this.#fastify.push(server);
      else if (!server?.closeAllConnections) throw optionError(`servers[${i}]`, server, `is no server; ${wanted}`);
      const http: HttpServer = server.httpServer ?? server.server ?? server;
      if (http instanceof NetServer) this.#http.add(http);
    }
    for (const server of this.#http) this.#watchUpgrades(server);
    subscribe("http.server.request.start", (message) => {
      const { server, response } = message as { server: HttpServer; response: ServerResponse };
      this.#onRequest(server, response);
    });
  }

  /** From now on each response ends its connection, so that a client sends no request just as the server closes. */
  endKeepAlive(): void {
    this.#keepsAlive = false;
    for (const response of this.#open) response.shouldKeepAlive = false;
  }

  /** Refuses new connections, and waits for the open requests. Returns the number of those that are open at the deadline. */
  async drain(deadline: number): Promise<number> {
    if (this.#http.size === 0) return 0;
    await Promise.all(Array.from(this.#http, (server) => stopListening(server, deadline)));
    const leftMs = Math.max(0, deadline - performance.now());
    await sleep(Math.min(Math.max(GRACE.leastMs, GRACE.share * leftMs), GRACE.mostMs, leftMs));
    // A process that was paused meanwhile has not read these requests yet.
    await nextTurn();
    for (;;) {
      const count = [...this.#open].filter((response) => !this.#isEndless(response)).length;
      if (count === 0 || performance.now() >= deadline) return count;
      await sleep(POLL_MS);
    }
  }

  /** Ends all connections, and resolves after Fastify's hooks. The leave awaits the sessions of Socket.IO. */
  async close(onError: (error: unknown) => void): Promise<void> {
    const close = async (server: Fastify | SocketServer) => server.close();
    for (const server of this.#socketServers) if (server.engine) close(server).catch(onError);
    // An HTTP/2 server lacks the method. Fastify closes its sessions.
    for (const server of this.#http) server.closeAllConnections?.();
    for (const socket of this.#upgraded) socket.destroy();
    // The program's listeners of `close` may use the node.
    if (this.#upgraded.size > 0) await sleep(POLL_MS);
    await Promise.all(this.#fastify.map((server) => close(server).catch(onError)));
  }

  #watchUpgrades(server: HttpServer): void {
    // The first listener would stop Node.js from serving such requests as ordinary ones.
    if (server.listenerCount("upgrade") === 0) return;
    server.prependListener("upgrade", ({ url }, socket) => {
      if (!this.#isOfSocketServer(url)) this.#upgraded.add(socket.once("close", () => this.#upgraded.delete(socket)));
    });
  }

  #onRequest(server: HttpServer, response: ServerResponse): void {
    if (!this.#http.has(server)) {
      // For `localhost`, Fastify has a second server on the same port.
      const port = response.req.socket.localPort;
      if (!this.#fastify.some((app) => (app.server.address() as AddressInfo | null)?.port === port)) return;
      this.#http.add(server);
    }
    if (!this.#keepsAlive) response.shouldKeepAlive = false;
    // A pipelined response has no socket yet. It emits no `close` if the connection ends before its turn.
    response.once("socket", () => this.#open.add(response)).once("close", () => this.#open.delete(response));
  }

  /** Event streams and long polls do not end by themselves, and their clients reconnect. */
  #isEndless(response: ServerResponse & { readonly _header?: string | null }): boolean {
    const { method, url } = response.req;
    if (method !== "GET") return false;
    // `getHeader` lacks the headers of `writeHead`.
    if (/^content-type: text\/event-stream/im.test(response._header ?? "")) return true;
    return this.#isOfSocketServer(url);
  }

  #isOfSocketServer(url = ""): boolean {
    return url.includes("EIO=") && this.#socketServers.some((server) => url.startsWith(server.path()));
  }
}

/** The kernel resets the connections in the accept queue of a closing socket, so this waits for a turn without a new one. */
async function stopListening(server: HttpServer, deadline: number): Promise<void> {
  let hasAccepted = true;
  server.on("connection", () => (hasAccepted = true));
  for (let turn = 0; hasAccepted && turn <= BACKLOG && performance.now() < deadline; turn++) {
    hasAccepted = false;
    await nextTurn();
  }
  // The `close` of node:http would also end idle connections, on which a request may be under way.
  if (server.listening) NetServer.prototype.close.call(server);
}
