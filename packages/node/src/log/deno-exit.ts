/** Detects the ends of a process for which Deno emits no `exit`: `Deno.exit()`, an uncaught exception and an unhandled rejection. */

let isWatching = false;

/** Calls the listener just before such an end, and never for an error that the program handles. Only the first call has an effect. */
export function watchDenoExit(listener: () => void): void {
  if (isWatching || !process.versions.deno) return;
  isWatching = true;
  const scope = globalThis as unknown as EventTarget;
  scope.addEventListener("unload", listener);

  // A rejection arrives here only if no listener of `unhandledrejection` or `unhandledRejection` has handled it.
  process.on("uncaughtExceptionMonitor", (_, origin) => {
    const isHandled = process.listenerCount("uncaughtException") > 0 || process.hasUncaughtExceptionCaptureCallback();
    if (origin === "unhandledRejection" && !isHandled) listener();
  });

  // An exception is fatal unless a listener cancels the event `error`. Only the dispatch's result includes the listeners that come last.
  const dispatch = scope.dispatchEvent.bind(scope);
  scope.dispatchEvent = (event) => {
    const isUncancelled = dispatch(event);
    if (isUncancelled && event.type === "error" && event.cancelable) listener();
    return isUncancelled;
  };
}
