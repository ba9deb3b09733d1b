/**
 * Accepted TCP streams that stay open without a time limit, so that the peers at their other ends notice when this process ends.
 * The system closes them with the process. Before a planned stop this node writes a message on them.
 */

import type { Socket } from "node:net";
import type { Endpoint } from "@hearsay/core";

/** Largest number of held streams. In a pool of capable members about three peers watch each node. */
const MAX_HELD = 64;
/** Bytes that a peer may send on a held stream. */
const MAX_SURPLUS_BYTES = 64 * 1024;
/** Time without traffic after which the system checks whether the peer's host still answers: ms. */
const KEEP_ALIVE_MS = 30_000;
/** Time that the peers have to close their side after a planned stop was announced: ms. */
const STOP_MS = 100;

export class HeldStreams {
  /** Streams that were closed because of the limit. */
  refused = 0;
  /** With the address of the peer. */
  readonly #sockets = new Map<Socket, Endpoint>();
  #deadline: NodeJS.Timeout | undefined;

  get open(): number {
    return this.#sockets.size;
  }

  /** Takes over an open stream without listeners. Writes `bytes`, if there are any, and keeps the stream open. */
  add(socket: Socket, from: Endpoint, bytes: Uint8Array | undefined): void {
    if (this.#sockets.size >= MAX_HELD) {
      this.refused++;
      socket.destroy();
      return;
    }
    this.#sockets.set(socket, from);
    const limit = socket.bytesRead + MAX_SURPLUS_BYTES;
    // The bytes are read and discarded, because otherwise the end of the stream would not be noticed.
    socket.on("data", () => socket.bytesRead > limit && socket.destroy());
    socket.on("end", () => socket.destroy());
    // The event "close" follows.
    socket.on("error", () => {});
    socket.on("close", () => this.#forget(socket));
    // The node's own sockets decide whether the process stays alive.
    socket.setKeepAlive(true, KEEP_ALIVE_MS).unref();
    if (bytes) socket.write(bytes);
    if (socket.readableEnded) socket.destroy();
  }

  /**
   * Closes all streams. With a notice, each peer gets a short time to read it and close its side: if this node closed first, bytes
   * of the peer that were still on their way would reset the stream, and the notice could be lost.
   * @param notice the bytes to write for a peer
   */
  close(notice: ((to: Endpoint) => Uint8Array | undefined) | undefined): void {
    if (!notice) {
      this.#cut();
      return;
    }
    // The timer also keeps the process alive until all streams are closed.
    if (this.#sockets.size > 0) this.#deadline = setTimeout(() => this.#cut(), STOP_MS);
    for (const [socket, from] of this.#sockets) {
      const bytes = notice(from);
      if (bytes) socket.end(bytes);
      else socket.destroy();
    }
  }

  #cut(): void {
    for (const socket of this.#sockets.keys()) socket.destroy();
  }

  #forget(socket: Socket): void {
    this.#sockets.delete(socket);
    if (this.#sockets.size === 0) clearTimeout(this.#deadline);
  }
}
