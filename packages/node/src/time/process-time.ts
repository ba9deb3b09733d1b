/** A monotonic clock that the main thread and the worker thread of `isolate` share. */

let offsetMs = 0;

/** In ms. */
export const processTime = (): number => offsetMs + process.uptime() * 1000;

/**
 * Sets this thread's clock forward to a time that another thread has read, and returns whether the clock was behind. On Bun and Deno,
 * the uptime of a worker begins at its creation.
 */
export function catchUpWith(otherTime: number): boolean {
  const behindMs = otherTime - processTime();
  if (behindMs > 0) offsetMs += behindMs;
  return behindMs > 0;
}
