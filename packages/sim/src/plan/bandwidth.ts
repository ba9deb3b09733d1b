/**
 * Average traffic that one member sends, by part: bytes and packets per second. Sizes count only payloads; IP and
 * UDP add 28 bytes to each packet. Compression, which shortens push/pulls on real sockets, is left out.
 *
 *   probes      (ping + ack)/T; for unanswered pings also the relays' packets and a stream
 *   push/pull   2 · list / (interval · scale): a member answers as many exchanges as it starts
 *   gossip      changes/s · transmissions · their bytes; nothing at rest
 */
import { confirmationsWanted, pushPullScale } from "@hearsay/core";
import { keepaliveMs } from "@hearsay/features/detectors/protocol/crash/host-watch";
import { probeChances } from "./chance.ts";
import { type FigureGroup, figuresOf, papers } from "./figure.ts";
import { health } from "./health.ts";
import type { PlanInputs } from "./inputs.ts";
import { type Sizes, sizesOf } from "./sizes.ts";
import { carriersPerSecond, transmitLimit } from "./transmissions.ts";

/** Traffic that one member sends. */
export interface Bandwidth {
  /** Traffic of probes. */
  readonly probeBytesPerSecond: number;
  /** Traffic of probes on streams. */
  readonly probeStreamBytesPerSecond: number;
  /** Traffic of gossip. */
  readonly gossipBytesPerSecond: number;
  /** Traffic of push/pulls. */
  readonly pushPullBytesPerSecond: number;
  /** Probes and, with churn, gossip. */
  readonly atRestBytesPerSecond: number;
  /** Traffic at rest plus push/pulls. */
  readonly totalBytesPerSecond: number;
  /** Packets of probes, gossip and keepalives. */
  readonly packetsPerSecond: number;
  /** Time between two exchanges that a member starts: ms; Infinity when they are disabled. */
  readonly pushPullEveryMs: number;
  /** Both directions of one exchange. */
  readonly pushPullExchangeBytes: number;
  /** Push/pulls in the whole pool. */
  readonly poolPushPullsPerSecond: number;
  /** Traffic of push/pulls in the whole pool. */
  readonly poolPushPullBytesPerSecond: number;
  /** Packets of one user broadcast in the whole pool. */
  readonly broadcastPackets: number;
  /** Bytes of these packets. */
  readonly broadcastBytes: number;
}

export function bandwidth(inputs: PlanInputs): Bandwidth {
  const sizes = sizesOf(inputs);
  const probes = probeTraffic(inputs, sizes);
  const gossip = gossipTraffic(inputs, sizes);
  const keepalives = keepaliveTraffic(inputs);
  const every = inputs.config.pushPullIntervalMs * pushPullScale(inputs.nodes);
  const pushPullEveryMs = every > 0 ? every : Number.POSITIVE_INFINITY;
  const pushPullBytesPerSecond = (2 * sizes.pushPull * 1000) / pushPullEveryMs;
  const atRestBytesPerSecond = probes.bytes + gossip.bytes + keepalives.bytes;
  const limit = transmitLimit(inputs);
  const { gossipShare } = carriers(inputs);
  const alone = inputs.nodes * limit * gossipShare;
  const aboard = inputs.nodes * limit * (1 - gossipShare);
  return {
    probeBytesPerSecond: probes.bytes,
    probeStreamBytesPerSecond: probes.streamBytes,
    gossipBytesPerSecond: gossip.bytes,
    pushPullBytesPerSecond,
    atRestBytesPerSecond,
    totalBytesPerSecond: atRestBytesPerSecond + pushPullBytesPerSecond,
    packetsPerSecond: probes.packets + gossip.packets + keepalives.packets,
    pushPullEveryMs,
    pushPullExchangeBytes: 2 * sizes.pushPull,
    poolPushPullsPerSecond: (inputs.nodes * 1000) / pushPullEveryMs,
    poolPushPullBytesPerSecond: inputs.nodes * pushPullBytesPerSecond,
    broadcastPackets: alone,
    broadcastBytes: alone * sizes.gossipPacket(1, sizes.userMessage) + aboard * aboardBytes(sizes.userMessage),
  };
}

function probeTraffic(inputs: PlanInputs, sizes: Sizes): { bytes: number; streamBytes: number; packets: number } {
  const { config, loss, nodes } = inputs;
  const chances = probeChances(inputs);
  const arrives = 1 - loss;
  const indirect = 1 - chances.direct;
  const asked = indirect * Math.min(config.indirectChecks, Math.max(0, nodes - 2));
  const relayed = asked * arrives;
  const acked = relayed * arrives ** 2;
  const nacked = config.nacks ? relayed - acked : 0;
  const streams = (config.streamPings ? indirect : 0) * (sizes.ping + sizes.bareAck);
  const bytes =
    sizes.ping +
    arrives * sizes.ack +
    asked * sizes.indirectPing +
    relayed * (sizes.ping + arrives * sizes.ack) +
    acked * sizes.bareAck +
    nacked * sizes.nack +
    streams;
  const packets = 1 + arrives + asked + relayed * (1 + arrives) + acked + nacked;
  const rate = (1000 * health(inputs).probes) / config.probeIntervalMs;
  return { bytes: rate * bytes, streamBytes: rate * streams, packets: rate * packets };
}

