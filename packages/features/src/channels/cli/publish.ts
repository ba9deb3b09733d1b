/** `hearsay channel publish`: sends a message to all subscribers of a channel. */

import { isUtf8 } from "node:buffer";
import { withHearsayAgent } from "@hearsay/agent/cli/client/hearsay-agent";
import { readBytes, typedValue } from "@hearsay/agent/cli/client/typed-value";
import { scopeOf } from "@hearsay/agent/cli/scope";
import { type Call, UsageError } from "@hearsay/agent/cli/spec";
import { named } from "@hearsay/agent/cli/value-text";
import type { Scope } from "@hearsay/node/api/serf-api";
import type { JsonValue } from "../../state/node/state-api.ts";
import { CHANNEL_OPERATIONS } from "../operations.ts";

/** What an agent lacks that refuses the commands for channels. */
export function noChannels(scope: Scope): string {
  return scope === "zone" ? "does not support channels" : "does not support multiple zones";
}

export async function run(call: Call): Promise<number> {
  const [name, text = ""] = call.args as [string, string?];
  const isJson = call.flags.on("json");
  const value = text === "-" ? await readInput(isJson) : typedValue(text, isJson);
  const failing = `Error publishing to ${named(name)}`;
  const scope = scopeOf(call.flags.text("scope"));
  await withHearsayAgent(call, failing, noChannels(scope), (client) =>
    client.of(CHANNEL_OPERATIONS).publish({ name, value, scope }),
  );
  return 0;
}

/** Standard input, treated like a typed VALUE. */
async function readInput(isJson: boolean): Promise<JsonValue | Uint8Array> {
  const bytes = await readBytes("-", "255 KiB");
  if (isUtf8(bytes)) return typedValue(new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes), isJson);
  if (isJson) throw new UsageError("VALUE is not valid JSON: invalid UTF-8");
  return bytes;
}
