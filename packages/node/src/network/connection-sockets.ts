/**
 * The sockets of long-lived connections, after their handshake. The machine limits their number, and writes to a socket only while
 * Node.js buffers nothing for it.
 */

import type { Socket } from "node:net";
import type { ConnectionOutput } from "@hearsay/core";

/** Called from socket events, never from within another call. */
export interface ConnectionHandler {
  bytes(id: number, bytes: Uint8Array): void;
  drain(id: number): void;
  close(id: number): void;
}

/** The buffer for batches, shared by all nodes of the thread. A socket that cannot pass a batch to the system at once keeps it. */
let spare: Buffer | undefined;

export class ConnectionSockets implements ConnectionOutput {
  readonly #handler: ConnectionHandler;
  readonly #sockets = new Map<number, { readonly socket: Socket; readonly onWritten: () => void; isFull: boolean }>();

  constructor(handler: ConnectionHandler) {
    this.#handler = handler;
  }

  /** Takes over an open socket without listeners. */
  add(id: number, socket: Socket): void {
    const onWritten = () => {
      if (!entry.isFull || socket.writableLength > 0) return;
      entry.isFull = false;
      this.#handler.drain(id);
    };
    const entry = { socket, onWritten, isFull: false };
    this.#sockets.set(id, entry);
    socket.on("data", (bytes: Buffer) => this.#handler.bytes(id, bytes));
    socket.on("end", () => socket.destroy());
    // The event "close" follows.
    socket.on("error", () => {});
    socket.on("close", () => this.#sockets.delete(id) && this.#handler.close(id));
    // The node's own sockets decide whether the process stays alive.
    socket.setNoDelay(true).unref();
    if (socket.readableEnded) socket.destroy();
  }

  buffer(bytes: number): Uint8Array {
    spare ??= Buffer.allocUnsafeSlow(bytes);
    return spare;
  }

  write(id: number, length: number): boolean {
    const entry = this.#sockets.get(id);
    if (entry === undefined || entry.socket.destroyed) return false;
    entry.socket.write(spare!.subarray(0, length), entry.onWritten);
    entry.isFull = entry.socket.writableLength > 0;
    if (entry.isFull) spare = undefined;
    return !entry.isFull;
  }

  /** Closes a socket without a report. */
  close(id: number): void {
    this.#sockets.get(id)?.socket.destroy();
    this.#sockets.delete(id);
  }

  closeAll(): void {
    for (const id of this.#sockets.keys()) this.close(id);
  }
}
