/** Counts the bytes of one TCP stream. */

import type { Socket } from "node:net";

/** The bytes of all streams of a node. A long-lived connection counts here only during its handshake. */
export interface StreamTraffic {
  streamBytesSent: number;
  streamBytesReceived: number;
}

export class StreamMeter {
  readonly #socket: Socket;
  readonly #traffic: StreamTraffic;

  constructor(socket: Socket, traffic: StreamTraffic) {
    this.#socket = socket;
    this.#traffic = traffic;
  }

  onRead(bytes: number): void {
    this.#traffic.streamBytesReceived += bytes;
  }

  write(bytes: Uint8Array): void {
    this.#traffic.streamBytesSent += bytes.length;
    this.#socket.write(bytes);
  }
}
