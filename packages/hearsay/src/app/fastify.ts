/** Splits the `close` of a Fastify application in two, so that other work can end between its hooks `preClose` and `onClose`. */

import type { Server } from "node:http";
import { setImmediate as nextTurn } from "node:timers/promises";

export interface Fastify {
  readonly server: Server;
  ready(): PromiseLike<unknown>;
  /** Of avvio, Fastify's plugin loader: puts a hook at the head of the queue, also after the start. */
  onClose(hook: (app: unknown, done: () => void) => void): unknown;
  close(done?: (error?: unknown) => void): Promise<unknown>;
}

export class FastifyClose {
  isInPreClose = false;
  readonly #app: Fastify;
  readonly #close: Fastify["close"];
  /** For `localhost`, Fastify opens one more server for each further address. Only a private list has these. */
  readonly #furtherServers: Server[];
  #closed: Promise<unknown> | undefined;
  #allowPreClose = () => {};
  #allowOnClose = () => {};

  /** @param onServer gets the present and future HTTP servers of the application */
  constructor(app: Fastify, onServer: (server: Server) => void) {
    this.#app = app;
    this.#close = app.close.bind(app);
    // The program's own listener of the signal may call `close`, even before the stop has begun. That call joins the stop.
    app.close = (done) => nextTurn().then(() => this.#closed?.then(done, done) ?? this.#close(done));
    const key = Object.getOwnPropertySymbols(app).find(({ description }) => description === "fastify.serverBindings");
    this.#furtherServers = key ? Reflect.get(app, key) : [];
    this.#furtherServers.push = (server: Server) => {
      onServer(server);
      return Array.prototype.push.call(this.#furtherServers, server);
    };
    for (const server of this.servers) onServer(server);
  }

  get servers(): Server[] {
    return [this.#app.server, ...this.#furtherServers];
  }

  /** Takes the close over. No hook runs yet. */
  begin(): void {
    // Fastify must neither end connections, which would cut responses, nor wait for their end.
    for (const server of this.servers) {
      server.closeAllConnections = server.closeIdleConnections = () => {};
      server.close = (done) => {
        if (done) process.nextTick(done);
        return server;
      };
    }
    const mayPreClose = new Promise<void>((resolve) => (this.#allowPreClose = resolve));
    const mayOnClose = new Promise<void>((resolve) => (this.#allowOnClose = resolve));
    this.#closed = mayPreClose.then(() => this.#closeAround(mayOnClose));
  }

  runPreClose(): void {
    this.isInPreClose = true;
    this.#allowPreClose();
  }

  async runOnClose(): Promise<void> {
    this.#allowOnClose();
    await this.#closed;
  }

  async #closeAround(mayOnClose: Promise<void>): Promise<unknown> {
    const app = this.#app;
    // A ready application has Fastify's own hook, which runs `preClose`, at the head of the queue. `listen` reports a failed start.
    await app.ready().then(undefined, () => {});
    app.onClose((_, startOwnHook) => {
      startOwnHook();
      app.onClose((_, resume) => {
        this.isInPreClose = false;
        void mayOnClose.then(resume);
      });
    });
    return this.#close();
  }
}
