/** Measures how long the machine has been suspended. The monotonic clock omits that time, and the system's uptime includes it. */
import os from "node:os";

/** Some systems report their uptime in whole seconds, so a smaller difference is no suspension: ms. */
const NOISE_MS = 2000;
/** The uptime is read again when the wall clock has moved this far, as in each suspension: ms. On Linux, that reads a file. */
const REREAD_MS = 1000;

/** The monotonic clock. Fake timers set `performance.now` back, which would count as a suspension. */
const runningMs = () => process.uptime() * 1000;

/** NaN: a sandbox hides the uptime. */
function uptimeMs(): number {
  try {
    return os.uptime() * 1000;
  } catch {
    return Number.NaN;
  }
}

/** Returns a function that reads the total time of the suspensions since this call: ms. Setting the wall clock adds nothing. */
export function measureSuspensions(): () => number {
  // With this order of the reads, here and below, a stall between two reads never counts as a suspension.
  const startedAt = runningMs();
  const offsetMs = uptimeMs() - startedAt;
  let totalMs = 0;
  let readAt = Number.NEGATIVE_INFINITY;
  return () => {
    const wallMs = Date.now();
    if (Math.abs(wallMs - readAt) < REREAD_MS) return totalMs;
    readAt = wallMs;
    const measuredMs = uptimeMs() - runningMs() - offsetMs;
    if (measuredMs > totalMs + NOISE_MS) totalMs = measuredMs;
    return totalMs;
  };
}
