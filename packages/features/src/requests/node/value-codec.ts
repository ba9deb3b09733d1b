/**
 * The bytes of a value in a request or a reply. A value without bytes is the text of `encodeText`, and `undefined` is empty. Otherwise:
 *
 *     0x00, length of the text (uint32), text, all blocks in the order of the text
 */

import { NodeError } from "@hearsay/node/api/errors";
import { decodeText } from "@hearsay/node/values/decode";
import { encodeText, type Rules, tooLarge } from "@hearsay/node/values/encode";
import { isPlainJson } from "@hearsay/node/values/plain-json";

/** Deepest nesting of arrays and objects. */
const MAX_DEPTH = 500;
const HEAD_BYTES = 5;

/**
 * Encodes a value into new bytes.
 * @throws NodeError BAD_VALUE, VALUE_TOO_LARGE
 */
export function encodeValue(value: unknown, maxBytes: number, rules: Rules = "instances"): Buffer {
  const blocks: Uint8Array[] = [];
  const text = Buffer.from(
    isPlainJson(value, maxBytes)
      ? JSON.stringify(value)
      : encodeText(value, { rules, maxBytes, maxDepth: MAX_DEPTH, blocks }),
  );
  const bytes = blocks.length === 0 ? text : Buffer.concat([headOf(text), text, ...blocks]);
  if (bytes.length > maxBytes) throw tooLarge(maxBytes);
  return bytes;
}

function headOf(text: Buffer): Buffer {
  const head = Buffer.alloc(HEAD_BYTES);
  head.writeUInt32BE(text.length, 1);
  return head;
}

/**
 * Decodes the result of `encodeValue`. The value shares no memory with it.
 * @throws NodeError BAD_VALUE
 */
export function decodeValue(bytes: Uint8Array): unknown {
  if (bytes.length === 0) return undefined;
  const buffer = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  try {
    if (buffer[0] !== 0) return decodeText(buffer.toString(), MAX_DEPTH);
    const end = HEAD_BYTES + buffer.readUInt32BE(1);
    return decodeText(buffer.toString("utf8", HEAD_BYTES, end), MAX_DEPTH, buffer.subarray(end));
  } catch (cause) {
    throw new NodeError("BAD_VALUE", "the received value is malformed", { cause });
  }
}
