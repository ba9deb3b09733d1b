/**
 * Label header: 0xf4, a length byte, and the label (memberlist label.go). Different labels keep pools on the same network
 * apart. The label is not a secret.
 */

import type { DropReason } from "@hearsay/core";
import { encodeUtf8 } from "../bytes/utf8.ts";
import { maxLabelBytes } from "../checks/limits.ts";

const labelType = 0xf4;

export class Label {
  /** The label itself, which encryption authenticates. Empty without a label. */
  readonly bytes: Uint8Array;
  /** The whole header; empty without a label. */
  readonly header: Uint8Array;

  /** @param text at most 255 bytes in UTF-8; "" for no label */
  constructor(text: string) {
    this.bytes = encodeUtf8(text);
    if (this.bytes.length > maxLabelBytes) throw new RangeError(`label must be at most ${maxLabelBytes} bytes long`);
    this.header = text === "" ? this.bytes : new Uint8Array([labelType, this.bytes.length, ...this.bytes]);
  }

  /** Returns the offset after the header of `bytes`, if there is one, or the reason why the message is refused. */
  check(bytes: Uint8Array, end: number): number | DropReason {
    const { header } = this;
    if (end === 0 || bytes[0] !== labelType) return header.length === 0 ? 0 : "label-mismatch";
    if (end < 2 || bytes[1] === 0 || end < 2 + bytes[1]!) return "label-malformed";
    if (header.length !== 2 + bytes[1]!) return "label-mismatch";
    for (let i = 2; i < header.length; i++) if (bytes[i] !== header[i]) return "label-mismatch";
    return header.length;
  }
}
