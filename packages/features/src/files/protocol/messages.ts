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
import { encodeUtf8, readUtf8 } from "@hearsay/wire";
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
export type ReplyStatus = "ok" | "unknown" | "missing" | "busy";

export interface ChunkReply {
  readonly status: ReplyStatus;
  readonly waitMs: number;
  /** Other members that have chunks of the file or fetch it. */
  readonly peers: readonly string[];
  readonly have: Uint8Array;
  /** The hashes or the chunk. */
  readonly data: Uint8Array;
}

const kinds = ["map", "hashes", "chunk"] as const;
const statuses = ["ok", "unknown", "missing", "busy"] as const;
const requestHead = 1 + hashBytes + 1 + 4;
/** Names in a reply. */
export const maxPeersSent = 16;

export function encodeRequest({ root, wants, chunk, have }: ChunkRequest): Uint8Array {
  const bytes = new Uint8Array(requestHead + have.length);
  bytes[0] = fileMessageType;
  bytes.set(root, 1);
  bytes[1 + hashBytes] = kinds.indexOf(wants);
  viewOf(bytes).setUint32(2 + hashBytes, chunk);
  bytes.set(have, requestHead);
  return bytes;
}

/** Undefined for a malformed request. The result refers to `bytes`. */
export function decodeRequest(bytes: Uint8Array): ChunkRequest | undefined {
  if (bytes.length < requestHead || bytes[0] !== fileMessageType) return undefined;
  const wants = kinds[bytes[1 + hashBytes]!];
  if (wants === undefined) return undefined;
  const chunk = viewOf(bytes).getUint32(2 + hashBytes);
  return { root: bytes.subarray(1, 1 + hashBytes), wants, chunk, have: bytes.subarray(requestHead) };
}

/** The reply without its data, which follows. */
export function encodeReplyHead({ status, waitMs, peers, have }: Omit<ChunkReply, "data">): Uint8Array {
  const names = peers.slice(0, maxPeersSent).map(encodeUtf8);
  const head = 7 + names.reduce((sum, name) => sum + 1 + name.length, 0);
  const bytes = new Uint8Array(head + 4 + have.length);
  const view = viewOf(bytes);
  bytes[0] = fileMessageType;
  bytes[1] = statuses.indexOf(status);
  view.setUint32(2, Math.min(0xffff_ffff, Math.ceil(waitMs)));
  bytes[6] = names.length;
  let at = 7;
  for (const name of names) {
    bytes[at] = name.length;
    bytes.set(name, at + 1);
    at += 1 + name.length;
  }
  view.setUint32(head, have.length);
  bytes.set(have, head + 4);
  return bytes;
}

/** Undefined for a malformed reply. The result refers to `bytes`. */
export function decodeReply(bytes: Uint8Array): ChunkReply | undefined {
  const status = statuses[bytes[1]!];
  if (bytes.length < 11 || bytes[0] !== fileMessageType || status === undefined) return undefined;
  const view = viewOf(bytes);
  const peers: string[] = [];
  let at = 7;
  for (let i = 0; i < bytes[6]!; i++) {
    const end = at + 1 + (bytes[at] ?? 0);
    const name = end > bytes.length ? undefined : readUtf8(bytes, at + 1, end);
    if (name === undefined) return undefined;
    peers.push(name);
    at = end;
  }
  if (at + 4 > bytes.length) return undefined;
  const data = at + 4 + view.getUint32(at);
  if (data > bytes.length) return undefined;
  return { status, waitMs: view.getUint32(2), peers, have: bytes.subarray(at + 4, data), data: bytes.subarray(data) };
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}
