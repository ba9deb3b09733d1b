/** The contract with the supervisor of this process, such as Docker, PM2 or the primary of node:cluster: signals and time limits. */

import cluster from "node:cluster";
import { constants } from "node:os";

/** npm forwards a signal that the terminal has also sent to the whole process group. Signals within this time count as one: ms. */
const REPEAT_MS = 1000;
const DISCONNECT_POLL_MS = 250;
/** Default times from the signal to SIGKILL: ms. */
const PM2_KILL_MS = 1600;
const DOCKER_KILL_MS = 10_000;

/** Nine tenths of the time after which the supervisor kills the process. PM2 passes its settings as variables. */
export function defaultTimeoutMs({ pm_id, kill_timeout, PM2_KILL_TIMEOUT }: NodeJS.ProcessEnv): number {
  return 0.9 * (pm_id === undefined ? DOCKER_KILL_MS : Number(kill_timeout) || Number(PM2_KILL_TIMEOUT) || PM2_KILL_MS);
}

/** Resolves at the first request to stop. A second signal ends the process. */
export function stopRequested(): Promise<void> {
  return new Promise((resolve) => {
    let signalledAt: number | undefined;
    for (const signal of ["SIGINT", "SIGTERM"] as const) {
      process.on(signal, () => {
        signalledAt ??= performance.now();
        if (performance.now() - signalledAt > REPEAT_MS) process.exit(128 + constants.signals[signal]);
        resolve();
      });
    }
    const { worker } = cluster;
    process.prependListener("disconnect", () => {
      // Otherwise node:cluster ends a worker at once when its primary has ended.
      if (worker) worker.exitedAfterDisconnect = true;
      resolve();
    });
    // After `worker.disconnect()` the event waits for all connections to end, and a WebSocket never does.
    if (worker) setInterval(() => worker.exitedAfterDisconnect && resolve(), DISCONNECT_POLL_MS).unref();
  });
}
