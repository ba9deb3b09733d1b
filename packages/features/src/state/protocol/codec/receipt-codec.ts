/**
 * Encodes the receipts of a rumour (`gossip/receipts.ts`) as one binary field, in network byte order:
 *
 *   clock u16, echo u16, and then for each receipt: item u24, version u16
 */
import { FixedReader, FixedWriter } from "@hearsay/wire";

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
  const writer = new FixedWriter(headBytes + receipts.length * receiptBytes).u16(clock).u16(echo);
  for (const { item, version } of receipts)
    writer
      .u8(item >> 16)
      .u16(item)
      .u16(version);
  return writer.finish();
}

/** Undefined: the length fits no list of up to `maxReceipts` receipts. */
export function decodeReceipts(bytes: Uint8Array): ReceiptList | undefined {
  const count = (bytes.length - headBytes) / receiptBytes;
  if (!Number.isInteger(count) || count > maxReceipts) return undefined;
  const reader = new FixedReader(bytes);
  const list = { clock: reader.u16(), echo: reader.u16(), receipts: [] as Receipt[] };
  while (reader.remaining > 0) list.receipts.push({ item: (reader.u8() << 16) | reader.u16(), version: reader.u16() });
  return list;
}
