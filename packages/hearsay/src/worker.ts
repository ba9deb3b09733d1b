/** The program of the worker thread of an isolated node. */

import { parentPort, workerData } from "node:worker_threads";
import type { WorkerStart } from "@hearsay/node/isolate/protocol";
import { WorkerHost } from "@hearsay/node/isolate/worker-host";
import { features } from "./features.ts";

if (parentPort) new WorkerHost(parentPort, workerData as WorkerStart, features);
