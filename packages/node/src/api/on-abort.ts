/**
 * Listens to an optional `AbortSignal`. The HTTP client adds its listeners itself: its bundle must stay a single file, which a
 * browser can load.
 */

/** Removes the listener of `onAbort`. Further calls have no effect. */
export type StopListening = () => void;

/** The callers share one listener of each signal, because Node.js takes linear time to add one, and warns of more than ten. */
const shared = new WeakMap<AbortSignal, { readonly listeners: Set<() => void>; readonly callAll: () => void }>();

function share(signal: AbortSignal) {
  const listeners = new Set<() => void>();
  const callAll = () => {
    for (const listener of listeners) listener();
    listeners.clear();
  };
  return shared.set(signal, { listeners, callAll }).get(signal)!;
}

/**
 * Calls `listener` when the signal fires. A signal that has fired already never calls it, so the caller checks `aborted` first.
 * The caller stops listening when its work ends: a signal can live much longer than the work, and would keep it in memory.
 * @param listener must not throw
 */
export function onAbort(signal: AbortSignal | undefined, listener: () => void): StopListening {
  if (!signal || signal.aborted) return () => {};
  const { listeners, callAll } = shared.get(signal) ?? share(signal);
  if (listeners.size === 0) signal.addEventListener("abort", callAll, { once: true });
  listeners.add(listener);
  return () => {
    if (listeners.delete(listener) && listeners.size === 0) signal.removeEventListener("abort", callAll);
  };
}
