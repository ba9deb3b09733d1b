/** Passes the frames of Socket.IO servers to the machine, and its notices back. */

import type { Host, Service } from "@hearsay/node/port/feature";
import { Frames, type Notice, type Outgoing } from "../protocol/frames.ts";

export type FramePort = Pick<FrameService, "send" | "onNotices">;

export class FrameService implements Service {
  /** Until it is set, the notices wait in the machine. */
  onNotices: ((notices: readonly Notice[]) => void) | undefined;
  readonly machine: Frames;
  readonly #host: Host;
  #isStopped = false;

  constructor(host: Host) {
    this.#host = host;
    this.machine = host.scope.find(Frames)!;
  }

  send(frames: readonly Outgoing[]): void {
    if (!this.#isStopped) this.#host.scope.run(Frames, (machine) => machine.send(frames));
  }

  /** An event for each frame would pass through all services of the node. */
  drained(): void {
    if (!this.machine.hasNotices) return;
    this.#host.platform.scheduler.time.requestTurn?.();
    this.onNotices?.(this.machine.takeNotices());
  }

  stop(): void {
    this.#isStopped = true;
  }
}
