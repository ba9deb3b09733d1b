/** `hearsay token`: prints a token of the account, for clients that cannot read the account's secret file. */
import { accountSecret } from "@hearsay/node/keys/account-secret";
import { type Call, CommandError, UsageError } from "../spec.ts";

export async function run({ args: [server], io }: Call): Promise<number> {
  if (server !== "rpc" && server !== "http")
    throw new UsageError(`the argument must be rpc or http, received "${server}"`);
  try {
    io.out(`${accountSecret(server)}\n`);
  } catch (cause) {
    throw new CommandError((cause as Error).message, { cause });
  }
  return 0;
}
