export { chooseChunk, leastSent } from "./choose-chunk.ts";
export { addChunk, allChunks, chunkSetBytes, countChunks, deleteChunk, hasChunk } from "./chunk-set.ts";
export * from "./devices/index.ts";
export { Download, type DownloadOptions, type WantedRequest } from "./download.ts";
export {
  chunkBytesFor,
  chunkCount,
  chunkLength,
  decodeManifest,
  encodeManifest,
  isFileName,
  isVersion,
  type Manifest,
  maxFileBytes,
  maxFileNameBytes,
  maxVersionBytes,
  signedBytes,
  withdrawalBytes,
} from "./manifest.ts";
export { type Hash, hashBytes, leafHash, merkleRoot } from "./merkle.ts";
export {
  type ChunkReply,
  type ChunkRequest,
  decodeReply,
  decodeRequest,
  encodeReplyHead,
  encodeRequest,
  maxPeersSent,
  type ReplyStatus,
} from "./messages.ts";
export { Pacer } from "./pacer.ts";
export * from "./rollout/index.ts";
