// @ts-check
/**
 * An owner that keeps documents in memory, and saves them into shared keys in `onRelease`, for `confirmations.full.test.ts`. The argument is
 * the node's options as JSON. SIGTERM makes it leave.
 */
import { createNode } from "hearsay";

const tags = { role: "docs" };
const text = "x".repeat(10_000);
const node = await createNode({ ...JSON.parse(process.argv[2] ?? ""), tags });
/** @type {Map<string, number>} */
const open = new Map();

node.ring(tags).onRelease(async ({ isReleased }) => {
  for (const [id, edits] of [...open].filter(([id]) => isReleased(id))) {
    open.delete(id);
    await node.shared.set(id, { edits, text });
  }
});
node.handle("edit", (/** @type {string} */ id) => {
  const saved = /** @type {{ edits: number } | undefined} */ (node.shared.get(id));
  const edits = (open.get(id) ?? saved?.edits ?? 0) + 1;
  open.set(id, edits);
  return { edits, by: node.name };
});
node.handle("drain", () => node.ring(tags).drain());
process.on("SIGTERM", () => node.leave());
