import { onAbort } from "../api/on-abort.ts";
import type { TimeSource } from "./scheduler.ts";

/** Resolves after this time, or as soon as the signal fires. Leaves no timer, so that a closed node keeps none. */
export function pause(time: TimeSource, ms: number, signal: AbortSignal): Promise<void> {
  if (signal.aborted) return Promise.resolve();
  return new Promise((resolve) => {
    const end = () => {
      time.clearTimer(timer);
      stopListening();
      resolve();
    };
    const timer = time.setTimer(end, ms);
    const stopListening = onAbort(signal, end);
  });
}

/**
 * The result of `work`, or the result of `late` if the work takes longer than `ms`.
 * @param keepsProcess see `TimeSource.setTimer`
 */
export function within<T>(
  time: TimeSource,
  ms: number,
  work: Promise<T>,
  late: () => T,
  keepsProcess = true,
): Promise<T> {
  let timer: unknown;
  const expired = new Promise<void>((resolve) => {
    timer = time.setTimer(resolve, ms, keepsProcess);
  });
  return Promise.race([work, expired.then(late)]).finally(() => time.clearTimer(timer));
}
