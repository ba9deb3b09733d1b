/** The token that a server of the agent requires if the settings have none. */
import { accountSecret } from "@hearsay/node/keys/account-secret";
import { ConfigError } from "./config.ts";
import { withFlagRemedies } from "./flag-words.ts";

/** @throws ConfigError if the account's secret file is unusable */
export function accountToken(server: "rpc" | "http"): string {
  try {
    return accountSecret(server);
  } catch (cause) {
    throw new ConfigError(withFlagRemedies((cause as Error).message), { cause });
  }
}
