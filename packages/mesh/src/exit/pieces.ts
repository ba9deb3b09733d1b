/**
 * Fragmentation of a message that exceeds a packet, for an exiting process, which cannot open a stream. Many networks drop IP fragments.
 *
 *     0xfd   CRC-32 of the message, u32   index, u16   number of pieces, u16   bytes
 */
import { pieceType, setNewest } from "@hearsay/core";
import { crc32, FixedReader, FixedWriter } from "@hearsay/wire";

/** Largest message in pieces: bytes. An exit has no time for a larger one. */
export const maxPiecedBytes = 160 * 1024;

const headBytes = 9;
/** Packets have at least 512 bytes, of which a scope's envelopes take less than half. */
const maxPieces = maxPiecedBytes / 256;
/** Most incomplete messages that a receiver keeps. They hold at most 1.3 MB. */
const maxIncomplete = 8;

export function piecesOf(message: Uint8Array, packetBytes: number): Uint8Array[] {
  const size = packetBytes - headBytes;
  const count = Math.ceil(message.length / size);
  const id = crc32(message);
  return Array.from({ length: count }, (_, index) => {
    const head = new FixedWriter(packetBytes).u8(pieceType).u32(id).u16(index).u16(count);
    return head.bytes(message.subarray(index * size, (index + 1) * size)).finish();
  });
}

interface Incomplete {
  /** By index. */
  readonly pieces: Map<number, Uint8Array>;
  bytes: number;
}

/** Reassembles messages from pieces in any order. */
export class Pieces {
  readonly #incomplete = new Map<string, Incomplete>();

  /** Takes a piece, which is borrowed. Returns false if it is malformed, or if `onMessage` refuses the complete message. */
  take(sender: string, piece: Uint8Array, onMessage: (message: Uint8Array) => boolean): boolean {
    const reader = new FixedReader(piece, 1);
    const [id, index, count] = [reader.u32(), reader.u16(), reader.u16()];
    if (!reader.ok || count < 2 || count > maxPieces || index >= count) return false;
    const key = `${id} ${count} ${sender}`;
    const message: Incomplete = this.#incomplete.get(key) ?? { pieces: new Map(), bytes: 0 };
    if (message.pieces.has(index)) return true;
    if (message.bytes + reader.remaining > maxPiecedBytes) return false;
    message.bytes += reader.remaining;
    message.pieces.set(index, reader.copy(reader.remaining));
    if (message.pieces.size < count) {
      setNewest(this.#incomplete, key, message, maxIncomplete);
      return true;
    }
    this.#incomplete.delete(key);
    const whole = new FixedWriter(message.bytes);
    for (let i = 0; i < count; i++) whole.bytes(message.pieces.get(i)!);
    return onMessage(whole.finish());
  }
}
