/** Validates the values of settings. Files and flags use the same functions, so that a wrong value gives the same error in both. */
import { shortened, show } from "@hearsay/node/api/errors";
import { keyBytes } from "@hearsay/node/keys/encryption-key";
import { enumeration } from "../cli/output.ts";
import { parseDuration } from "../duration.ts";
import { LOG_LEVELS, parseLogLevel } from "../log/level.ts";
import { SERF_PROTOCOL, SERF_PROTOCOL_MIN } from "../version.ts";
import { ConfigError } from "./config.ts";
import { HandlerSpecError, parseHandlerSpec } from "./handler-spec.ts";
import { type AgentSetting, isSecret, type SettingValues } from "./settings.ts";

/** `where` names the setting in errors: `"profile"` in a file, `-profile` as a flag. */
type Read<T> = (where: string, value: unknown, setting: AgentSetting) => T;

const text = (where: string, value: unknown, path: readonly string[] = []): string => {
  if (typeof value === "string") return value;
  throw new ConfigError(`${where} must be a string, received ${show(value)}`, { path });
};

const onOff: Read<boolean> = (where, value) => {
  if (typeof value === "boolean") return value;
  throw new ConfigError(`${where} must be true or false, received ${show(value)}`);
};

const list: Read<readonly string[]> = (where, value, { word }) => {
  if (word !== undefined && value === word) return [word];
  const wrong = Array.isArray(value) ? value.findIndex((item) => typeof item !== "string") : 0;
  if (Array.isArray(value) && wrong < 0) return value;
  throw new ConfigError(`${where} must be an array of strings, received ${show(value)}`, { path: [wrong] });
};

const duration: Read<number> = (where, value) => {
  const ms = typeof value === "string" ? parseDuration(value) : undefined;
  if (ms !== undefined) return ms;
  throw new ConfigError(`${where} must be a duration such as "30s" or "1h30m", received ${show(value)}`);
};

/** Accepts text as well, because flag values are text. */
function integer(where: string, value: unknown): number {
  const number = typeof value === "string" && /^-?\d+$/.test(value) ? Number(value) : value;
  if (typeof number === "number" && Number.isInteger(number)) return number;
  throw new ConfigError(`${where} must be an integer, received ${show(value)}`);
}

const count: Read<number> = (where, value) => {
  const number = integer(where, value);
  if (number >= 0) return number;
  throw new ConfigError(`${where} must be 0 or more, received ${number}`);
};

const choice: Read<string> = (where, value, { key, choices = [] }) => {
  const word = text(where, value);
  if (choices.includes(word.toLowerCase())) return word.toLowerCase();
  const what = key.replace("_", " ");
  throw new ConfigError(`${where}: Unknown ${what}: ${shortened(word)}. It must be ${enumeration(choices, "or")}`);
};

const level: Read<SettingValues["level"]> = (where, value) => {
  const logLevel = parseLogLevel(text(where, value));
  if (logLevel !== undefined) return logLevel;
  throw new ConfigError(
    `${where}: Invalid log level: ${shortened(String(value))}. Valid log levels are: [${LOG_LEVELS.join(" ")}]`,
  );
};

const protocol: Read<number | undefined> = (where, value) => {
  const version = integer(where, value);
  // As in Serf, 0 means the default version.
  if (version === 0) return undefined;
  if (version >= SERF_PROTOCOL_MIN && version <= SERF_PROTOCOL) return version;
  const what = version > SERF_PROTOCOL ? "high" : "low";
  const range = `[${SERF_PROTOCOL_MIN}, ${SERF_PROTOCOL}]`;
  throw new ConfigError(`${where}: Protocol version '${version}' too ${what}. Must be in range: ${range}`);
};

const tags: Read<SettingValues["tags"]> = (where, value) => {
  const read = ([key, tag]: [string, unknown]) => [key, text(`${where}: ${show(key)}`, tag ?? "", [key])];
  return Object.fromEntries(Object.entries(objectOf(where, value, "an object of strings")).map(read));
};

/** @throws ConfigError */
export function objectOf(where: string, value: unknown, what = "an object"): object {
  if (typeof value === "object" && value !== null && !Array.isArray(value)) return value;
  throw new ConfigError(`${where} must be ${what}, received ${show(value)}`);
}

const handlers: Read<SettingValues["handlers"]> = (where, value, setting) => {
  try {
    return list(where, value, setting).map(parseHandlerSpec);
  } catch (error) {
    if (error instanceof HandlerSpecError) throw new ConfigError(`${where}: ${error.message}`);
    throw error;
  }
};

/**
 * Errors do not quote the key: it may be a real key with one character missing. An empty `-encrypt` is an error, unlike in
 * Serf: its usual cause is an unset shell variable, and the agent would run without encryption.
 */
const encryptionKey: Read<string | undefined> = (where, value) => {
  if (value === "" && !where.startsWith("-")) return undefined;
  const key = text(where, value);
  const { length } = decodeKey(key, where);
  if (length === 16 || length === 24 || length === 32) return key;
  throw new ConfigError(
    `${where}: Invalid encryption key: key size must be 16, 24 or 32 bytes, not ${length}; generate one with "hearsay keygen"`,
  );
};

function decodeKey(key: string, where: string): Uint8Array {
  try {
    const bytes = keyBytes("encryptKey", key);
    if (bytes.length > 0) return bytes;
  } catch {
    // The error below names the flag or file.
  }
  throw new ConfigError(`${where}: Invalid encryption key: not base64; generate one with "hearsay keygen"`);
}

/** Ignores an empty text: configuration templates and Go's JSON encoder write one for a missing value. */
const unlessEmpty =
  <T>(read: Read<T>): Read<T | undefined> =>
  (where, value, setting) =>
    value === "" ? undefined : read(where, value, setting);

const READERS: { readonly [K in keyof SettingValues]: Read<SettingValues[K] | undefined> } = {
  text: unlessEmpty((where, value) => text(where, value)),
  choice: unlessEmpty(choice),
  switch: onOff,
  duration: unlessEmpty(duration),
  count,
  size: (where, value, setting) => count(where, value, setting) || undefined,
  protocol,
  level: unlessEmpty(level),
  encryptionKey,
  list,
  tags,
  handlers,
};

/**
 * The value of a setting, of the type that its kind has in `SettingValues`. Undefined: the value says nothing.
 * @throws ConfigError
 */
export function readValue(setting: AgentSetting, where: string, value: unknown): unknown {
  // The errors of the readers quote the value.
  if (isSecret(setting) && typeof value !== "string") throw new ConfigError(`${where} must be a string`);
  return READERS[setting.kind](where, value, setting);
}
