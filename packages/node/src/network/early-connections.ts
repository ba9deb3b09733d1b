/**
 * Keeps the connections that peers open while a node starts. Node.js accepts connections as soon as the server listens, but the
 * node then reads its files before it can answer. Without an owner, such a connection would never be answered or closed, an
 * error on it would end the process, and the server could not close.
 */

import type { Server, Socket } from "node:net";

/** Largest number of connections. Further ones are closed. Node.js reads at most 64 KiB of a connection without a reader. */
export const MAX_EARLY_CONNECTIONS = 512;

export class EarlyConnections {
  readonly #server: Server;
  readonly #waiting = new Set<Socket>();

  constructor(server: Server) {
    this.#server = server;
    server.on("connection", this.#onConnection);
  }

  /** Passes the connections on to the other listeners of the server, which from now on receive all connections. */
  release(): void {
    this.#server.off("connection", this.#onConnection);
    for (const socket of this.#waiting) this.#server.emit("connection", socket);
    this.#waiting.clear();
  }

  /** Closes the connections that were not passed on. */
  close(): void {
    for (const socket of this.#waiting) socket.destroy();
  }

  readonly #onConnection = (socket: Socket): void => {
    if (this.#waiting.size >= MAX_EARLY_CONNECTIONS) {
      socket.destroy();
      return;
    }
    this.#waiting.add(socket);
    // The event "close" follows.
    socket.on("error", () => {});
    socket.on("close", () => this.#waiting.delete(socket));
  };
}
