/** Scopes of calls, and whether a node can reach their receivers. */

import type { WideScope } from "@hearsay/mesh/scope-names";
import { levelsError, NodeError } from "@hearsay/node/errors";
import type { Scope } from "@hearsay/node/serf-api";

/**
 * @param place of the node. Undefined: it knows no other zones
 * @throws NodeError UNSUPPORTED
 */
export function requireScope(scope: Scope = "zone", place: { readonly region: string | undefined } | undefined): void {
  if (scope === "zone") return;
  if (place === undefined) throw levelsError();
  if (scope === "region" && place.region === undefined) throw regionError();
}

/** For calls that concern a region, on a node that has none. */
export function regionError(): NodeError {
  return new NodeError("UNSUPPORTED", "this node has no region: set the option levels.region, or -region of an agent");
}

export function isWide(scope: Scope | undefined): scope is WideScope {
  return scope === "region" || scope === "all";
}
