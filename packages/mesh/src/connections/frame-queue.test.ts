/** A frame can be withdrawn only before its first byte is written, because the peer then waits for the rest. */
import { expect, test } from "vitest";
import { smallFrameBytes } from "../model/contract.ts";
import { FrameQueue, QueuedFrame } from "./frame-queue.ts";

test.each([
  [0, false],
  [1, true],
  [smallFrameBytes, true],
  [smallFrameBytes + 1, false],
])("a frame that is cancelled after %i written bytes stays queued: %s", (written, isQueued) => {
  const queue = new FrameQueue();
  const frame = new QueuedFrame([new Uint8Array(smallFrameBytes + 1)]);
  queue.push(frame);
  const bytes = queue.bytes;
  frame.copyTo(new Uint8Array(written), 0, written);
  frame.cancel();
  expect(queue.next(queue.large)).toBe(isQueued ? frame : undefined);
  expect(queue.bytes).toBe(isQueued ? bytes : 0);
});
