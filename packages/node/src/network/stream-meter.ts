/** Counts the bytes of one TCP stream, and reports its progress. */

import type { Socket } from "node:net";
import { StreamProgress, streamStepBytes } from "@hearsay/core";

/** The bytes of all streams of a node. A long-lived connection counts here only during its handshake. */
export interface StreamTraffic {
  streamBytesSent: number;
  streamBytesReceived: number;
}

export class StreamMeter {
  readonly #socket: Socket;
  readonly #traffic: StreamTraffic;
  readonly #progress = new StreamProgress();
  readonly #onStep: () => void;

  /** @param onStep called whenever `streamStepBytes` more have passed */
  constructor(socket: Socket, traffic: StreamTraffic, onStep: () => void) {
    this.#socket = socket;
    this.#traffic = traffic;
    this.#onStep = onStep;
  }

  onRead(bytes: number): void {
    this.#traffic.streamBytesReceived += bytes;
    if (this.#progress.add(bytes)) this.#onStep();
  }

  write(bytes: Uint8Array): void {
    this.#traffic.streamBytesSent += bytes.length;
    this.#socket.write(bytes);
  }

  /**
   * Writes one step at a time, because Node.js reports only the end of a write.
   * @param onWritten called when the socket has got the last step; never if the socket closes before
   */
  writeInSteps(bytes: Uint8Array, onWritten: () => void): void {
    if (bytes.length <= streamStepBytes) {
      this.write(bytes);
      onWritten();
      return;
    }
    this.#traffic.streamBytesSent += streamStepBytes;
    this.#socket.write(bytes.subarray(0, streamStepBytes), (error) => {
      if (error || this.#socket.destroyed) return;
      this.#onStep();
      this.writeInSteps(bytes.subarray(streamStepBytes), onWritten);
    });
  }
}
