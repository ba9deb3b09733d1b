// Compiled with exactOptionalPropertyTypes.
import { createNode, type HearsayNode, type NodeOptions, type OrUndefined, type RequestOptions } from "hearsay";
import { createClient } from "hearsay/client";
import { expressStore } from "hearsay/rate-limit";
import { createTestPool } from "hearsay/testing";

declare const text: string | undefined;
declare const count: number | undefined;
declare const signal: AbortSignal | undefined;

const options: OrUndefined<NodeOptions> = { name: text, config: { probeIntervalMs: count }, files: { folder: text } };
const node = await createNode({ ...options, seeds: text?.split(","), state: { maxValueBytes: count }, signal });
await node.request("a", "b", 1, { timeoutMs: count, signal });
await node.forceLeave("a", { prune: undefined });
expressStore(node, { prefix: text });
createClient("http://agent.invalid", { token: text });
const pool = await createTestPool({ nodes: [{ name: text }], seed: count });
export const nodes: readonly HearsayNode[] = pool.nodes;

// @ts-expect-error: a tag needs a value
await createNode({ tags: { role: text } });
// @ts-expect-error: a required option needs a value
await createTestPool({ nodes: undefined });
// @ts-expect-error: no such setting
await createNode({ config: { probeInterval: 1 } });

/** Programs read the types of options without `undefined`. */
export function read(given: RequestOptions, all: Required<NodeOptions>): [number, string, RequestInit] {
  return [{ timeoutMs: 1, ...given }.timeoutMs, all.name, given];
}
