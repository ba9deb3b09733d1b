/**
 * Encodes and decodes tags: names and values that a member sets about itself. They travel in the metadata of memberlist's alive
 * message.
 */
import { encodeUtf8, Reader, readUtf8Lossy, Writer } from "@hearsay/wire";
import { SerfError } from "./errors.ts";

export type Tags = Readonly<Record<string, string>>;

/** First byte of metadata that holds a map. Any other metadata is the value of the tag `role`. */
const mapMark = 0xff;
export const maxTagBytes = 512;

/**
 * Encodes tags as metadata, names in byte order. Below Serf protocol 3 the metadata is only the value of `role`.
 * Throws SerfError "tags-too-long" if the result exceeds 512 bytes.
 */
export function encodeTags(tags: Tags, protocol = 5): Uint8Array {
  if (protocol < 3) return checkLength(encodeUtf8(tags.role ?? ""));
  return checkLength(new Writer().byte(mapMark).value(tags).finish());
}

/**
 * Decodes the tags in a member's metadata. Never fails: of a malformed map, the entries before the error are kept. Bytes that
 * are not UTF-8 become U+FFFD.
 */
export function decodeTags(meta: Uint8Array): Record<string, string> {
  if (meta.length === 0 || meta[0] !== mapMark) return { role: readUtf8Lossy(meta, 0, meta.length) };
  return readTags(new Reader(meta, 1));
}

/** Reads a map of strings; empty for nil. Stops at the first malformed entry. */
export function readTags(reader: Reader): Record<string, string> {
  const tags: Record<string, string> = {};
  const count = reader.map();
  for (let i = 0; i < count; i++) {
    const key = reader.textLossy();
    const value = reader.textLossy();
    if (!reader.ok) break;
    setTag(tags, key, value);
  }
  return tags;
}

/** A peer may name a tag `__proto__`, or like another inherited property, which an assignment may fail to create. */
export function setTag(tags: Record<string, string>, key: string, value: string): void {
  if (key in tags) Object.defineProperty(tags, key, { value, enumerable: true, writable: true, configurable: true });
  else tags[key] = value;
}

function checkLength(meta: Uint8Array): Uint8Array {
  if (meta.length <= maxTagBytes) return meta;
  throw new SerfError("tags-too-long", `Encoded length of tags exceeds limit of ${maxTagBytes} bytes`);
}
