/** Implements `node.keys` for a node in this thread and for the mirror of an isolated node. `ask` carries out the operation. */

import type { KeyOperation, KeyOperationResult } from "@hearsay/serf";
import type { KeyOptions, KeyRemovalOptions, KeyResult, PoolKeys } from "../api/serf-api.ts";
import { keyBytes } from "../keys/encryption-key.ts";
import { checkFlag, checkZoneOrAll } from "../options/call-checks.ts";
import { callOptions } from "../options/call-options.ts";

type AskForKeys = (
  operation: KeyOperation,
  key: Uint8Array | undefined,
  scope: "zone" | "all",
  isForced: boolean,
  signal: AbortSignal | undefined,
) => Promise<KeyResult>;

export function poolKeys(ask: AskForKeys): PoolKeys {
  const change = (operation: "install" | "use") => async (key: Uint8Array | string, options?: KeyOptions) => {
    const { scope, signal } = callOptions(`keys.${operation}`, options, ["scope", "signal"]);
    return ask(operation, keyBytes("key", key), checkZoneOrAll(scope), false, signal);
  };
  return {
    install: change("install"),
    use: change("use"),
    remove: async (key: Uint8Array | string, options?: KeyRemovalOptions) => {
      const { scope, force, signal } = callOptions("keys.remove", options, ["scope", "force", "signal"]);
      checkFlag("force", force);
      return ask("remove", keyBytes("key", key), checkZoneOrAll(scope), force === true, signal);
    },
    list: async (options?: KeyOptions) => {
      const { scope, signal } = callOptions("keys.list", options, ["scope", "signal"]);
      return ask("list", undefined, checkZoneOrAll(scope), false, signal);
    },
  };
}

/** Converts the protocol machine's result to the public `KeyResult`. */
export function keyResult(result: KeyOperationResult): KeyResult {
  const { nodes, responses, errors, error, silent } = result;
  return {
    ok: error === "",
    error,
    nodes,
    responses,
    errors,
    messages: Object.fromEntries(result.messages),
    silent: [...silent],
    keys: Object.fromEntries(result.keys),
    primaryKeys: Object.fromEntries(result.primaryKeys),
  };
}
