/** A node with `isolate` whose worker runs in the thread of the test. It needs no build, and spies see both sides. */

import { MessageChannel, type Worker } from "node:worker_threads";
import type { HearsayNode, NodeOptions } from "hearsay/api";
import type { WorkerStart } from "../isolate/protocol.ts";
import { WorkerHost } from "../isolate/worker-host.ts";
import { WorkerPort } from "../isolate/worker-port.ts";
import { startNode } from "../node.ts";
import { features } from "./all-features.ts";

export function createMirroredNode(options: NodeOptions): Promise<HearsayNode> {
  return startNode(features, options, (settings, context) =>
    WorkerPort.open(features, { source: "", isText: true }, settings, context, startWorker),
  );
}

function startWorker(_: unknown, data: WorkerStart): Worker {
  const { port1: main, port2: worker } = new MessageChannel();
  new WorkerHost(worker, data, features);
  main.on("close", () => main.emit("exit", 0));
  return Object.assign(main, { terminate: () => main.close() }) as unknown as Worker;
}
