/**
 * Finds the end of MessagePack values in a stream. There is no length before a value: only its structure shows where it ends.
 * The scanner remembers its position, so that it looks at each byte once, however small the chunks are. It only counts open
 * values, so nesting needs neither stack nor memory.
 */

/**
 * "more": the value is not complete yet. "invalid": a byte that starts no value. "too-large": the value cannot end within the
 * limit.
 */
type ScanResult = "done" | "more" | "invalid" | "too-large";

export class Scanner {
  /** Index of the next head. It can lie beyond the available bytes, while a long text is arriving. */
  offset = 0;
  /** Number of values not yet found. At least this number of bytes must still come. */
  open = 0;
  private limit = Number.POSITIVE_INFINITY;

  /**
   * Starts to look for the end of `count` consecutive values, beginning at `offset`.
   * @param limit largest offset at which they may end. A length or count that exceeds it is refused at once, so that the result
   * does not depend on the chunks
   */
  begin(offset: number, count = 1, limit = Number.POSITIVE_INFINITY): void {
    this.offset = offset;
    this.open = count;
    this.limit = limit;
  }

  /** Continues with the available bytes: all bytes from index 0, not only the new ones. */
  scan(bytes: Uint8Array, end: number = bytes.length): ScanResult {
    for (;;) {
      if (this.offset + this.open > this.limit) return "too-large";
      if (this.open === 0) return this.offset <= end ? "done" : "more";
      const result = this.step(bytes, end);
      if (result !== "done") return result;
    }
  }

  /** Moves past one head and its text or bytes, which need not have arrived. The items of a list or a map become open values. */
  step(bytes: Uint8Array, end: number): Exclude<ScanResult, "too-large"> {
    const at = this.offset;
    if (at >= end) return "more";
    const code = bytes[at]!;
    let head = 1;
    let body = 0;
    let inner = 0;
    if (code <= 0x7f || code >= 0xe0) {
      // A small integer is one byte long.
    } else if (code <= 0x8f) inner = (code & 0x0f) * 2;
    else if (code <= 0x9f) inner = code & 0x0f;
    else if (code <= 0xbf) body = code & 0x1f;
    else {
      const form = forms[code - 0xc0]!;
      if (form < 0) return "invalid";
      if (form <= fixed) body = form;
      else {
        const width = form & 0x0f;
        if (at + width >= end) return "more";
        let length = 0;
        for (let i = 1; i <= width; i++) length = length * 256 + bytes[at + i]!;
        head += width;
        const unit = form & ~0x0f;
        if (unit === sized) body = length;
        else if (unit === extension) body = length + 1;
        else inner = unit === list ? length : length * 2;
      }
    }
    this.offset = at + head + body;
    this.open += inner - 1;
    return "done";
  }
}

// A form up to `fixed` is the number of bytes after the code. In others, the low four bits are the width of a length field.
const fixed = 0x1f;
const sized = 0x20;
const extension = 0x30;
const list = 0x40;
const pairs = 0x50;

/** Form of the bytes after each of the codes 0xc0 … 0xdf; −1 for an invalid code. */
const forms: readonly number[] = [
  0,
  -1,
  0,
  0,
  sized | 1,
  sized | 2,
  sized | 4,
  extension | 1,
  extension | 2,
  extension | 4,
  4,
  8,
  1,
  2,
  4,
  8,
  1,
  2,
  4,
  8,
  2,
  3,
  5,
  9,
  17,
  sized | 1,
  sized | 2,
  sized | 4,
  list | 2,
  list | 4,
  pairs | 2,
  pairs | 4,
];
