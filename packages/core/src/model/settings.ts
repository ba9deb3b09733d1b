/**
 * The settings of the failure detector: kind and range of each. Options of nodes, flags of the planner, lines of scenarios and
 * the planner's own checks all read this table.
 */
import type { SwimConfig } from "./config.ts";

interface SwimSetting {
  /** `ms`: a time, which may have a fraction. `share`: a part of 1. */
  readonly kind: "ms" | "integer" | "share" | "switch";
  readonly min: number;
  readonly max: number;
  /** One line for the help of commands. */
  readonly help: string;
}

const unlimited = Number.MAX_SAFE_INTEGER;
const hourMs = 3_600_000;
const dayMs = 24 * hourMs;

const ms = (min: number, max: number, help: string): SwimSetting => ({ kind: "ms", min, max, help });
const integer = (min: number, max: number, help: string): SwimSetting => ({ kind: "integer", min, max, help });
const onOff = (help: string): SwimSetting => ({ kind: "switch", min: 0, max: 1, help });

export const swimSettings: { readonly [K in keyof SwimConfig]: SwimSetting } = {
  probeIntervalMs: ms(0, hourMs, "Time between two probes by a member."),
  probeTimeoutMs: ms(1, hourMs, "Time limit of a direct ping."),
  indirectChecks: integer(0, 64, "Number of members asked for an indirect ping."),
  gossipNodes: integer(1, 1000, "Fan-out: number of members that receive gossip in a round."),
  gossipIntervalMs: ms(0, hourMs, "Time between two rounds of gossip."),
  gossipToTheDeadMs: ms(0, unlimited, "How long dead members still receive gossip."),
  retransmitMult: integer(1, 100, "Transmissions of a broadcast: this times log10 n."),
  suspicionMult: integer(1, 1000, "Shortest suspicion: this times log10 n probe intervals."),
  suspicionMaxTimeoutMult: integer(1, 1000, "Longest suspicion, as a multiple of the shortest."),
  awarenessMaxMult: integer(1, 1000, "Largest factor by which a slow member extends its probes."),
  buddy: onOff("Pings inform a suspected member of the suspicion (Lifeguard's buddy system); on by default."),
  nacks: onOff("Relays send a nack if they receive no ack; on by default."),
  pushPullIntervalMs: ms(0, dayMs, "Time between two push/pulls, 0 for none."),
  settleIntervalMs: ms(0, hourMs, "Time until an early push/pull after many membership changes."),
  streamPings: onOff("Ping over TCP when UDP pings fail; on by default."),
  streamTimeoutMs: ms(1, hourMs, "Time limit of a TCP exchange."),
  maxPacketBytes: integer(512, 65_000, "Largest size of a packet in bytes."),
  userShare: {
    kind: "share",
    min: 0,
    max: 0.5,
    help: "Share of a packet reserved for user messages.",
  },
  maxMembers: integer(1, 10_000_000, "Maximum number of members."),
  deadNodeReclaimMs: ms(0, unlimited, "Time until a member at another address may take the name of a dead one."),
  reconnectIntervalMs: ms(0, dayMs, "Time between two attempts to reach a failed member."),
  reconnectTimeoutMs: ms(0, unlimited, "How long a failed member is tried."),
};

/** A setting's name in flags and scenarios: `probe-interval` for `probeIntervalMs`. */
export function settingWord(key: string): string {
  return key.replace(/Ms$/, "").replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}
