/** The parts of the loopback rule that the node cannot check at its start: discovery by mDNS, and the seeds of a reload. */
import { beyondLoopback, loopbackHost } from "@hearsay/node/options/loopback-rule";
import { type AgentConfig, ConfigError, MissingSecretError } from "./config.ts";

/** Whether the agent stays on loopback and encrypts with its account's key. */
export function usesAccountKey({ encryptKey, keyringFile, insecure }: AgentConfig): boolean {
  return encryptKey === undefined && keyringFile === undefined && !insecure;
}

/** @throws ConfigError */
export function checkDiscoveryHasKey(config: AgentConfig): void {
  if (config.discover === undefined || !usesAccountKey(config)) return;
  throw new MissingSecretError(
    '-discover uses the local network, and no key is set; put a key from "hearsay keygen" into HEARSAY_ENCRYPT_KEY, ' +
      "use -join with a loopback address, or set -insecure if the pool has members without a key",
  );
}

/** @throws ConfigError */
export function checkReloadedSeeds(config: AgentConfig): void {
  const remote = config.retryJoin.find((seed) => loopbackHost(seed) === undefined);
  if (remote !== undefined && usesAccountKey(config)) throw new ConfigError(`-retry-join: ${beyondLoopback(remote)}`);
}
