/**
 * Decodes text files that users write: configuration, tags, keys, scenarios. Editors save them as UTF-8 or UTF-16, with or
 * without a byte-order mark. Other encodings are refused, because single-byte code pages cannot be distinguished.
 */

/** An error in the content of a file. The message begins with `FILE:LINE:COLUMN: `. */
export class TextFileError extends Error {
  override readonly name = "TextFileError";

  constructor(file: string, text: string, offset: number, problem: string) {
    super(`${placeIn(file, text, offset)}: ${problem}`);
  }
}

/**
 * Returns the text without its byte-order mark.
 * @throws TextFileError
 */
export function decodeText(bytes: Uint8Array, file: string): string {
  const encoding = encodingOf(bytes);
  const text = new TextDecoder(encoding).decode(bytes);
  const nul = text.indexOf("\0");
  if (nul >= 0) throw new TextFileError(file, text, nul, "unexpected null character; is this a text file?");
  try {
    new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    const at = text.indexOf("\ufffd");
    if (encoding !== "utf-8") throw new TextFileError(file, text, at, "not valid UTF-16; save the file as UTF-8");
    const mark = bytes[0] === 0xef && bytes[1] === 0xbb ? 3 : 0;
    const byte = bytes[mark + Buffer.byteLength(text.slice(0, at))]!.toString(16).padStart(2, "0");
    throw new TextFileError(file, text, at, `the byte ${byte} is not valid UTF-8; save the file as UTF-8`);
  }
  return text;
}

/** `FILE:LINE:COLUMN`, counted from 1. Lines end with LF, CR LF or CR. */
export function placeIn(file: string, text: string, offset: number): string {
  const before = text.slice(0, offset).split(/\r\n|\n|\r/);
  return `${file}:${before.length}:${before.at(-1)!.length + 1}`;
}

/**
 * Determines the encoding by the byte-order mark, or by the zero byte of the first character in UTF-16: all these files begin
 * with an ASCII character.
 */
function encodingOf([first, second]: Uint8Array): "utf-8" | "utf-16le" | "utf-16be" {
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return "utf-16le";
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0 && second !== undefined)) return "utf-16be";
  return "utf-8";
}
