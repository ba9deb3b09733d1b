/**
 * Paces the streams on which a leaving node pushes its keys. A stream has a fixed time limit, and its receiver applies only a whole
 * message. So one push is open at a time, and its size follows the speed of the previous one.
 */
import type { Stream } from "@hearsay/mesh/extension";
import type { StateConfig } from "./config/config.ts";

const firstBytes = 256 * 1024;
/** Intended duration of a push: ms. */
const pushMs = 1500;

export class PacedPushes {
  isOpen = false;
  readonly peer: string;
  readonly #config: StateConfig;
  readonly #onProgress: (bytes: number) => void;
  #bytes = firstBytes;

  /** @param onProgress called when the receiver has read a push, if further keys did not fit into it */
  constructor(peer: string, config: StateConfig, onProgress: (bytes: number) => void) {
    this.peer = peer;
    this.#config = config;
    this.#onProgress = onProgress;
  }

  get maxBytes(): number {
    const { maxStreamBytes, maxValueBytes } = this.#config;
    return Math.min(maxStreamBytes, Math.max(this.#bytes, maxValueBytes + 1024));
  }

  /** The receiver closes the stream when it has read the push. */
  track(bytes: number, beganAt: number): Pick<Stream, "onEnd"> {
    this.isOpen = true;
    return {
      onEnd: (_reply, now, failure) => {
        this.isOpen = false;
        if (bytes < this.maxBytes / 2) return;
        this.#bytes = Math.floor((bytes * pushMs) / Math.max(1, now - beganAt));
        if (failure === undefined || failure === "closed") this.#onProgress(bytes);
      },
    };
  }
}
