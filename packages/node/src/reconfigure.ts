/** Changes the options of a running node, for the reload of an agent. Not part of the public API. */

import type { BaseNode } from "./api/api.ts";
import type { BaseOptions } from "./api/options-api.ts";

export const reconfigureMethod = Symbol("reconfigure");

export interface Reconfigurable {
  [reconfigureMethod](options: BaseOptions): Promise<void>;
}

/**
 * Applies `seeds`, and the options that features can change while the node runs. Resolves when they are in force.
 * @param options all options of the node; the other ones must be as at its start
 * @throws NodeError BAD_OPTION, synchronously and before any change
 */
export function reconfigure<O extends BaseOptions>(
  node: BaseNode & Partial<Reconfigurable>,
  options: O,
): Promise<void> {
  return node[reconfigureMethod]?.(options) ?? Promise.resolve();
}
