/**
 * Settings of the SWIM state machine, and the profiles `lan`, `wan` and `local`, with memberlist's names and values
 * (config.go). All times are in ms. An interval of 0 switches the activity off.
 */

/** Settings of SWIM, with the names of memberlist. The profile supplies the defaults. An interval of 0 switches the activity off. */
export interface SwimConfig {
  /**
   * How often this node probes a member: ms, at least `probeTimeoutMs`. A longer interval means less load and later detection.
   */
  readonly probeIntervalMs: number;
  /**
   * How long a direct ping may take before indirect pings are sent: ms. Should be above the 99th percentile of round-trip
   * times.
   */
  readonly probeTimeoutMs: number;
  /**
   * Members that are asked for an indirect ping (SWIM's k). 0: none. More of them mean fewer false suspicions and more packets.
   */
  readonly indirectChecks: number;
  /**
   * Each member sends a broadcast `retransmitMult * ceil(log10(n + 1))` times. More transmissions reach more members and cost
   * traffic.
   */
  readonly retransmitMult: number;
  /**
   * Shortest suspicion timeout: `suspicionMult * max(1, log10 n) * probeIntervalMs`. A longer one means fewer false failures
   * and later detection.
   */
  readonly suspicionMult: number;
  /**
   * Longest suspicion timeout, as a multiple of the shortest. Suspicions by other members shorten it (Lifeguard section IV-B).
   */
  readonly suspicionMaxTimeoutMult: number;
  /** The health score is at most this minus 1. Probes take score + 1 times as long (Lifeguard section IV-A). */
  readonly awarenessMaxMult: number;
  /**
   * Whether a ping to a suspect carries the suspicion (Lifeguard's buddy system), and some members ping it at once. Switch it off
   * only to measure its effect.
   */
  readonly buddy: boolean;
  /**
   * Whether relays are asked for a nack when they get no ack (Lifeguard section IV-A). Switch it off only to measure its
   * effect.
   */
  readonly nacks: boolean;
  /** Interval of full state exchanges with a random member: ms. It grows with the pool above 32 members (`pushPullScale`). */
  readonly pushPullIntervalMs: number;
  /** Shortest time between two gossip rounds: ms. A longer one means fewer packets and slower gossip. */
  readonly gossipIntervalMs: number;
  /** Members that get packets in each gossip round (the fan-out). */
  readonly gossipNodes: number;
  /** How long a dead member still gets gossip, so that it can refute a wrong suspicion. After that time it is forgotten: ms. */
  readonly gossipToTheDeadMs: number;
  /**
   * How long no other address may take over a dead member's name: ms. Default 0: another address may do so at once, because
   * containers move. In memberlist, 0 means never.
   */
  readonly deadNodeReclaimMs: number;
  /** Timeout of a stream: ms. It applies to connecting, and again to writing and reading. */
  readonly streamTimeoutMs: number;
  /** Whether an unanswered ping is repeated over TCP, in case UDP packets are lost. */
  readonly streamPings: boolean;
  /** Size up to which messages are packed into one packet: bytes. */
  readonly maxPacketBytes: number;
  /** Share of each packet that is kept for user messages while any wait: 0 … 0.5. */
  readonly userShare: number;
  /**
   * Delay of an early full state exchange after many joins or other signs of lost gossip: ms; 0 is off. It comes after one to
   * two times this value, and later above 500 members. Without it, the loss lasts until the next periodic exchange.
   */
  readonly settleIntervalMs: number;
  /** How often this node tries to reach one of the failed members again: ms; 0 is off. Serf's `ReconnectInterval`. */
  readonly reconnectIntervalMs: number;
  /** How long failed members are tried: ms. Serf's `ReconnectTimeout`. */
  readonly reconnectTimeoutMs: number;
  /** Most members in the list. Further members are refused ("member-limit"). */
  readonly maxMembers: number;
}

/** memberlist's LAN profile (config.go DefaultLANConfig): one data centre. */
export const lanConfig: SwimConfig = {
  probeIntervalMs: 1000,
  probeTimeoutMs: 500,
  indirectChecks: 3,
  retransmitMult: 4,
  suspicionMult: 4,
  suspicionMaxTimeoutMult: 6,
  awarenessMaxMult: 8,
  buddy: true,
  nacks: true,
  pushPullIntervalMs: 30_000,
  gossipIntervalMs: 200,
  gossipNodes: 3,
  gossipToTheDeadMs: 30_000,
  deadNodeReclaimMs: 0,
  streamTimeoutMs: 10_000,
  streamPings: true,
  maxPacketBytes: 1400,
  userShare: 0.25,
  settleIntervalMs: 1000,
  reconnectIntervalMs: 15_000,
  reconnectTimeoutMs: 24 * 3600 * 1000,
  maxMembers: 100_000,
};

/** memberlist's WAN profile (config.go DefaultWANConfig): slow links. */
export const wanConfig: SwimConfig = {
  ...lanConfig,
  streamTimeoutMs: 30_000,
  suspicionMult: 6,
  pushPullIntervalMs: 60_000,
  probeTimeoutMs: 3000,
  probeIntervalMs: 5000,
  gossipNodes: 4,
  gossipIntervalMs: 500,
  gossipToTheDeadMs: 60_000,
  settleIntervalMs: 3000,
  reconnectIntervalMs: 30_000,
};

/** memberlist's local profile (config.go DefaultLocalConfig): one machine. */
export const localConfig: SwimConfig = {
  ...lanConfig,
  streamTimeoutMs: 1000,
  indirectChecks: 1,
  retransmitMult: 2,
  suspicionMult: 3,
  pushPullIntervalMs: 15_000,
  probeTimeoutMs: 200,
  probeIntervalMs: 1000,
  gossipIntervalMs: 100,
  gossipToTheDeadMs: 15_000,
  settleIntervalMs: 500,
  reconnectIntervalMs: 5000,
};

export const profiles = { lan: lanConfig, wan: wanConfig, local: localConfig } as const;
export type ProfileName = keyof typeof profiles;

/** The settings of a simulated node. Real nodes accept only `SwimConfig`. */
export interface ExperimentConfig extends SwimConfig {
  /**
   * The baseline of experiments: as in plain SWIM, a node believes dead messages after many suspicions, and gossips its verdicts
   * even while it hears no peer. Default false.
   */
  readonly plainVerdicts?: boolean;
}
