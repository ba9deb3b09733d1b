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
