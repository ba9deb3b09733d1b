/**
 * Messages between members that exchange chunks. A member sends a request on a stream of its own and gets one reply. Both contain the
 * sender's have-map, so that the maps spread with the chunks.
 *
 *     request   0xf1   root, 32 bytes   kind, u8   chunk, u32   have-map
 *     reply     0xf1   status, u8   wait in ms, u32   count, u8   peers   length of the map, u32   have-map   data
 *
 * A peer is a member's name: a length (u8) and UTF-8. `kind` 0 asks for the map and peers, 1 also for the hashes of all chunks, 2 also
 * for the chunk.
 */
import { fileMessageType } from "@hearsay/core";
import { FixedReader, FixedWriter } from "@hearsay/wire";
import { hashBytes } from "./merkle.ts";

export interface ChunkRequest {
  readonly root: Uint8Array;
  readonly wants: "map" | "hashes" | "chunk";
  /** 0 unless a chunk is wanted. */
  readonly chunk: number;
  /** The chunks that the sender has. Empty: none. */
  readonly have: Uint8Array;
}

/** `unknown`: the member does not have the file. `missing`: it does not have the chunk. `busy`: try again after `waitMs`. */
type ReplyStatus = "ok" | "unknown" | "missing" | "busy";

export interface ChunkReply {
  readonly status: ReplyStatus;
  /** In the reply to a request for the map, above 0 while the member expects further chunks. */
  readonly waitMs: number;
  /** Other members that have chunks of the file or fetch it. */
  readonly peers: readonly string[];
  readonly have: Uint8Array;
  /** The hashes or the chunk. */
  readonly data: Uint8Array;
}

const kinds = ["map", "hashes", "chunk"] as const;
const statuses = ["ok", "unknown", "missing", "busy"] as const;
/** Names in a reply. */
export const maxPeersSent = 16;

export function encodeRequest({ root, wants, chunk, have }: ChunkRequest): Uint8Array {
  return new FixedWriter().u8(fileMessageType).bytes(root).u8(kinds.indexOf(wants)).u32(chunk).bytes(have).finish();
}

/** Undefined for a malformed request. The result refers to `bytes`. */
export function decodeRequest(bytes: Uint8Array): ChunkRequest | undefined {
  const reader = new FixedReader(bytes);
  reader.check(reader.u8() === fileMessageType);
  const root = reader.bytes(hashBytes);
  const wants = kinds[reader.u8()];
  const chunk = reader.u32();
  return reader.ok && wants ? { root, wants, chunk, have: reader.rest() } : undefined;
}

/** The reply without its data, which follows. */
export function encodeReplyHead({ status, waitMs, peers, have }: Omit<ChunkReply, "data">): Uint8Array {
  const names = peers.slice(0, maxPeersSent);
  const writer = new FixedWriter().u8(fileMessageType).u8(statuses.indexOf(status));
  writer.u32(Math.min(0xffff_ffff, Math.ceil(waitMs))).u8(names.length);
  for (const name of names) writer.text(name);
  return writer.block("u32", have).finish();
}

/** Undefined for a malformed reply. The result refers to `bytes`. */
export function decodeReply(bytes: Uint8Array): ChunkReply | undefined {
  const reader = new FixedReader(bytes);
  reader.check(reader.u8() === fileMessageType);
  const status = statuses[reader.u8()];
  const waitMs = reader.u32();
  const peers = reader.list(() => reader.text());
  const have = reader.block("u32");
  return reader.ok && status ? { status, waitMs, peers, have, data: reader.rest() } : undefined;
}
