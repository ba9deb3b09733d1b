/** Calls of the node that come too late for its leave. Their errors must not end the process before its data has moved. */

import { NodeError } from "@hearsay/node/api/errors";
import { warnOnce } from "@hearsay/node/log/process-warning";
import { isAbortBy } from "./aborts.ts";

/** Returns whether the error comes from a late call, and warns if so. */
export function excuseLateCall(error: unknown): boolean {
  if (!(error instanceof NodeError) || (error.code !== "LEFT" && error.code !== "CLOSED")) return false;
  const advice = "run loops and timers in the option work of run(), and end them when its signal fires";
  warnOnce("HEARSAY_STOP", `a call of the node failed with ${error.code} during shutdown; ${advice}`);
  return true;
}

/** From now on, neither a late call ends the process, nor an aborted call that `work` has not awaited. */
export function tolerateLateCalls(stop: AbortSignal): void {
  intercept("unhandledRejection", stop, (error) => void Promise.reject(error));
  intercept("uncaughtException", stop, (error) =>
    process.nextTick(() => {
      throw error;
    }),
  );
}

function intercept(event: string, stop: AbortSignal, raiseAgain: (error: unknown) => void): void {
  // A later listener would not count the program's one-time listeners, which are removed when they run.
  (process as NodeJS.EventEmitter).prependListener(event, function listener(error: unknown) {
    if (isAbortBy(stop, error) || excuseLateCall(error) || process.listenerCount(event) > 1) return;
    // Without a listener, the runtime treats the error as usual.
    process.off(event, listener);
    raiseAgain(error);
  });
}
