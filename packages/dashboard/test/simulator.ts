/** The lab's worker, in the thread of the test. */
import { vi } from "vitest";
import type { Frame, Request } from "../src/lab/simulator/protocol.ts";

const inside: { onmessage?: (event: object) => void; postMessage?: (frame: Frame) => void } = {};

/** Replaces `Worker` until `vi.unstubAllGlobals`. Returns a function that gives the latest frame. */
export async function startSimulator(): Promise<() => Frame> {
  let latest: Frame;
  vi.stubGlobal("self", inside);
  // The worker loads the model on demand, which takes real time.
  await Promise.all([import("../src/lab/simulator/worker.ts"), import("@hearsay/experiments/lab/hearsay-model")]);
  class FakeWorker {
    onmessage: ((event: { readonly data: Frame }) => void) | undefined;

    constructor() {
      inside.postMessage = (data) => {
        latest = data;
        this.onmessage?.({ data: structuredClone(data) });
      };
    }

    postMessage(data: Request): void {
      inside.onmessage!({ data: structuredClone(data) });
    }
  }
  vi.stubGlobal("Worker", FakeWorker);
  return () => latest;
}
