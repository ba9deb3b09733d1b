/** Lets an operation wait for the first fetch (`node/first-fetch.ts`). Clients load this file, so it imports only types of the node. */
import type { FetchWait, firstFetchMethod, Needed } from "./node/first-fetch.ts";

/** Time for which an RPC client waits for a command that may wait for the fetch: ms. */
export const FETCH_LIMIT_MS = 50_000;

/** Resolves when the node has the data, or does not expect it soon. @throws NodeError ABORTED, LEFT, CLOSED */
export async function firstFetch(
  { node, signal }: { readonly node: object; readonly signal: AbortSignal },
  needed: Needed,
): Promise<void> {
  const wait: FetchWait[typeof firstFetchMethod] | undefined = Reflect.get(node, Symbol.for("hearsay.firstFetch"));
  await wait?.call(node, needed, signal);
}
