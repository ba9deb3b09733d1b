import { createNode } from "hearsay";

/** The node of this process. It is kept in a global, because Next.js runs this file again for other bundles and after a save. */
export function getNode() {
  globalThis.hearsay ??= createNode({
    bind: process.env.HEARSAY_BIND ?? "0.0.0.0:7946-7961",
    seeds: process.env.SEEDS?.split(","),
    keys: [process.env.HEARSAY_ENCRYPT_KEY], // make one with: npx hearsay keygen
  });
  return globalThis.hearsay;
}

/** Joins the pool, and leaves it at the end of the process. */
export async function start() {
  const node = await getNode();
  // Without NEXT_MANUAL_SIG_HANDLE, Next.js can end the process before the leave has been sent.
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => node.leave().finally(() => process.exit()));
  await node.ready();
}
