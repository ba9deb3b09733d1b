export type { AggregatePacket, AggregatePeers, AggregateStats } from "./aggregate.ts";
export { type AggregateEstimate, type AggregateSettings, aggregateDefaults } from "./aggregate-config.ts";
export { Aggregates } from "./aggregates.ts";
export type { Attestor, Judgement } from "./attestor.ts";
export { type ChannelEvent, type ChannelSettings, Channels, channelDefaults } from "./channels/channels.ts";
export { type ChannelPosition, channelRefusal, type ReceivedMessage } from "./channels/types.ts";
export {
  checkedConfig,
  type DeltaOrder,
  type ExchangeMode,
  type HeartbeatSpread,
  type StateConfig,
  stateDefaults,
} from "./config.ts";
export { CounterError, type CounterErrorCode } from "./counter-errors.ts";
export type { GenerationDelta } from "./counter-generation.ts";
export {
  CounterInstances,
  deletionKeptMs,
  deletionKey,
  deletionPrefix,
  encodeDeletion,
} from "./counter-instances.ts";
export { firstReleaseCounters, maxCounterNameBytes } from "./counter-limits.ts";
export { type CounterPacket, CounterSync, type CounterSyncSettings, type CounterSyncStats } from "./counter-sync.ts";
export { type CounterLimits, type CounterOptions, CounterTable, type MergeOutcome } from "./counter-table.ts";
export { decodeStateMessage } from "./decode.ts";
export { encodeOwners } from "./encode.ts";
export { StateError, type StateErrorCode } from "./errors.ts";
export { type FlowSettings, flowDefaults } from "./flow-config.ts";
export { finish, hashText } from "./hash.ts";
export { HeartbeatWatch } from "./heartbeat-watch.ts";
export { compareStamps, HybridClock, type Stamp } from "./hlc.ts";
export type { StateMessage } from "./messages.ts";
export type { Peer } from "./peers.ts";
export { type HeartbeatOutcome, type PhiChange, PhiDetector, type PhiInspection } from "./phi.ts";
export { type PhiSettings, phiDefaults } from "./phi-config.ts";
export { deviationsForPhi, type PhiModel, phiOfExponential, phiOfNormal } from "./phi-tail.ts";
export { ReplicatedState } from "./replicated-state.ts";
export { expiryTransitMs } from "./shared-map.ts";
export { type Buckets, Sketch } from "./sketch.ts";
export type {
  NodeKey,
  PeerStatus,
  SharedKey,
  StateCounters,
  StateDecoder,
  StateDropReason,
  StateEvent,
  StateInspection,
  StateOptions,
  StateStreamRequest,
} from "./types.ts";