/** With `hostGraceMs`. A lost keepalive causes a ping and its ack. */
function keepaliveTraffic({ hostGraceMs, loss, nameBytes }: PlanInputs): { bytes: number; packets: number } {
  const packets = hostGraceMs ? (1000 / keepaliveMs(hostGraceMs)) * (1 + 2 * loss) : 0;
  // A checksum, the type of a user message, an envelope with the sender's name, and the message.
  return { packets, bytes: packets * (5 + 1 + 2 + nameBytes + 8) };
}

/**
 * Updates that a membership change causes on average, each of which every member forwards. Half of the changes are joins,
 * half crashes.
 */
export function updatesPerChange({ nodes, config }: PlanInputs): number {
  const crash = 2 + confirmationsWanted(config.suspicionMult, nodes);
  return (1 + crash) / 2;
}

function gossipTraffic(inputs: PlanInputs, sizes: Sizes): { bytes: number; packets: number } {
  // Gossip carries each false suspicion and its refutation. The refutation replaces the suspicion in the queues. It lags by the time
  // in which the suspicion reaches its member: about ln n received transmissions of each sender, as in a logistic epidemic.
  const suspicionShare = Math.min(1, Math.log(inputs.nodes) / (1 - inputs.loss) / transmitLimit(inputs));
  const suspicions = (1000 * health(inputs).suspicions) / inputs.config.probeIntervalMs;
  const mistaken = (1 + suspicionShare) * inputs.nodes * suspicions;
  const updates = inputs.churnPerSecond * updatesPerChange(inputs) + mistaken;
  if (updates === 0) return { bytes: 0, packets: 0 };
  const transmissions = updates * transmitLimit(inputs);
  const perChange = updatesPerChange(inputs);
  const crash = 2 * perChange - 1;
  const message = (sizes.aliveMessage + (crash - 1) * sizes.suspectMessage + sizes.deadMessage) / (2 * perChange);
  const { perSecond, gossipShare } = carriers(inputs);
  // The number of updates in transmission at one time is Poisson distributed; a packet carries all of them.
  const underWay = transmissions / perSecond;
  // Exact also for very few updates.
  const perPacket = underWay / -Math.expm1(-underWay);
  const packets = (transmissions * gossipShare) / perPacket;
  const bytes =
    packets * (sizes.gossipPacket(1, message) + (perPacket - 1) * aboardBytes(message)) +
    transmissions * (1 - gossipShare) * aboardBytes(message);
  return { bytes, packets };
}

/** Bytes that a message adds to an existing compound packet. */
function aboardBytes(message: number): number {
  return message + 2;
}

function carriers(inputs: PlanInputs): { perSecond: number; gossipShare: number } {
  const perSecond = carriersPerSecond(inputs);
  return { perSecond, gossipShare: 1 - 2000 / inputs.config.probeIntervalMs / perSecond };
}

export function bandwidthGroup(inputs: PlanInputs, b: Bandwidth): FigureGroup {
  const figure = figuresOf(b);
  const figures = [
    figure(
      "probeBytesPerSecond",
      "probes",
      "bytes/s",
      inputs.loss > 0 ? "(ping + ack + lost share x (relays + stream))/T" : "(ping + ack)/T",
      `${papers.swim} 3.1; wire/src/messages/sizes.ts`,
    ),
    figure(
      "gossipBytesPerSecond",
      "gossip",
      "bytes/s",
      "changes/s x updates x transmissions x bytes",
      "core/src/gossip/gossip.ts; core/src/context/broadcast-queue.ts",
    ),
    figure(
      "atRestBytesPerSecond",
      "together, at rest",
      "bytes/s",
      inputs.hostGraceMs ? "probes + gossip + keepalives" : "probes + gossip",
      "this plan",
    ),
    figure(
      "pushPullBytesPerSecond",
      "push/pull",
      "bytes/s",
      "2 x list/(interval x scale)",
      "core/src/push-pull/push-pull.ts; core/src/model/formulas.ts pushPullScale",
    ),
    figure("totalBytesPerSecond", "all, with push/pull", "bytes/s", "at rest + push/pull", "this plan"),
    figure("packetsPerSecond", "packets", "packets/s", "2/T + lost share x 4 x relays + gossip", `${papers.swim} 3.1`),
  ];
  return { key: "traffic", title: "One member sends", figures };
}

export function pushPullGroup(b: Bandwidth): FigureGroup {
  const source = "core/src/push-pull/push-pull.ts; core/src/model/formulas.ts pushPullScale";
  const every = Number.isFinite(b.pushPullEveryMs) ? b.pushPullEveryMs : null;
  return {
    key: "pushPull",
    title: "Push/pull",
    figures: [
      {
        key: "everyMs",
        title: "a member begins one every",
        value: every,
        unit: "ms",
        formula: "interval x (ceil(log2 n - 5) + 1), above 32 members",
        source,
      },
      {
        key: "exchangeBytes",
        title: "one exchange, both ways",
        value: b.pushPullExchangeBytes,
        unit: "bytes",
        formula: "2 x (head + n x entry)",
        source: "wire/src/messages/sizes.ts",
      },
      {
        key: "poolPerSecond",
        title: "in the whole pool",
        value: b.poolPushPullsPerSecond,
        unit: "per second",
        formula: "n/(interval x scale)",
        source,
      },
      {
        key: "poolBytesPerSecond",
        title: "in the whole pool",
        value: b.poolPushPullBytesPerSecond,
        unit: "bytes/s",
        formula: "n x 2 x list/(interval x scale)",
        source,
      },
    ],
  };
}
