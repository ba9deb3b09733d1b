/**
 * Decodes base64 keys by the same rules as Serf's agent (Go's `base64.StdEncoding`): standard alphabet, required padding, line
 * breaks skipped, unused bits ignored. `Buffer.from` alone would skip a mistyped character.
 */

const DIGIT = "(?:[A-Za-z0-9+/][\r\n]*)";
const PAD = "(?:=[\r\n]*)";
const GROUPS = `^[\r\n]*(?:${DIGIT}{4})*`;
const VALID = new RegExp(`${GROUPS}(?:${DIGIT}{3}${PAD}|${DIGIT}{2}${PAD}{2})?$`);
/** The text before the byte that Go's error names: a wrong character, or the start of an incomplete group. */
const BEFORE_ERROR = new RegExp(
  `${GROUPS}(?:${DIGIT}{3}${PAD}|${DIGIT}{2}${PAD}(?:${PAD}|$)|${DIGIT}{1,3}(?=[^A-Za-z0-9+/]))?`,
);

/** The decoded bytes, or Serf's error message, which clients print. */
export function decodeBase64(text: string): Uint8Array | string {
  if (VALID.test(text)) return Uint8Array.from(Buffer.from(text, "base64"));
  return `illegal base64 data at input byte ${BEFORE_ERROR.exec(text)![0].length}`;
}
