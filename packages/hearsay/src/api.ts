/** The public types of a node, composed of the types of the frame and of each feature. `createNode` returns a `HearsayNode`. */

import type { ChannelApi, ChannelNodeOptions, TypedChannels } from "@hearsay/features/channels/node/channel-api";
import type { CounterApi } from "@hearsay/features/counters/node/counter-api";
import type { DetectorOptions, PhiApi } from "@hearsay/features/detectors/node/detector-api";
import type { IdentityApi, IdentityOptions } from "@hearsay/features/identity/node/identity-api";
import type { ProcessEvents } from "@hearsay/features/processes/node/feature";
import type { RequestApi, TypedRequests } from "@hearsay/features/requests/node/request-api";
import type { RingApi, TypedRing } from "@hearsay/features/ring/node/ring-api";
import type { KeysApi, KeysOptions, StateEvents } from "@hearsay/features/state/node/state-api";
import type { TerminalOptions } from "@hearsay/features/terminals/node/feature";
import type { AggregateApi } from "@hearsay/fleet/aggregates/node/aggregate-api";
import type { GatewayOptions } from "@hearsay/fleet/devices/node/device-api";
import type { FileApi, FileEvents, FileNodeOptions } from "@hearsay/fleet/files/node/file-api";
import type { LevelsApi, LevelsEvents, LevelsNodeOptions } from "@hearsay/fleet/levels/node/levels-api";
import type { RolloutApi, RolloutNodeOptions } from "@hearsay/fleet/rollouts/node/model/rollout-api";
import type { BaseEventMap, BaseNode } from "@hearsay/node/api/api";
import type { BaseOptions } from "@hearsay/node/api/options-api";

/**
 * A member of a pool. All errors are `NodeError`s with a stable `code`. After an error nothing was changed or sent, unless the method
 * says otherwise. A wrong argument causes BAD_OPTION. Keys, counters, aggregates, channels, requests, files and roll-outs need
 * replicated state: with `state: false` or a Serf protocol below 3 they fail with UNSUPPORTED.
 */
export interface HearsayNode
  extends SerfNode,
    StateApi,
    FileApi,
    RolloutApi,
    IdentityApi,
    LevelsApi,
    ChannelApi,
    RequestApi,
    RingApi {}

/**
 * A node whose names and values the compiler checks: `const node: TypedNode<Channels, Handlers> = await createNode(options)`.
 * Nothing is checked at run time. `unknown` in place of a map leaves its methods unchecked.
 */
export interface TypedNode<Channels = unknown, Handlers = unknown> extends HearsayNode {
  /** As `HearsayNode.channel`. `Channels` maps each name to the type of its values. */
  channel: unknown extends Channels ? ChannelApi["channel"] : TypedChannels<Channels>["channel"];
  /** As `HearsayNode.handle`. `Handlers` maps each name to a function `(value) => reply`. */
  handle: unknown extends Handlers ? RequestApi["handle"] : TypedRequests<Handlers>["handle"];
  /** As `HearsayNode.request`, checked against `Handlers`. */
  request: unknown extends Handlers ? RequestApi["request"] : TypedRequests<Handlers>["request"];
  /** As `HearsayNode.ring`. */
  ring(tags?: Readonly<Record<string, string>>): TypedRing<Handlers>;
}

/**
 * The functions that a node shares with Serf. All errors are `NodeError`s with a stable `code`. After an error nothing was
 * changed or sent, unless the method says otherwise. BAD_OPTION, for a wrong argument, is not repeated at each method.
 */
export interface SerfNode extends BaseNode<NodeEventMap> {}

/**
 * The functions of a node with replicated state. Without it, because of `state: false` or a Serf protocol below 3, they throw
 * or reject with UNSUPPORTED.
 */
export interface StateApi extends KeysApi, CounterApi, AggregateApi, PhiApi {}

/** Events of a node, with the arguments of their listeners. */
export interface NodeEventMap extends BaseEventMap, StateEvents, FileEvents, LevelsEvents, ProcessEvents {}

/** Options of `createNode`. */
export interface NodeOptions
  extends BaseOptions,
    StateNodeOptions,
    IdentityOptions,
    FileNodeOptions,
    LevelsNodeOptions,
    GatewayOptions,
    RolloutNodeOptions,
    TerminalOptions {}

/** Options of `createNode` for replicated state. */
export interface StateNodeOptions extends KeysOptions, DetectorOptions, ChannelNodeOptions {}
