/**
 * The sockets of long-lived connections, after their handshake. The machine limits their number, and writes to a socket only while
 * Node.js buffers nothing for it.
 */

import type { Socket } from "node:net";
import type { ConnectionOutput } from "@hearsay/core";

/** Called from socket events, never from within another call. */
interface ConnectionHandler {
  /** The handler may free the whole buffer of `bytes`. */
  bytes(id: number, bytes: Uint8Array): void;
  drain(id: number): void;
  close(id: number): void;
}

/** The buffer for batches, shared by all nodes of the thread. A socket that cannot pass a batch to the system at once keeps it. */
let spare: Buffer | undefined;
const noBytes = Buffer.alloc(0);
/** Time without traffic after which the system sends a TCP keepalive, so that a firewall or NAT does not forget the flow: ms. */
const KEEP_ALIVE_MS = 15_000;

export class ConnectionSockets implements ConnectionOutput {
  readonly #handler: ConnectionHandler;
  readonly #sockets = new Map<number, Socket>();

  constructor(handler: ConnectionHandler) {
    this.#handler = handler;
  }

  /** Takes over an open socket without listeners. */
  add(id: number, socket: Socket): void {
    this.#sockets.set(id, socket);
    socket.on("data", (bytes: Buffer) => {
      // Node.js does not promise that a chunk has a buffer of its own.
      const isShared = bytes.length < bytes.buffer.byteLength;
      this.#handler.bytes(id, isShared ? new Uint8Array(bytes) : bytes);
    });
    socket.on("end", () => socket.destroy());
    // The event "close" follows.
    socket.on("error", () => {});
    socket.on("close", () => this.#sockets.delete(id) && this.#handler.close(id));
    // The node's own sockets decide whether the process stays alive.
    socket.unref();
    socket.setNoDelay(true).setKeepAlive(true, KEEP_ALIVE_MS);
    if (socket.readableEnded) socket.destroy();
  }

  buffer(bytes: number): Uint8Array {
    spare ??= Buffer.allocUnsafeSlow(bytes);
    return spare;
  }

  write(id: number, length: number): boolean {
    const socket = this.#sockets.get(id);
    if (socket === undefined || socket.destroyed) return false;
    socket.write(spare!.subarray(0, length));
    if (socket.writableLength === 0) return true;
    spare = undefined;
    // A callback for each write would cost a tick.
    socket.write(noBytes, (error) => error || socket.destroyed || this.#handler.drain(id));
    return false;
  }

  pause(id: number): void {
    this.#sockets.get(id)?.pause();
  }

  resume(id: number): void {
    this.#sockets.get(id)?.resume();
  }

  /** Closes a socket without a report. */
  close(id: number): void {
    this.#sockets.get(id)?.destroy();
    this.#sockets.delete(id);
  }

  closeAll(): void {
    for (const id of this.#sockets.keys()) this.close(id);
  }
}
