/**
 * UTF-8 for the wire, by the platform's `TextEncoder` and `TextDecoder`. Names are decoded strictly: a name that changes in a
 * JavaScript string would be the name of another member. Texts for people are decoded with replacement characters.
 */
import { equalBytes } from "@hearsay/core";

// Browsers and Node.js have these globals, but pure packages are compiled without the types of either.
declare const TextEncoder: new () => {
  encode(text: string): Uint8Array;
  encodeInto(text: string, target: Uint8Array): { written: number };
};
declare const TextDecoder: new (
  encoding: "utf-8",
  options: { ignoreBOM: boolean },
) => { decode(bytes: Uint8Array): string };

const encoder = new TextEncoder();
/** `ignoreBOM` keeps a leading U+FEFF as a part of the text, as Go does. */
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** Longest text that is encoded in `scratch`: UTF-16 units. For a name, `encode` takes five times as long as `encodeInto`. */
const maxScratchUnits = 1024;
/** A UTF-16 unit takes at most three bytes. */
const scratch = new Uint8Array(3 * maxScratchUnits);

/** Encodes the text into a new array. Unpaired surrogates become U+FFFD. */
export function encodeUtf8(text: string): Uint8Array {
  if (text.length > maxScratchUnits) return encoder.encode(text);
  return scratch.slice(0, encoder.encodeInto(text, scratch).written);
}

/** Number of bytes that `encodeUtf8` returns for this text. */
export function utf8Length(text: string): number {
  if (text.length > maxScratchUnits) return encoder.encode(text).length;
  return encoder.encodeInto(text, scratch).written;
}

/** Decodes `bytes[start..end)`; undefined if it is not well-formed UTF-8. */
export function readUtf8(bytes: Uint8Array, start: number, end: number): string | undefined {
  // `subarray` would make V8 move a short array out of its heap.
  const encoded = bytes.slice(start, end);
  const text = decoder.decode(encoded);
  // A decoder with `fatal` throws, which costs thirty times as much, and a peer can send a list of a million malformed names.
  return !text.includes("\ufffd") || equalBytes(encodeUtf8(text), encoded) ? text : undefined;
}

/** Same as `readUtf8`, but malformed bytes become U+FFFD. For log lines and error texts, never for names. */
export function readUtf8Lossy(bytes: Uint8Array, start = 0, end = bytes.length): string {
  return decoder.decode(bytes.slice(start, end));
}
