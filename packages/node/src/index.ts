export type * from "@hearsay/features/aggregates/node/aggregate-api";
export type {
  Channel,
  ChannelMessage,
  ChannelOptions,
  ChannelSubscription,
  SavedPosition,
  SubscribeOptions,
} from "@hearsay/features/channels/node/channel-api";
export type * from "@hearsay/features/counters/node/counter-api";
export type * from "@hearsay/features/devices/node/device-api";
export type * from "@hearsay/features/files/node/file-api";
export type { IdentityInfo, KnownMemberKey, NodeIdentity } from "@hearsay/features/identity/node/identity-api";
export type * from "@hearsay/features/levels/node/levels-api";
export { createDevice } from "@hearsay/features/rollouts/node/devices/create-device";
export type * from "@hearsay/features/rollouts/node/rollout-api";
export type * from "@hearsay/features/state/node/state-api";
export type * from "hearsay/api";
export type * from "./api.ts";
export type * from "./emitter-api.ts";
export { NodeError, type NodeErrorCode } from "./errors.ts";
export { createMemberlist } from "./memberlist.ts";
export type * from "./memberlist-api.ts";
export type * from "./metrics/metric-api.ts";
export { type MetricRegistry, registerMetrics } from "./metrics/register.ts";
export { METRICS_CONTENT_TYPE, metricsText } from "./metrics/text.ts";
export { DEFAULT_PORT } from "./options.ts";
export type * from "./options-api.ts";
export { rendezvous } from "./rendezvous.ts";
export type * from "./serf-api.ts";
