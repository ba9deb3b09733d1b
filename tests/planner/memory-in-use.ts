/** Measures the heap and the array buffers of this process after garbage collections. */
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

setFlagsFromString("--expose-gc");
// Garbage collections then release array buffers at once, and not later in another thread.
setFlagsFromString("--no-concurrent-array-buffer-sweeping");
const collect = runInNewContext("gc") as () => void;

/** Memory in use, once it no longer falls: V8 removes the code of earlier tests only after some collections. */
export function memoryInUse(): number {
  let least = Number.POSITIVE_INFINITY;
  for (let steady = 0; steady < 8; steady++) {
    collect();
    const { heapUsed, arrayBuffers } = process.memoryUsage();
    const bytes = heapUsed + arrayBuffers;
    if (bytes < least - 1000) steady = -1;
    least = Math.min(least, bytes);
  }
  return least;
}
