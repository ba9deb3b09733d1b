/**
 * The messages that carry writes ahead of other messages.
 *
 *     writes    0xfc    kind of data, u8    age in ms, u16    the writer's name, empty for the sender    a message of the data
 *     ask       0xfc    0x80    any padding                   asks for an acknowledgement
 *     ack       0xfc    0x81    1 if the bytes have trickled in, else 0
 *     packet    0xfc    any number of `writes`, each after its length, u16    0, u16    the message that they precede
 */
import { aheadType } from "@hearsay/core";
import { FixedReader, FixedWriter } from "@hearsay/wire";

export const ackRequestKind = 0x80;
export const ackKind = 0x81;

export interface AheadWrites {
  readonly kind: number;
  readonly ageMs: number;
  readonly writer: string;
  readonly message: Uint8Array;
}

/** The bytes before the message of the data. */
export function encodeAheadHead({ kind, ageMs, writer }: Omit<AheadWrites, "message">): Uint8Array {
  return new FixedWriter().u8(aheadType).u8(kind).u16(ageMs).text(writer).finish();
}

export function decodeAheadWrites(bytes: Uint8Array): AheadWrites | undefined {
  const reader = new FixedReader(bytes, 1);
  const writes = { kind: reader.u8(), ageMs: reader.u16(), writer: reader.text(), message: reader.rest() };
  return reader.ok ? writes : undefined;
}

export function decodeAheadPacket(bytes: Uint8Array): { blocks: AheadWrites[]; message: Uint8Array } | undefined {
  const reader = new FixedReader(bytes, 1);
  const blocks: AheadWrites[] = [];
  for (let block = reader.block("u16"); block.length > 0; block = reader.block("u16")) {
    const writes = decodeAheadWrites(block);
    if (writes === undefined) return undefined;
    blocks.push(writes);
  }
  const message = reader.rest();
  return reader.ok && message.length > 0 && message[0] !== aheadType ? { blocks, message } : undefined;
}
