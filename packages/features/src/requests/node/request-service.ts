/** Passes batches of commands to the machine of requests, and its notices back. */

import type { ExtensionEvent } from "@hearsay/mesh/model/extension";
import type { Host, Service } from "@hearsay/node/port/feature";
import { pause } from "@hearsay/node/time/pause";
import { type Command, type Notice, Requests } from "../protocol/requests.ts";

/** Longest time that a leave waits for replies on a slow connection: ms. */
const LEAVE_WRITE_MS = 3000;
/** Interval at which a leave checks them: ms. */
const LEAVE_POLL_MS = 5;

export type RequestPort = Pick<RequestService, "submit" | "onNotices" | "lateMs" | "clockOffsetMs">;

export class RequestService implements Service {
  /** Until the API replaces it, the node has no handlers. */
  onNotices = (notices: readonly Notice[]): void => {
    const runs = notices.filter((notice) => notice[0] === "run");
    this.submit(runs.map(([, job]) => ["answer", job, new Uint8Array(0), "no-handler"]));
  };
  /** The API's monotonic clock minus the machine's. */
  clockOffsetMs = 0;
  readonly #host: Host;
  readonly #machine: Requests;
  readonly #stopped = new AbortController();

  constructor(host: Host) {
    this.#host = host;
    this.#machine = host.scope.find(Requests)!;
  }

  submit(commands: readonly Command[]): void {
    if (this.#stopped.signal.aborted) return;
    if (this.#machine.deferred?.push(commands)) return;
    this.#host.scope.run(Requests, (machine, now) => {
      for (const command of commands) machine.carryOut(command, now);
    });
  }

  /** The time that a request may have spent unread in its socket. */
  lateMs(now: number): number {
    return this.#host.machine.lateness.usualMs(now);
  }

  onEvent({ type }: ExtensionEvent): void {
    if (type === "requests") this.onNotices(this.#machine.takeNotices());
  }

  async handOver(): Promise<void> {
    const machine = this.#machine;
    const { time } = this.#host.platform.scheduler;
    const { signal } = this.#stopped;
    if (signal.aborted) return;
    this.#host.scope.run(Requests, () => machine.beginLeaving());
    const began = time.now();
    // The last writes need the other half of the time.
    const limitMs = () => Math.min(LEAVE_WRITE_MS, (this.#host.machine.serf.leaveLimit.announceAt - began) / 2);
    while (machine.isReplying && time.now() < began + limitMs() && !signal.aborted)
      await pause(time, LEAVE_POLL_MS, signal);
  }

  stop(): void {
    this.#stopped.abort();
  }
}
