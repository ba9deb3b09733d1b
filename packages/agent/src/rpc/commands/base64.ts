/**
 * Decodes base64 keys by the same rules as Serf's agent (Go's `base64.StdEncoding`): standard alphabet, required padding, line
 * breaks skipped, unused bits ignored. An error names the same byte as Go's decoder, because clients print it.
 */

const ALPHABET = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
const PAD = 0x3d;

/** The decoded bytes, or Serf's error message. */
export function decodeBase64(text: string): Uint8Array | string {
  const source = new TextEncoder().encode(text);
  const bytes: number[] = [];
  let at = 0;
  const skipBreaks = () => {
    while (source[at] === 0x0a || source[at] === 0x0d) at++;
  };
  /** The sextets of the current group of four. */
  let group: number[] = [];
  for (;;) {
    skipBreaks();
    if (at === source.length) return group.length === 0 ? Uint8Array.from(bytes) : corrupt(at - group.length);
    const byte = source[at++]!;
    if (byte === PAD) break;
    const sextet = ALPHABET.indexOf(String.fromCharCode(byte));
    if (sextet < 0) return corrupt(at - 1);
    group.push(sextet);
    if (group.length < 4) continue;
    bytes.push(...joined(group));
    group = [];
  }
  // Padding replaces the last one or two sextets of a group. Nothing may follow it.
  if (group.length < 2) return corrupt(at - 1);
  if (group.length === 2) {
    skipBreaks();
    if (at === source.length) return corrupt(at);
    if (source[at] !== PAD) return corrupt(at - 1);
    at++;
  }
  skipBreaks();
  if (at < source.length) return corrupt(at);
  bytes.push(...joined([...group, 0, 0].slice(0, 4)).slice(0, group.length - 1));
  return Uint8Array.from(bytes);
}

function joined([a, b, c, d]: readonly number[]): number[] {
  const bits = (a! << 18) | (b! << 12) | (c! << 6) | d!;
  return [bits >> 16, (bits >> 8) & 0xff, bits & 0xff];
}

function corrupt(at: number): string {
  return `illegal base64 data at input byte ${at}`;
}
