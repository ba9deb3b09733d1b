/**
 * Encodes and decodes tags: names and values that a member sets about itself. They travel in the metadata of memberlist's alive
 * message.
 */
import { encodeUtf8, Reader, readUtf8Lossy, Writer } from "@hearsay/wire";
import { SerfError } from "./errors.ts";

export type Tags = Readonly<Record<string, string>>;

/** First byte of metadata that holds a map. Any other metadata is the value of the tag `role`. */
const mapMark = 0xff;
/** As in memberlist (`net.go MetaMaxSize`). */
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
 * @param wanted ASCII names. If given, the other entries of a map are skipped
 */
export function decodeTags(meta: Uint8Array, wanted?: readonly string[]): Record<string, string> {
  if (meta.length === 0 || meta[0] !== mapMark) return { role: readUtf8Lossy(meta, 0, meta.length) };
  return wanted ? pickTags(new Reader(meta, 1), wanted) : readTags(new Reader(meta, 1));
}

const decoded = new WeakMap<Uint8Array, Tags>();

/** The tags of a listed member, whose metadata never changes. They are decoded once, and all callers share the result. */
export function tagsOf({ meta }: { readonly meta: Uint8Array }): Tags {
  let tags = decoded.get(meta);
  if (!tags) decoded.set(meta, (tags = decodeTags(meta)));
  return tags;
}

/** Reads a map of strings; empty for nil. Stops at the first malformed entry. */
export function readTags(reader: Reader): Record<string, string> {
  const tags: Record<string, string> = {};
  const count = reader.map();
  for (let i = 0; i < count; i++) {
    const key = readSharedText(reader);
    const value = readSharedText(reader);
    if (reader.failure) break;
    setTag(tags, key, value);
  }
  return tags;
}

function pickTags(reader: Reader, wanted: readonly string[]): Record<string, string> {
  const tags: Record<string, string> = {};
  const count = reader.map();
  for (let i = 0; i < count && !reader.failure; i++) {
    const place = reader.key(wanted);
    if (place >= 0) {
      const value = readSharedText(reader);
      if (!reader.failure) tags[wanted[place]!] = value;
    } else {
      const length = reader.blobHead();
      if (length > 0) reader.offset += length;
    }
  }
  return tags;
}

/** Recent texts, by a hash of their bytes. Most members have the same names of tags, and many equal values. */
const recentTexts = new Array<string>(256).fill("");

/** As `Reader.textLossy`. A recent ASCII text is not decoded again, and takes no further memory. */
function readSharedText(reader: Reader): string {
  const length = reader.blobHead();
  if (length <= 0) return "";
  const { bytes, offset } = reader;
  reader.offset += length;
  if (length > maxTagBytes) return readUtf8Lossy(bytes, offset, reader.offset);
  const slot = (7 * bytes[offset]! + 31 * bytes[offset + length - 1]! + 67 * length) % recentTexts.length;
  const recent = recentTexts[slot]!;
  let equal = 0;
  while (equal < length && bytes[offset + equal]! < 0x80 && recent.charCodeAt(equal) === bytes[offset + equal]) equal++;
  if (equal < length || recent.length > length) recentTexts[slot] = readUtf8Lossy(bytes, offset, reader.offset);
  return recentTexts[slot]!;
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
