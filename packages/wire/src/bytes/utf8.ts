/**
 * UTF-8 encoder and decoder, because packages without platform types have no `TextEncoder`. Names are decoded strictly: a name
 * that changes in a JavaScript string would be the name of another member. Texts for people are decoded with replacement
 * characters.
 */

/** Number of bytes that `writeUtf8` writes for this text. */
export function utf8Length(text: string): number {
  let length = text.length;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit < 0x80) continue;
    if (unit < 0x800) length += 1;
    else {
      length += 2;
      if (isHighSurrogate(unit) && isLowSurrogate(text.charCodeAt(i + 1))) i++;
    }
  }
  return length;
}

/**
 * Writes the text at `offset` and returns the offset after it. Unpaired surrogates become U+FFFD. Bytes beyond the end of
 * `target` are lost without an error, so compare the result with `target.length`.
 */
export function writeUtf8(text: string, target: Uint8Array, offset: number): number {
  let at = offset;
  for (let i = 0; i < text.length; i++) {
    let unit = text.charCodeAt(i);
    if (unit < 0x80) {
      target[at++] = unit;
      continue;
    }
    if (unit < 0x800) {
      target[at++] = 0xc0 | (unit >> 6);
      target[at++] = 0x80 | (unit & 0x3f);
      continue;
    }
    if (isSurrogate(unit)) {
      const low = text.charCodeAt(i + 1);
      if (isHighSurrogate(unit) && isLowSurrogate(low)) {
        const point = 0x10000 + ((unit & 0x3ff) << 10) + (low & 0x3ff);
        i++;
        target[at++] = 0xf0 | (point >> 18);
        target[at++] = 0x80 | ((point >> 12) & 0x3f);
        target[at++] = 0x80 | ((point >> 6) & 0x3f);
        target[at++] = 0x80 | (point & 0x3f);
        continue;
      }
      unit = 0xfffd;
    }
    target[at++] = 0xe0 | (unit >> 12);
    target[at++] = 0x80 | ((unit >> 6) & 0x3f);
    target[at++] = 0x80 | (unit & 0x3f);
  }
  return at;
}

/** Encodes the text into a new array. */
export function encodeUtf8(text: string): Uint8Array {
  const bytes = new Uint8Array(utf8Length(text));
  writeUtf8(text, bytes, 0);
  return bytes;
}

/** Decodes `bytes[start..end)`; undefined if it is not well-formed UTF-8. */
export function readUtf8(bytes: Uint8Array, start: number, end: number): string | undefined {
  return decode(bytes, start, end, false);
}

/** Same as `readUtf8`, but malformed bytes become U+FFFD. For log lines and error texts, never for names. */
export function readUtf8Lossy(bytes: Uint8Array, start = 0, end = bytes.length): string {
  return decode(bytes, start, end, true)!;
}

function decode(bytes: Uint8Array, start: number, end: number, lossy: boolean): string | undefined {
  let text = "";
  let at = start;
  // Building strings from eight characters at a time is the fastest way without a native decoder.
  while (at + 8 <= end) {
    const a = bytes[at]!;
    const b = bytes[at + 1]!;
    const c = bytes[at + 2]!;
    const d = bytes[at + 3]!;
    const e = bytes[at + 4]!;
    const f = bytes[at + 5]!;
    const g = bytes[at + 6]!;
    const h = bytes[at + 7]!;
    if ((a | b | c | d | e | f | g | h) >= 0x80) return decodeWide(text, bytes, at, end, lossy);
    text += String.fromCharCode(a, b, c, d, e, f, g, h);
    at += 8;
  }
  while (at < end) {
    const byte = bytes[at]!;
    if (byte >= 0x80) return decodeWide(text, bytes, at, end, lossy);
    text += String.fromCharCode(byte);
    at++;
  }
  return text;
}

function decodeWide(head: string, bytes: Uint8Array, start: number, end: number, lossy: boolean): string | undefined {
  let text = head;
  let units: number[] = [];
  let at = start;
  while (at < end) {
    if (units.length >= 1024) {
      text += String.fromCharCode(...units);
      units = [];
    }
    const lead = bytes[at]!;
    if (lead < 0x80) {
      units.push(lead);
      at++;
      continue;
    }
    const length = sequenceLength(bytes, at, end);
    if (length < 0) {
      if (!lossy) return undefined;
      // One replacement character for each longest valid prefix, as the Unicode standard recommends.
      units.push(0xfffd);
      at += -length;
      continue;
    }
    if (length === 2) units.push(((lead & 0x1f) << 6) | (bytes[at + 1]! & 0x3f));
    else if (length === 3) units.push(((lead & 0x0f) << 12) | ((bytes[at + 1]! & 0x3f) << 6) | (bytes[at + 2]! & 0x3f));
    else {
      const point =
        ((lead & 0x07) << 18) |
        ((bytes[at + 1]! & 0x3f) << 12) |
        ((bytes[at + 2]! & 0x3f) << 6) |
        (bytes[at + 3]! & 0x3f);
      units.push(0xd800 + ((point - 0x10000) >> 10), 0xdc00 + ((point - 0x10000) & 0x3ff));
    }
    at += length;
  }
  return text + String.fromCharCode(...units);
}

/**
 * Length of the well-formed sequence at `at`. For a malformed one, the negative number of bytes that one replacement character
 * stands for.
 */
function sequenceLength(bytes: Uint8Array, at: number, end: number): number {
  const lead = bytes[at]!;
  let length: number;
  let low = 0x80;
  let high = 0xbf;
  if (lead >= 0xc2 && lead <= 0xdf) length = 2;
  else if (lead >= 0xe0 && lead <= 0xef) {
    length = 3;
    if (lead === 0xe0) low = 0xa0;
    else if (lead === 0xed) high = 0x9f;
  } else if (lead >= 0xf0 && lead <= 0xf4) {
    length = 4;
    if (lead === 0xf0) low = 0x90;
    else if (lead === 0xf4) high = 0x8f;
  } else return -1;
  for (let i = 1; i < length; i++) {
    if (at + i >= end) return -i;
    const byte = bytes[at + i]!;
    if (byte < low || byte > high) return -i;
    low = 0x80;
    high = 0xbf;
  }
  return length;
}

function isSurrogate(unit: number): boolean {
  return unit >= 0xd800 && unit <= 0xdfff;
}

function isHighSurrogate(unit: number): boolean {
  return unit >= 0xd800 && unit <= 0xdbff;
}

function isLowSurrogate(unit: number): boolean {
  return unit >= 0xdc00 && unit <= 0xdfff;
}
