/**
 * Encodes the receipts of a rumour (`gossip/receipts.ts`) as one binary field, in network byte order:
 *
 *   clock u16, echo u16, and then for each receipt: item u24, version u16
 */

/** Says that the sender holds a version of a shared key, or of an owner's map. */
export interface Receipt {
  /** u24: a hash of the key, or of the owner and its generation. */
  readonly item: number;
  /** u16: grows with the item's version, and wraps around. */
  readonly version: number;
}

export interface ReceiptList {
  /** u16: the sender's clock in ms, which wraps around. */
  readonly clock: number;
  /** u16: the receiver's last `clock`, plus the time that has passed at the sender since its arrival. 0: none has arrived. */
  readonly echo: number;
  readonly receipts: readonly Receipt[];
}

export const maxReceipts = 64;
const headBytes = 4;
const receiptBytes = 5;

export function encodeReceipts({ clock, echo, receipts }: ReceiptList): Uint8Array {
  const bytes = new Uint8Array(headBytes + receipts.length * receiptBytes);
  writeU16(bytes, 0, clock);
  writeU16(bytes, 2, echo);
  let at = headBytes;
  for (const { item, version } of receipts) {
    bytes[at] = item >> 16;
    writeU16(bytes, at + 1, item);
    writeU16(bytes, at + 3, version);
    at += receiptBytes;
  }
  return bytes;
}

/** Undefined: the length fits no list of up to `maxReceipts` receipts. */
export function decodeReceipts(bytes: Uint8Array): ReceiptList | undefined {
  const count = (bytes.length - headBytes) / receiptBytes;
  if (!Number.isInteger(count) || count > maxReceipts) return undefined;
  const receipts: Receipt[] = [];
  for (let at = headBytes; at < bytes.length; at += receiptBytes)
    receipts.push({ item: (bytes[at]! << 16) | readU16(bytes, at + 1), version: readU16(bytes, at + 3) });
  return { clock: readU16(bytes, 0), echo: readU16(bytes, 2), receipts };
}

function writeU16(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >> 8;
  bytes[at + 1] = value;
}

function readU16(bytes: Uint8Array, at: number): number {
  return (bytes[at]! << 8) | bytes[at + 1]!;
}
