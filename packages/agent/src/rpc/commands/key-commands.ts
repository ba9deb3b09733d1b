/**
 * The commands `install-key`, `use-key`, `remove-key` and `list-keys`, and with `-all` at the end those for all zones. Their answer always has
 * a body. A key that is not valid base64 is refused before any member is asked.
 */

import type { KeyOptions, KeyResult, PoolKeys } from "@hearsay/node/api/serf-api";
import { checkKey } from "@hearsay/node/keys/encryption-key";
import { field } from "@hearsay/wire";
import type { Answer } from "../messages/answer.ts";
import { serfText } from "../messages/errors.ts";
import { keyBody, NO_KEY_BODY } from "../messages/key-messages.ts";
import { decoder, decodeText } from "../messages/messages.ts";
import { decodeBase64 } from "./base64.ts";
import type { Command } from "./command.ts";

type KeyScope = NonNullable<KeyOptions["scope"]>;

const decodeForce = decoder(field.only("Force", field.bool));

export const KEY_COMMANDS: readonly (readonly [string, Command])[] = [
  ...commandsFor("zone", ""),
  // Not a field of the commands above: agents that do not know the field would change only the keys of their own zone.
  ...commandsFor("all", "-all"),
];

function commandsFor(scope: KeyScope, ending: string): readonly (readonly [string, Command])[] {
  const list: Command = {
    hasBody: false,
    run: ({ host, gone }) => outcome(() => host.node.keys.list({ scope, signal: gone }), true),
  };
  return [
    [`install-key${ending}`, changing("install", scope)],
    [`use-key${ending}`, changing("use", scope)],
    [`remove-key${ending}`, changing("remove", scope)],
    [`list-keys${ending}`, list],
  ];
}

function changing(change: Exclude<keyof PoolKeys, "list">, scope: KeyScope): Command {
  return {
    hasBody: true,
    async run({ host, gone }, body) {
      const key = readKey(decodeText(body, "Key"));
      if (typeof key === "string") return { error: key, body: NO_KEY_BODY };
      const forced = change === "remove" && decodeForce(body) && { force: true };
      return outcome(() => host.node.keys[change](key, { scope, ...forced, signal: gone }), false);
    },
  };
}

/** The key, or Serf's error message. Also accepts all forms of a key that flags, files and options accept. */
function readKey(text: string): Uint8Array | string {
  const strict = decodeBase64(text);
  if (typeof strict !== "string") return strict;
  try {
    return checkKey("key", text);
  } catch {
    return strict;
  }
}

async function outcome(run: () => Promise<KeyResult>, list: boolean): Promise<Answer> {
  try {
    const result = await run();
    return { error: result.error, body: keyBody(result, list) };
  } catch (error) {
    return { error: serfText(error), body: NO_KEY_BODY };
  }
}
