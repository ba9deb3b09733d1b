/** The servers of an application. Closes them without cutting a request. */

import { Server as HttpServer } from "node:http";
import { Server as NetServer } from "node:net";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { badOption } from "@hearsay/node/api/errors";
import { Drain } from "./drain.ts";
import { type Fastify, FastifyClose } from "./fastify.ts";

/** A server without a listening socket still expects requests on its connections: for this share of its time, within these ms. */
const GRACE = { share: 0.02, leastMs: 100, mostMs: 2000 };
const POLL_MS = 10;

interface SocketServer {
  readonly httpServer?: HttpServer;
  /** Undefined in a server that only emits, or is not attached yet. */
  readonly engine?: object;
  attach(...args: unknown[]): unknown;
  path(): string;
  close(): unknown;
}

export class Servers {
  readonly #drains = new Map<HttpServer, Drain>();
  readonly #fastify: FastifyClose[] = [];
  /** Other frameworks with a property `server`, such as restify. */
  readonly #frameworks: { close(): unknown }[] = [];
  readonly #socketServers: SocketServer[] = [];
  readonly #onError: (error: unknown) => void;

  /** @throws NodeError BAD_OPTION */
  constructor(servers: unknown, onError: (error: unknown) => void) {
    this.#onError = onError;
    const wanted =
      "pass node:http, node:http2, Fastify or Socket.IO servers; with Express, pass the result of app.listen()";
    if (!Array.isArray(servers)) throw badOption("servers", `must be an array; ${wanted}`);
    for (const [i, server] of servers.entries()) {
      if (servers.indexOf(server) < i) continue;
      if (server?.sockets?.adapter) this.#addSocketServer(server);
      else if (isServer(server?.server)) this.#addFramework(server);
      else if (server?.closeAllConnections || server?.updateSettings) this.#add(server);
      else throw badOption(`servers[${i}]`, `must be a server; ${wanted}`);
    }
  }

  get areListening(): boolean {
    return this.#socketServers.every(({ engine }) => engine) && [...this.#drains.keys()].every((one) => one.listening);
  }

  get hasCloseHooks(): boolean {
    return this.#fastify.length > 0;
  }

  /** The servers keep serving. */
  beginStop(): void {
    for (const app of this.#fastify) app.begin();
    for (const drain of this.#drains.values()) drain.endKeepAlive();
  }

  /** Refuses new connections, and waits for `preClose` and the open requests. Returns the number of open requests at the deadline. */
  async drain(deadline: number): Promise<number> {
    const drains = [...this.#drains.values()];
    if (drains.length === 0) return 0;
    await Promise.all(drains.map((drain) => drain.stopListening(deadline)));
    const leftMs = Math.max(0, deadline - performance.now());
    await sleep(Math.min(Math.max(GRACE.leastMs, GRACE.share * leftMs), GRACE.mostMs, leftMs));
    // A process that was paused meanwhile has not read these requests yet.
    await nextTurn();
    for (const app of this.#fastify) app.runPreClose();
    for (;;) {
      for (const drain of drains) drain.goAway();
      // Fastify answers further requests with 503.
      for (const server of this.#fastify.flatMap(({ servers }) => servers)) this.#drains.get(server)?.closeIdle();
      const count = drains.reduce((sum, { openRequests }) => sum + openRequests, 0);
      const isDone = count === 0 && !this.#fastify.some(({ isInPreClose }) => isInPreClose);
      if (isDone || performance.now() >= deadline) return count;
      await sleep(POLL_MS);
    }
  }

  /** Ends all connections. The leave awaits the sessions of Socket.IO. */
  async close(): Promise<void> {
    const close = async (server: SocketServer) => server.close();
    for (const server of this.#socketServers) if (server.engine) close(server).catch(this.#onError);
    const hadClients = Array.from(this.#drains.values(), (drain) => drain.closeAll()).includes(true);
    // The program's listeners of `close` may use the node.
    if (hadClients) await sleep(POLL_MS);
  }

  /** Runs Fastify's `onClose` hooks, and the `close` of other frameworks. */
  async runCloseHooks(): Promise<void> {
    const hooks = [
      ...this.#fastify.map((app) => app.runOnClose()),
      ...this.#frameworks.map(async (app) => app.close()),
    ];
    await Promise.all(hooks.map((ended) => ended.catch(this.#onError)));
  }

  /** Waits until the HTTP/2 clients have read their last responses, and closed their connections. */
  async linger(deadline: number): Promise<void> {
    const drains = [...this.#drains.values()];
    while (drains.some(({ isSending }) => isSending) && performance.now() < deadline) await sleep(POLL_MS);
  }

  #add(server: unknown): void {
    if (!isServer(server) || this.#drains.has(server)) return;
    const isOfSocketServer = (url: string) =>
      url.includes("EIO=") && this.#socketServers.some((one) => url.startsWith(one.path()));
    this.#drains.set(server, new Drain(server, isOfSocketServer));
  }

  #addFramework(app: Fastify): void {
    this.#add(app.server);
    if ("onClose" in app) this.#fastify.push(new FastifyClose(app, (server) => this.#add(server)));
    else this.#frameworks.push(app);
  }

  #addSocketServer(server: SocketServer): void {
    this.#socketServers.push(server);
    this.#add(server.httpServer);
    // No event reports a later `attach`, which `listen` calls, too.
    const attach = server.attach.bind(server);
    server.attach = (...args) => {
      const result = attach(...args);
      this.#add(server.httpServer);
      return result;
    };
  }
}

/** In Bun, an HTTP server is no server of node:net. */
function isServer(server: unknown): server is HttpServer {
  return server instanceof NetServer || server instanceof HttpServer;
}
