/** Changes the options of a running node, for the reload of an agent. Not part of the public API. */
import type { HearsayNode, NodeOptions } from "hearsay/api";

export const reconfigureMethod = Symbol("reconfigure");

export interface Reconfigurable {
  [reconfigureMethod](options: NodeOptions): Promise<void>;
}

/**
 * Applies `seeds`, `memberKeys`, `revokedKeys`, `unsignedMembers`, `rolloutOperators` and `files.publishers`. Resolves when they are in force.
 * @param options all options of the node; the other ones must be as at its start
 * @throws NodeError BAD_OPTION, synchronously and before any change
 */
export function reconfigure(node: HearsayNode & Partial<Reconfigurable>, options: NodeOptions): Promise<void> {
  return node[reconfigureMethod]?.(options) ?? Promise.resolve();
}
