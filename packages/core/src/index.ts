export { evictOldest, setNewest } from "./bounded.ts";
export { emptyBytes, equalBytes } from "./bytes.ts";
export type { Carrier, NewsKind } from "./carrier.ts";
export type { ClaimGuard } from "./claim-guard.ts";
export type { Codec, PacketSink, StreamError, StreamReader, Transmit } from "./codec.ts";
export { lanConfig, localConfig, type ProfileName, profiles, type SwimConfig, wanConfig } from "./config.ts";
export type { DropReason } from "./drop-reason.ts";
export { reportDrop } from "./drop-report.ts";
export { addressBytes, addressText, type Endpoint, formatEndpoint, mappedBytes, sameAddress } from "./endpoint.ts";
export type { MemberView, SwimEvent } from "./events.ts";
export type { Evidence, EvidenceType } from "./evidence.ts";
export * from "./extension-types.ts";
export { Fifo } from "./fifo.ts";
export { fnvBasis, fnvBytes, fnvPrime, fnvText } from "./fnv.ts";
export {
  confirmationsWanted,
  pushPullScale,
  retransmitLimit,
  streamDelayMs,
  suspicionMinMs,
  suspicionTotalMs,
} from "./formulas.ts";
export { Lateness, minStallMs } from "./lateness.ts";
export type {
  ConnectionMachine,
  ConnectionOutput,
  KeepaliveMachine,
  Machine,
  StreamAnswer,
  StreamFailure,
  StreamReply,
  StreamRequest,
} from "./machine.ts";
export type { Member } from "./member.ts";
export type { MemberStore } from "./member-store.ts";
export * from "./messages.ts";
export { NameMap } from "./name-map.ts";
export { NameTable } from "./name-table.ts";
export { copiesPerZone, exchangesPerZone, probesPerZone, shareOutside, type Zone } from "./peer-choice.ts";
export { isOtherProcess, namedVersionBytes, processIdIn, versionBytes, withProcessId } from "./process-id.ts";
export { RateLimiter } from "./rate-limiter.ts";
export { Rng } from "./rng.ts";
export { settingWord, swimSettings } from "./settings.ts";
export type { SwimCounters, SwimOptions } from "./shared.ts";
export { Swim } from "./swim.ts";
export { editDistance, wrap } from "./text.ts";
export { TimerHeap } from "./timer-heap.ts";
export { TokenBucket } from "./token-bucket.ts";
export { ZonedPeers } from "./zoned-peers.ts";
