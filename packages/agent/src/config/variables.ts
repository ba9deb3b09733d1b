/** The agent's environment variables. Each applies only if no flag or configuration file has its setting. */
import { isInsecure as isInsecureValue } from "@hearsay/node/options/variables";
import { type AgentConfig, ConfigError, type ConfigLayer } from "./config.ts";
import { readValue } from "./setting-values.ts";
import { agentSettings } from "./settings.ts";

export type Environment = Readonly<Record<string, string | undefined>>;

/**
 * The settings that variables add to these layers.
 * @throws ConfigError
 */
export function variableLayer(env: Environment, layers: readonly ConfigLayer[]): ConfigLayer {
  const lacks = (...names: readonly (keyof AgentConfig)[]) =>
    layers.every((layer) => names.every((name) => (layer[name] ?? "") === ""));
  return {
    ...(lacks("encryptKey", "keyringFile") && { encryptKey: variableKeys(env)[0] }),
    ...(lacks("rpcAuth") && { rpcAuth: env.HEARSAY_RPC_AUTH }),
    ...(lacks("insecure") && { insecure: isInsecure(env) }),
  };
}

/**
 * `insecure` announces a pool without a key, from which a key that was exported for another program would silently split the agent.
 * While a pool is being encrypted, a verify setting is off, and the agent needs both.
 * @param variables the result of `variableLayer`
 * @throws ConfigError
 */
export function checkVariableKey(variables: ConfigLayer, config: AgentConfig): void {
  if (variables.encryptKey === undefined || !config.insecure) return;
  if (!config.encryptVerifyIncoming || !config.encryptVerifyOutgoing) return;
  throw new ConfigError(
    "HEARSAY_ENCRYPT_KEY and -insecure are both set, and the key would cut this agent off from members without a key; " +
      'for a pool without a key, unset HEARSAY_ENCRYPT_KEY; otherwise remove -insecure (or HEARSAY_INSECURE), or put the key into "encrypt_key"',
  );
}

/**
 * The keys of `HEARSAY_ENCRYPT_KEY`, primary first. `docker run --env-file` passes quotes and spaces on.
 * @throws ConfigError
 */
export function variableKeys({ HEARSAY_ENCRYPT_KEY: text = "" }: Environment): readonly string[] {
  const keys = text.match(/[^\s"',]+/g) ?? [];
  for (const key of keys) readValue(agentSettings.encryptKey, "HEARSAY_ENCRYPT_KEY", key);
  return keys;
}

/** @throws ConfigError */
export function isInsecure(env: Environment): boolean {
  try {
    return isInsecureValue(env.HEARSAY_INSECURE);
  } catch (cause) {
    throw new ConfigError((cause as Error).message, { cause });
  }
}
