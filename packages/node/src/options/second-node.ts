/**
 * Warns of a second unnamed node in one port range of one process. A development server that runs a changed module again would otherwise add
 * a member with each save.
 */

import type { Health } from "../api/api.ts";
import { warnOnce } from "../log/process-warning.ts";

type Node = { readonly name: string; health(): Health };

/** By the option `bind`. All copies of the library share it. */
const key = Symbol.for("hearsay.unnamedNodes");
type Process = { [key]?: Map<string, WeakRef<Node>> };

export function noteUnnamedNode(bind: string, node: Node): void {
  const nodes = ((process as Process)[key] ??= new Map());
  const earlier: Node | undefined = nodes.get(bind)?.deref();
  if (!earlier || earlier.health().reasons.some(({ code }) => code === "leaving" || code === "failed")) {
    nodes.set(bind, new WeakRef(node));
    return;
  }
  warnOnce(
    "HEARSAY_SECOND_NODE",
    `this process created a second node in the port range ${bind} while ${earlier.name} is still running, possibly after a hot reload; ` +
      "keep one node with `await (globalThis.hearsay ??= createNode(options))` (docs/guides/nextjs.md), or give each node a name",
  );
}
