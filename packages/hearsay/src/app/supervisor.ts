/** The requests to stop that this process gets from its supervisor, such as Docker, PM2 or the primary of node:cluster. */

import cluster from "node:cluster";
import { constants } from "node:os";

/** npm forwards a signal that the terminal has also sent to the whole process group. Signals within this time count as one: ms. */
const REPEAT_MS = 1000;
/** Interval at which a worker of `node:cluster` checks whether the primary has disconnected it: ms. Its stop can begin this much late. */
const DISCONNECT_POLL_MS = 250;

/** Resolves at the first request to stop. */
export function stopRequested(): Promise<void> {
  return new Promise((resolve) => {
    onSignal(resolve);
    // Only under PM2: the first listener takes the messages that Node.js has queued for the program.
    if (process.env.pm_id !== undefined) process.on("message", (message) => message === "shutdown" && resolve());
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

/**
 * Reports the first signal. A second signal ends the process. If the first one had another listener, one repeat is ignored: Apollo
 * Server and terminus raise the signal again after their own shutdown.
 */
function onSignal(report: () => void): void {
  let signalledAt: number | undefined;
  let expectsRepeat = false;
  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    // Deno does not prepend listeners of signals, so a listener of `once` may have run and gone already.
    let hasLostListener = false;
    process.on("removeListener", (event) => {
      if (event !== signal) return;
      hasLostListener = true;
      process.nextTick(() => (hasLostListener = false));
    });
    process.prependListener(signal, () => {
      if (signalledAt === undefined) {
        signalledAt = performance.now();
        expectsRepeat = hasLostListener || process.listenerCount(signal) > 1;
        report();
      } else if (performance.now() - signalledAt > REPEAT_MS) {
        if (!expectsRepeat) process.exit(128 + constants.signals[signal]);
        expectsRepeat = false;
      }
    });
  }
}
