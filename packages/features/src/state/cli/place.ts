/** Reads the flags that select keys: `-shared`, `-scope`, `-member`, `-prefix`. */

import { scopeOf } from "@hearsay/agent/cli/scope";
import { type Flags, UsageError } from "@hearsay/agent/cli/spec";
import type { Scope } from "@hearsay/node/api/serf-api";

export interface StateChoice {
  readonly shared: boolean;
  readonly scope: Scope;
  /** Default: the agent itself for single keys, all members for `list` and `watch`. */
  readonly member?: string;
  readonly prefix?: string;
}

/** Throws UsageError. */
export function readPlace(flags: Flags): StateChoice {
  const scope = scopeOf(flags.text("scope"));
  const shared = flags.on("shared") || scope !== "zone";
  const member = flags.text("member");
  const prefix = flags.text("prefix");
  if (shared && member !== undefined)
    throw new UsageError("-member cannot be combined with -shared, because shared keys have no owner");
  if (member === "") throw new UsageError("-member must not be empty");
  return { shared, scope, ...(member === undefined ? {} : { member }), ...(prefix === undefined ? {} : { prefix }) };
}
