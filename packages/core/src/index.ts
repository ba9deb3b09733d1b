export type { MemberStore } from "./context/member-store.ts";
export { copiesPerZone, exchangesPerZone, probesPerZone, shareOutside, type Zone } from "./context/peer-choice.ts";
export type { SwimCounters, SwimOptions } from "./context/shared.ts";
export { ZonedPeers } from "./context/zoned-peers.ts";
export type { Carrier, NewsKind } from "./model/carrier.ts";
export type { ClaimGuard } from "./model/claim-guard.ts";
export type { Codec, PacketSink, StreamError, StreamReader, Transmit } from "./model/codec.ts";
export {
  type ExperimentConfig,
  lanConfig,
  localConfig,
  type ProfileName,
  profiles,
  type SwimConfig,
  wanConfig,
} from "./model/config.ts";
export type { DropReason } from "./model/drop-reason.ts";
export { reportDrop } from "./model/drop-report.ts";
export {
  addressBytes,
  addressText,
  type Endpoint,
  formatEndpoint,
  isSameEndpoint,
  mappedBytes,
  type PacketSource,
  sameAddress,
} from "./model/endpoint.ts";
export type { SwimEvent } from "./model/events.ts";
export type { Evidence, EvidenceType } from "./model/evidence.ts";
export * from "./model/extension-types.ts";
export {
  confirmationsWanted,
  pushPullScale,
  retransmitLimit,
  streamDelayMs,
  suspicionMinMs,
  suspicionTotalMs,
} from "./model/formulas.ts";
export { Lateness, minStallMs } from "./model/lateness.ts";
export type {
  ConnectionMachine,
  ConnectionOutput,
  ExchangeFailure,
  KeepaliveMachine,
  Machine,
  StreamAnswer,
  StreamFailure,
  StreamReply,
  StreamRequest,
} from "./model/machine.ts";
export type { Member, MemberView } from "./model/member.ts";
export * from "./model/messages.ts";
export { isOtherProcess, namedVersionBytes, processIdIn, versionBytes, withProcessId } from "./model/process-id.ts";
export { settingWord, swimSettings } from "./model/settings.ts";
export { replyTimeoutMs, StreamProgress, streamStepBytes } from "./model/stream-progress.ts";
export { lagsPerStep } from "./suspicion/adaptive-timeout.ts";
export { Swim } from "./swim.ts";
export { evictOldest, setNewest } from "./util/bounded.ts";
export { emptyBytes, equalBytes } from "./util/bytes.ts";
export { Fifo } from "./util/fifo.ts";
export { fnvBasis, fnvBytes, fnvPrime, fnvText } from "./util/fnv.ts";
export { NameMap } from "./util/name-map.ts";
export { NameTable } from "./util/name-table.ts";
export { PeerList } from "./util/peer-list.ts";
export { RateLimiter } from "./util/rate-limiter.ts";
export { Rng } from "./util/rng.ts";
export { editDistance, wrap } from "./util/text.ts";
export { TimerHeap } from "./util/timer-heap.ts";
export { TokenBucket } from "./util/token-bucket.ts";
