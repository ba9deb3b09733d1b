import { createNode } from "hearsay";
import { optionsFromEnv } from "hearsay/app";

/** The node of this process. It is kept in a global, because Next.js runs this file again for other bundles and after a save. */
export function getNode() {
  globalThis.hearsay ??= createNode(optionsFromEnv());
  return globalThis.hearsay;
}

/** Joins the pool, and leaves it at the end of the process. */
export async function start() {
  const node = await getNode();
  for (const signal of ["SIGINT", "SIGTERM"]) process.prependOnceListener(signal, () => leaveBeforeExit(node, signal));
  process.on("SIGHUP", () => process.emit("SIGTERM", "SIGTERM")); // also leave when the terminal closes
  await node.ready();
}

/** After a signal, Next.js finishes its requests and calls `process.exit`. It has no hook in between, so that call is delayed. */
function leaveBeforeExit(node, signal) {
  const exit = process.exit;
  process.exit = (code) => void node.leave().finally(() => exit(code));
  // With NEXT_MANUAL_SIG_HANDLE, no other listener may end the process.
  if (process.listenerCount(signal) === 0) process.exit();
}
