/** The frames that wait for one peer. Small and large frames have separate lanes, so that a small frame never waits for a large one. */
import { Fifo } from "@hearsay/core";
import { type Frame, smallFrameBytes } from "../model/contract.ts";

export class QueuedFrame implements Frame {
  readonly length: number;
  isSent = false;
  isCancelled = false;
  /** Bytes that have been written. */
  offset = 0;
  /** For a large frame: the leading frame that has to be written first. */
  leader: QueuedFrame | undefined;
  #parts: readonly Uint8Array[];

  constructor(parts: readonly Uint8Array[]) {
    let length = 0;
    for (const part of parts) length += part.length;
    this.length = length;
    this.#parts = parts;
  }

  cancel(): void {
    this.isCancelled = this.offset === 0;
  }

  /** Copies the next `count` bytes to `target` at `at`. */
  copyTo(target: Uint8Array, at: number, count: number): void {
    const end = this.offset + count;
    let start = 0;
    for (const part of this.#parts) {
      const from = Math.max(0, this.offset - start);
      const to = Math.min(part.length, end - start);
      if (from < to)
        target.set(to - from === part.length ? part : part.subarray(from, to), at + start + from - this.offset);
      start += part.length;
    }
    this.offset = end;
    this.isSent = end === this.length;
    // The sender may keep the frame for long.
    if (this.isSent) this.#parts = [];
  }
}

export class FrameQueue {
  readonly small = new Fifo<QueuedFrame>();
  readonly large = new Fifo<QueuedFrame>();
  /** Bytes of all frames, each with `frameCostBytes`. */
  bytes = 0;
  #lastLeader: QueuedFrame | undefined;

  /** @param isLeading the frame takes the lane of small frames at any size, and later large frames wait for it */
  push(frame: QueuedFrame, isLeading = false): void {
    const isLarge = frame.length > smallFrameBytes && !isLeading;
    if (isLeading) this.#lastLeader = frame;
    else if (isLarge) frame.leader = this.#lastLeader;
    (isLarge ? this.large : this.small).push(frame);
    this.bytes += frame.length + frameCostBytes;
  }

  /** The next frame of a lane. Removes the frames before it, which are sent or cancelled. */
  next(lane: Fifo<QueuedFrame>): QueuedFrame | undefined {
    for (let frame = lane.first; frame; frame = lane.first) {
      if (!frame.isSent && !frame.isCancelled) return frame;
      this.bytes -= lane.shift()!.length + frameCostBytes;
    }
    return undefined;
  }
}

/** Memory of a queued frame beyond its content, so that a limit of bytes also limits the number of frames: bytes. */
export const frameCostBytes = 128;
