/** The flags of `hearsay plan`, and the planner input or protocol setting that each one sets. */
import { settingWord, swimSettings } from "@hearsay/core";

export type PlanFlagKind = "integer" | "duration" | "share" | "rate" | "bytes-rate" | "switch";

export interface PlanFlag {
  readonly flag: string;
  readonly kind: PlanFlagKind;
  readonly help: string;
}

/** By name of the planner's input. */
export const PLAN_INPUTS = {
  nodes: { flag: "nodes", kind: "integer", help: "Number of members in the pool. Required." },
  loss: { flag: "loss", kind: "share", help: "Packet loss: 2% or 0.02. Default 0." },
  latencyMs: {
    flag: "latency",
    kind: "duration",
    help: "Typical one-way delay. Default 0.5ms in the lan profile, 40ms in wan, 0.1ms in local.",
  },
  zones: {
    flag: "zones",
    kind: "integer",
    help: "Number of zones, such as data centres: adds the traffic between them. Default 1.",
  },
  regions: {
    flag: "regions",
    kind: "integer",
    help: "Number of regions with as many zones each: adds the traffic between them, with levels. Default 1.",
  },
  zoneLatencyMs: { flag: "zone-latency", kind: "duration", help: "One-way delay between zones. Default 40ms." },
  hostGraceMs: {
    flag: "host-grace",
    kind: "duration",
    help: "The agents' -host-grace: adds their keepalives, and the time to find a lost machine. Default 0: off.",
  },
  metaBytes: { flag: "meta", kind: "integer", help: "Bytes of metadata (tags) of each member. Default 0." },
  nameBytes: { flag: "name-bytes", kind: "integer", help: "Bytes of a member's name. Default 12." },
  broadcastBytes: {
    flag: "broadcast-bytes",
    kind: "integer",
    help: "Bytes of payload in a user broadcast. Default 64.",
  },
  churnPerSecond: {
    flag: "churn",
    kind: "rate",
    help: "Membership changes in the whole pool, half of them joins and half crashes: 5/min, 2/s, 100/h, 50/day. Default 0.",
  },
  budgetBytesPerSecond: {
    flag: "budget",
    kind: "bytes-rate",
    help: "Average bandwidth that one member may use for sending. Default 125kB/s.",
  },
} as const satisfies Readonly<Record<string, PlanFlag>>;

const settingKinds = { ms: "duration", integer: "integer", share: "share", switch: "switch" } as const;

/** By key of SwimConfig. */
export const PLAN_SETTINGS: Readonly<Record<string, PlanFlag>> = Object.fromEntries(
  Object.entries(swimSettings).map(([key, { kind, help }]) => [
    key,
    { flag: settingWord(key), kind: settingKinds[kind], help },
  ]),
);
