export {
  Capability,
  capabilitiesOf,
  capabilityTag,
  protocolRevision,
  revisionOf,
  withCapabilities,
} from "./capabilities.ts";
export { SeenPeers } from "./capable-peers.ts";
export { ExtendedSerf } from "./extended-serf.ts";
export { firstSyncLimitMs, type JoinProgress } from "./first-sync.ts";
export { type DampingSettings, dampingDefaults, dampingSettings } from "./flap-damping.ts";
export { usesPhiFromStart } from "./heartbeats.ts";
export type { RefusalCause } from "./identity/acceptance.ts";
export { identityTag, publicKeyOf } from "./identity/identity-tag.ts";
export { issueRevocation, revocationBytes, revokedKey } from "./identity/revocation.ts";
export { maxRevocations, type RevocationOutcome } from "./identity/revocations.ts";
export type { IdentitySettings, IdentityView, ReleaseOutcome, UnprovenReason } from "./identity/signed-claims.ts";
export type { Signer } from "./identity/signer.ts";
export { isAdmitted, issueTicket, ticketBytes, validUntil } from "./identity/ticket.ts";
export type { TrustSettings } from "./identity/trust.ts";
export {
  decodeZoneKeyReply,
  decodeZoneKeyRequest,
  encodeZoneKeyReply,
  encodeZoneKeyRequest,
  type ReachableZone,
  type ZoneKeyReply,
  type ZoneKeyRequest,
  type ZoneKeyResult,
} from "./levels/key-messages.ts";
export { Levels } from "./levels/levels.ts";
export { type AggregateSummary, maxAggregates as maxWideAggregates, messageKind } from "./levels/messages.ts";
export { checkRegionName, checkZoneName, zoneOf } from "./levels/names.ts";
export { rankOf, senderKeyOf } from "./levels/ranking.ts";
export type {
  LevelsDropReason,
  LevelsEvent,
  LevelsHost,
  LevelsOptions,
  UpperRequest,
  WideScope,
} from "./levels/types.ts";
export type { WideChannels } from "./levels/wide-channels.ts";
export type { WideState } from "./levels/wide-state.ts";
export type { DampableEvent, ExtendedEvent, ExtendedOptions, ExtensionDropReason, ExtensionSettings } from "./types.ts";
export { Flood } from "./views/flood.ts";
export { LinkTree } from "./views/link-tree.ts";
export type { FloodMessage, TreeMessage, ViewMessage } from "./views/messages.ts";
export { PartialViews, type ViewSettings, viewDefaults } from "./views/partial-views.ts";
