/** `hearsay identity init` and `issue`: key pairs and admission tickets for signed claims. They need no agent. */

import { type Call, CommandError, UsageError } from "@hearsay/agent/cli/spec";
import { parseDuration } from "@hearsay/agent/duration";
import { NodeError } from "@hearsay/node/api/errors";
import { initIdentity, issueAdmission } from "../node/authority.ts";
import { isPublicKey } from "../node/ed25519.ts";

const DEFAULT_VALID = "720h";

export const init = (call: Call): Promise<number> => print(call, () => initIdentity(call.args[0]!));

export async function issue(call: Call): Promise<number> {
  const [name, key] = call.args as [string, string];
  const authority = call.flags.text("authority");
  if (authority === undefined)
    throw new UsageError("-authority is required; specify the identity file of the pool's authority");
  if (name === "" || Buffer.byteLength(name) > 255) throw new UsageError("NAME must be 1 to 255 bytes long");
  if (!isPublicKey(key)) throw new UsageError(`${key} is not a valid public key; see hearsay identity show`);
  const valid = call.flags.text("valid") ?? DEFAULT_VALID;
  const validMs = parseDuration(valid);
  if (!validMs) throw new UsageError(`-valid must be a duration such as 720h, received "${valid}"`);
  return print(call, () => issueAdmission(authority, name, key, Date.now() + validMs));
}

async function print({ io }: Call, result: () => Promise<string>): Promise<number> {
  io.out(`${await withFile(result)}\n`);
  return 0;
}

/** Uses an identity file. Its errors become CommandErrors. */
export async function withFile<T>(use: () => Promise<T>): Promise<T> {
  try {
    return await use();
  } catch (error) {
    if (error instanceof NodeError) throw new CommandError(error.message);
    throw error;
  }
}
