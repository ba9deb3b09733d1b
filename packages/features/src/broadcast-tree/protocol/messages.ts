/**
 * Messages of the broadcast tree, between two of its members. A message has one or more parts:
 *
 *     0xef   part   part …
 *
 *     kind 1, u8   length, u16   broadcast            a broadcast: a message of Serf
 *     kind 2, u8   count, u16    ids of 6 bytes       have: the sender has these broadcasts
 *     kind 3, u8   count, u16    ids of 6 bytes       ask: the sender has them, and does not know whether the receiver does
 *     kind 4, u8   count, u16    ids of 6 bytes       graft: the sender needs these broadcasts, and wants further ones at once
 *     kind 5, u8                                      prune: the sender gets broadcasts sooner from other members
 *
 * The id of a broadcast is a hash of its bytes, so it needs no space beside them.
 */
import { fnvBasis, fnvPrime, treeMessageType } from "@hearsay/core";
import { FixedReader, FixedWriter } from "@hearsay/wire";

const kinds = { broadcast: 1, have: 2, ask: 3, graft: 4, prune: 5 } as const;

/** Overhead of a message, and of each broadcast in it: bytes. */
export const treeOverhead = 1;
export const broadcastOverhead = 3;
const idsOverhead = 3;
const idBytes = 6;
const idKinds = ["graft", "have", "ask"] as const;

/** The parts for one receiver. */
export interface TreeParts {
  readonly broadcasts: readonly Uint8Array[];
  readonly have: readonly number[];
  readonly ask: readonly number[];
  readonly graft: readonly number[];
  readonly prune: boolean;
}

/** Parts that wait for a packet to one member. */
export class Outbox implements TreeParts {
  broadcasts: Uint8Array[] = [];
  have: number[] = [];
  ask: number[] = [];
  graft: number[] = [];
  prune = false;

  get isUrgent(): boolean {
    return this.broadcasts.length > 0 || this.graft.length > 0;
  }
}

/** Hash of a broadcast: 48 bits. */
export function idOf(broadcast: Uint8Array): number {
  let low = fnvBasis;
  let high = 0x2f0b4c47;
  for (let i = 0; i < broadcast.length; i++) {
    low = Math.imul(low ^ broadcast[i]!, fnvPrime);
    high = Math.imul(high + broadcast[i]!, 0x85ebca6b) ^ (high >>> 13);
  }
  return ((high ^ (high >>> 16)) & 0xffff) * 0x1_0000_0000 + ((low ^ (low >>> 15)) >>> 0);
}

/** One or more messages of at most `maxBytes`, with all parts. Broadcasts keep their order. */
export function encodeTreeParts(parts: TreeParts, maxBytes: number): Uint8Array[] {
  // A writer that has to grow copies its bytes, which costs more than the encoding.
  let totalBytes = treeOverhead + (parts.prune ? 1 : 0);
  for (const { length } of parts.broadcasts) totalBytes += broadcastOverhead + length;
  for (const kind of idKinds) if (parts[kind].length > 0) totalBytes += idsOverhead + parts[kind].length * idBytes;
  const messages: FixedWriter[] = [];
  let leftBytes = 0;
  /** Begins a part, in the next message if this one is full. */
  const begin = (kind: number, bytes: number) => {
    if (bytes > leftBytes) {
      messages.push(new FixedWriter(Math.min(totalBytes, maxBytes)).u8(treeMessageType));
      leftBytes = maxBytes - treeOverhead;
    }
    leftBytes -= bytes;
    return messages.at(-1)!.u8(kind);
  };
  if (parts.prune) begin(kinds.prune, 1);
  for (const broadcast of parts.broadcasts)
    begin(kinds.broadcast, broadcastOverhead + broadcast.length).block("u16", broadcast);
  for (const kind of idKinds) {
    for (let next = 0; next < parts[kind].length; ) {
      const space = leftBytes < idsOverhead + idBytes ? maxBytes - treeOverhead : leftBytes;
      const ids = parts[kind].slice(next, next + Math.floor((space - idsOverhead) / idBytes));
      const writer = begin(kinds[kind], idsOverhead + ids.length * idBytes).u16(ids.length);
      for (const id of ids) writer.u48(id);
      next += ids.length;
    }
  }
  return messages.map((message) => message.finish());
}

/** Reads a message. Undefined if it is malformed. The broadcasts are copies. Parts of an unknown kind end the message. */
export function decodeTreeParts(bytes: Uint8Array): TreeParts | undefined {
  const broadcasts: Uint8Array[] = [];
  const have: number[] = [];
  const ask: number[] = [];
  const graft: number[] = [];
  let prune = false;
  const reader = new FixedReader(bytes, treeOverhead);
  while (reader.remaining > 0) {
    const kind = reader.u8();
    if (kind === kinds.prune) prune = true;
    else if (kind === kinds.broadcast) broadcasts.push(reader.copy(readLength(reader)));
    else if (kind === kinds.have) readIds(reader, have);
    else if (kind === kinds.ask) readIds(reader, ask);
    else if (kind === kinds.graft) readIds(reader, graft);
    else break;
  }
  return reader.ok ? { broadcasts, have, ask, graft, prune } : undefined;
}

function readIds(reader: FixedReader, into: number[]): void {
  for (let left = readLength(reader); left > 0 && reader.ok; left--) into.push(reader.u48());
}

/** An empty part is malformed. */
function readLength(reader: FixedReader): number {
  const length = reader.u16();
  reader.check(length > 0);
  return length;
}
