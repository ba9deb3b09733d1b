/**
 * The program of an isolated node's worker thread: in this repository the file `worker.js` in the same folder. In the published
 * package the build replaces this module by one that contains the whole program as text, because a bundled program has no
 * separate file.
 */

import type { WorkerProgram } from "@hearsay/node/isolate/worker-port";

export function workerProgram(): Promise<WorkerProgram> {
  return Promise.resolve({ source: new URL("./worker.js", import.meta.url), isText: false });
}
