/**
 * Answers key queries: changes the keyring of this node, or lists it, and reports the result. Without a `KeyGuard`, any node that can
 * send encrypted messages may do this. A node without encryption has no keyring and answers with an error.
 */
import { toBase64 } from "../model/base64.ts";
import type { KeyOperation, KeyringPort, KeyUsage } from "../model/types.ts";
import { encodeKeyResponse, type KeyResponse, readKeyRequest } from "./key-messages.ts";

/** Serf's estimate of the size of one key in a response: bytes. */
const bytesPerKey = 25;

const noKeyring = "No keyring to modify (encryption not enabled)";
const emptyKeyring = "Keyring is empty (encryption not enabled)";

/**
 * Carries out the operation and returns the encoded response.
 * @param fits whether an encoded response of this many bytes is within the size limit
 * @param usage added to the response if it fits
 */
export function answerKeyQuery(
  operation: KeyOperation,
  payload: Uint8Array | null,
  keyring: KeyringPort | undefined,
  fits: (bytes: number) => boolean,
  sizeLimit: number,
  usage?: KeyUsage,
): Uint8Array {
  const key = readKeyRequest(payload)?.key;
  const response =
    operation === "list" ? listKeys(keyring, fits, sizeLimit) : changeKeys(operation, key, keyring, fits);
  if (usage) {
    // The response names no other keys: a removed key still decrypts recorded traffic.
    const named = response.keys ?? (key ? [toBase64(key)] : []);
    const keys = Object.fromEntries(Object.entries(usage.keys).filter(([used]) => named.includes(used)));
    const counted = encodeKeyResponse({ ...response, usage: { ...usage, keys } });
    if (fits(counted.length)) return counted;
  }
  return encodeKeyResponse(response);
}

function changeKeys(
  operation: Exclude<KeyOperation, "list">,
  key: Uint8Array | undefined,
  keyring: KeyringPort | undefined,
  fits: (bytes: number) => boolean,
): KeyResponse {
  const response: KeyResponse = { result: false, message: "", keys: null, primaryKey: "" };
  if (!key) response.message = "Invalid key request";
  else if (!keyring || keyring.keys().length === 0) response.message = keyring?.whyEmpty ?? noKeyring;
  else if (operation === "install" && key.length !== 16 && key.length !== 24 && key.length !== 32) {
    // Only `install` checks the size. As in Serf, the keyring handles the other operations: it has no key of such a size.
    response.message = "key size must be 16, 24 or 32 bytes";
  } else {
    try {
      keyring[operation](key.slice());
      response.result = true;
    } catch (error) {
      response.message = error instanceof Error ? error.message : String(error);
    }
  }
  while (!fits(encodeKeyResponse(response).length) && response.message.length > 0) {
    response.message = response.message.slice(0, response.message.length >> 1);
  }
  return response;
}

/** Lists as many keys as fit. A truncated list says so in its message. */
function listKeys(keyring: KeyringPort | undefined, fits: (bytes: number) => boolean, sizeLimit: number): KeyResponse {
  const keys = keyring?.keys().map(toBase64) ?? [];
  if (keys.length === 0) {
    return { result: false, message: keyring?.whyEmpty ?? emptyKeyring, keys: null, primaryKey: "" };
  }
  const atMost = Math.min(Math.floor(sizeLimit / bytesPerKey), keys.length);
  for (let count = atMost; count > 0; count--) {
    const message =
      count === keys.length ? "" : `truncated key list response, showing first ${count} of ${keys.length} keys`;
    const response = { result: true, message, keys: keys.slice(0, count), primaryKey: keys[0]! };
    if (fits(encodeKeyResponse(response).length)) return response;
  }
  return { result: false, message: "the key list exceeds the response size limit", keys: null, primaryKey: "" };
}
