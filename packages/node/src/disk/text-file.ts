/**
 * Decodes text files that users write: configuration, tags, keys, scenarios. A file is UTF-8, unless its byte-order mark says
 * UTF-16. Other encodings are refused, because single-byte code pages cannot be distinguished.
 */

import { closeSync, openSync, readSync } from "node:fs";
import { getBOMEncoding } from "@exodus/bytes/encoding-lite.js";

/** An error in the content of a file. The message begins with `FILE:LINE:COLUMN: `. */
export class TextFileError extends Error {
  override readonly name = "TextFileError";

  constructor(file: string, text: string, offset: number, problem: string) {
    super(`${placeIn(file, text, offset)}: ${problem}`);
  }
}

/** Much more than any configuration or tags need. */
const MAX_FILE_BYTES = 1024 * 1024;

/**
 * Reads a file of at most 1 MiB. The file may be a pipe, whose size is unknown.
 * @throws TextFileError, or the system's error
 */
export function readSmallFile(file: string): Uint8Array {
  const buffer = Buffer.alloc(MAX_FILE_BYTES + 1);
  const descriptor = openSync(file, "r");
  try {
    for (let length = 0; length < buffer.length; ) {
      const added = readSync(descriptor, buffer, length, buffer.length - length, null);
      if (added === 0) return buffer.subarray(0, length);
      length += added;
    }
  } finally {
    closeSync(descriptor);
  }
  throw new TextFileError(file, "", 0, "the file is larger than 1 MiB; check that it is the right file");
}

/**
 * Returns the text without its byte-order mark.
 * @throws TextFileError
 */
export function decodeText(bytes: Uint8Array, file: string): string {
  const encoding = getBOMEncoding(bytes) ?? "utf-8";
  const text = new TextDecoder(encoding).decode(bytes);
  const refusal = (at: number, cause: string) => new TextFileError(file, text, at, `${cause}; save the file as UTF-8`);
  const nul = text.indexOf("\0");
  if (nul >= 0)
    throw refusal(nul, "unexpected null character, as in UTF-16 without a byte-order mark, UTF-32 or binary data");
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    throw refusal(text.indexOf("\ufffd"), `not valid ${encoding.toUpperCase()}`);
  }
}

/** `FILE:LINE:COLUMN`, counted from 1. Lines end with LF, CR LF or CR. */
export function placeIn(file: string, text: string, offset: number): string {
  const before = text.slice(0, offset).split(/\r\n|\n|\r/);
  return `${file}:${before.length}:${before.at(-1)!.length + 1}`;
}
