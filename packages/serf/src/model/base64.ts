/** Base64 for encryption keys: standard alphabet, padded (RFC 4648, section 4). */

// Browsers and Node.js have this global, but pure packages are compiled without the types of either.
declare function btoa(latin1: string): string;

export function toBase64(bytes: Uint8Array): string {
  return btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
}
