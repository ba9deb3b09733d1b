/** A test pool with request handlers, and functions that read the outcomes of calls. */
import type { HearsayNode, NodeError, RequestContext } from "hearsay";
import { createTestPool, type TestNodeOptions } from "hearsay/testing";
import { onTestFinished } from "vitest";

export const MiB = 1024 * 1024;
export const codeOf = (call: Promise<unknown>) =>
  call.then(
    () => "resolved",
    (error: NodeError) => error.code,
  );
export const tally = (codes: string[]) =>
  Object.fromEntries([...new Set(codes)].map((code) => [code, codes.filter((one) => one === code).length]));

/** `b` has the handlers `echo`, and `hold`, which replies when the test says so. */
export async function setUp(options: TestNodeOptions = {}) {
  const pool = await createTestPool({ disk: "memory", nodes: ["a", "b", "c"].map((name) => ({ ...options, name })) });
  onTestFinished(() => pool.close());
  const [a, b] = pool.nodes as [HearsayNode, HearsayNode];
  const held: { context: RequestContext; reply(value?: unknown): void }[] = [];
  b.handle("echo", (value) => value);
  b.handle("hold", (_, context) => new Promise((reply) => held.push({ context, reply })));
  /** Resolves to the code of the call's end, and the time until then. */
  const end = async (call: Promise<unknown>) => {
    const began = pool.now();
    return { code: await pool.until(codeOf(call)), ms: pool.now() - began };
  };
  const holding = (count = 1) => pool.until(() => held.length === count);
  return { pool, a, b, held, end, holding };
}
