/** Settings of the Serf layer. Durations are in milliseconds. */
import { SerfError } from "./errors.ts";

export interface SerfConfig {
  /** Interval at which expired failed and left members are erased: ms. */
  readonly reapIntervalMs: number;
  /** How long a failed member is kept, and reconnecting to it is tried: ms since its failure. */
  readonly reconnectTimeoutMs: number;
  /** How long a member that left is kept: ms since it left, or since it failed if it was forced to leave. */
  readonly tombstoneTimeoutMs: number;
  /** How long an intent about an unknown name is kept for the member to appear: ms. */
  readonly recentIntentTimeoutMs: number;
  /** Longest wait for a broadcast to be transmitted, in `leave` and before a prune: ms. */
  readonly broadcastTimeoutMs: number;
  /** How long a leaving node still answers probes after its leave was broadcast: ms. */
  readonly leavePropagateMs: number;
  /** A failed member that rejoins within this time counts as flapping: ms. Telemetry only. */
  readonly flapTimeoutMs: number;
  /** Limit of kept intents about unknown names; beyond it the oldest are evicted. */
  readonly maxRecentIntents: number;
  /**
   * Size of the event buffer, which serves duplicate detection and state exchange: Lamport times. All members should use the
   * same; Serf's is 512.
   */
  readonly eventBuffer: number;
  /** Size of the query buffer, for duplicate detection: Lamport times. */
  readonly queryBuffer: number;
  /** Limit of the names and payloads in the event buffer: bytes. Beyond it the oldest times are evicted. */
  readonly maxEventBytes: number;
  /** Largest encoded response to a query: bytes. */
  readonly queryResponseSizeLimit: number;
  /** Largest encoded query that this node sends: bytes. */
  readonly querySizeLimit: number;
  /** Largest encoded user event that this node sends: bytes, at most 9216. */
  readonly userEventSizeLimit: number;
  /** Default timeout of a query: this many gossip intervals for each decimal digit of the number of alive members. */
  readonly queryTimeoutMult: number;
  /**
   * Limit of each of the three broadcast queues: intents, queries and user events; at least 1. Beyond it the most often
   * transmitted messages are dropped at once. Serf checks its queues only every 30 s, but peers fill these queues as well.
   */
  readonly maxQueueDepth: number;
  /** When another node claims this node's name, ask the pool by a query which of the two to keep. */
  readonly resolveConflicts: boolean;
}

export const serfDefaults: SerfConfig = {
  reapIntervalMs: 15_000,
  reconnectTimeoutMs: 24 * 3600 * 1000,
  tombstoneTimeoutMs: 24 * 3600 * 1000,
  recentIntentTimeoutMs: 5 * 60 * 1000,
  broadcastTimeoutMs: 5000,
  leavePropagateMs: 1000,
  flapTimeoutMs: 60_000,
  maxRecentIntents: 8192,
  eventBuffer: 512,
  queryBuffer: 512,
  maxEventBytes: 2 * 1024 * 1024,
  queryResponseSizeLimit: 1024,
  querySizeLimit: 1024,
  userEventSizeLimit: 512,
  queryTimeoutMult: 16,
  maxQueueDepth: 4096,
  resolveConflicts: true,
};

/** Upper limit of the configurable size of user events: bytes (Serf's constant `UserEventSizeLimit`). */
export const maxUserEventBytes = 9216;

const minProtocol = 2;
/** The latest Serf protocol version. */
export const maxProtocol = 5;

/** The version bytes that announce a Serf protocol version: minimum, maximum, current. Throws SerfError "protocol-version". */
export function protocolVersions(protocol: number): readonly [min: number, max: number, current: number] {
  if (Number.isInteger(protocol) && protocol >= minProtocol && protocol <= maxProtocol)
    return [minProtocol, maxProtocol, protocol];
  throw new SerfError(
    "protocol-version",
    `Protocol version '${protocol}' must be in range: [${minProtocol}, ${maxProtocol}]`,
  );
}

/** Adds the defaults. Throws RangeError for a user event limit over 9216. */
export function completeConfig(given: Partial<SerfConfig> | undefined, reconnectTimeoutMs: number): SerfConfig {
  const config: SerfConfig = { ...serfDefaults, ...given, reconnectTimeoutMs };
  if (config.userEventSizeLimit > maxUserEventBytes)
    throw new RangeError(`user event size limit exceeds limit of ${maxUserEventBytes} bytes`);
  return config;
}
