/** Reads encryption keys from options, flags, configuration, keyring files and RPC. No error message contains a key. */

import { types } from "node:util";
import { NodeError } from "../api/errors.ts";

const KEYGEN = "generate a key with: hearsay keygen";

/** For options that are read after their call has returned, when the caller may have wiped its keys. Invalid keys pass unchanged. */
export function withCopiedKeys<O extends { readonly keys?: unknown }>(options: O): O {
  if (!Array.isArray(options.keys)) return options;
  return {
    ...options,
    keys: options.keys.map((key: unknown) => (types.isUint8Array(key) ? new Uint8Array(key) : key)),
  };
}

/** @throws NodeError BAD_KEY */
export function checkKeys(option: string, keys: unknown): Uint8Array[] {
  if (!Array.isArray(keys)) {
    throw new NodeError("BAD_KEY", `${option} must be an array of Uint8Arrays or base64 strings, primary key first`, {
      option,
    });
  }
  return keys.map((key: unknown, i) => {
    const where = `${option}[${i}]`;
    if (key !== undefined && key !== "") return checkKey(option, key, where);
    const remedy = `if the key comes from an environment variable, set that variable; ${KEYGEN}`;
    throw new NodeError("BAD_KEY", `${where} is ${key === "" ? "empty" : "undefined"}; ${remedy}`, { option });
  });
}

/**
 * As `checkKeys`, for one key.
 * @param where name of the key in the error message
 */
export function checkKey(option: string, key: unknown, where: string = option): Uint8Array {
  const bytes = keyBytes(option, key, where);
  if (bytes.length !== 16 && bytes.length !== 24 && bytes.length !== 32) {
    const received = `${bytes.length} bytes${typeof key === "string" ? " after decoding base64" : ""}`;
    const message = `${where} must be 16, 24 or 32 bytes long, received ${received}; ${KEYGEN}`;
    throw new NodeError("BAD_KEY", message, { option });
  }
  return bytes;
}

/**
 * A copy of a key of any length. Accepts standard and URL-safe base64, with or without padding, and ignores white space in it.
 */
export function keyBytes(option: string, key: unknown, where: string = option): Uint8Array {
  if (types.isUint8Array(key)) return Uint8Array.from(key);
  const text = typeof key === "string" ? key.replaceAll(/\s/g, "") : undefined;
  if (text === undefined || !/^[A-Za-z0-9+/_-]*={0,2}$/.test(text)) {
    const message = `${where} must be a Uint8Array or a base64 string; ${KEYGEN}`;
    throw new NodeError("BAD_KEY", message, { option });
  }
  return Uint8Array.from(Buffer.from(text, "base64"));
}
