/**
 * Keeps the `AsyncLocalStorage` context of one caller away from other work. Timers and sockets inherit the context in which they are made,
 * but a node's timers and sockets serve all callers and the network.
 */

import { AsyncResource } from "node:async_hooks";

const empty = new AsyncResource("hearsay");
// This module may be loaded during a request, and Node.js has no call that leaves all contexts. A resource keeps them under these symbols.
for (const key of Object.getOwnPropertySymbols(empty))
  if (/kResourceStore|context_frame/.test(String(key))) Object.assign(empty, { [key]: undefined });

/** Runs a function in no context. Each call has a resource of its own, so that `enterWith` affects no later call. */
export function withoutContext<T>(run: () => T): T {
  return empty.runInAsyncScope(() => new AsyncResource("hearsay").runInAsyncScope(run));
}
