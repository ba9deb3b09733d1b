/**
 * Limits of a pool. Each limit states how much of it is used: at a share of 1 it is reached, and the limit with the
 * highest share is reached first. `breakingPoint` enlarges the pool with the same settings until a limit is reached.
 */

import { suspicionMinMs } from "@hearsay/core";
import { limits as wireLimits } from "@hearsay/wire";
import { bandwidth } from "./bandwidth.ts";
import { delayQuantileMs } from "./chance.ts";
import { churn } from "./churn.ts";
import { convergence } from "./convergence.ts";
import { papers } from "./figure.ts";
import { isLargePool, longestLatencyMs, type PlanInputs } from "./inputs.ts";
import { causeOfMistakes, mistakes } from "./mistakes.ts";
import { sizesOf } from "./sizes.ts";
import { carriersPerSecond, transmitLimit } from "./transmissions.ts";

/** A limit of the protocol or of the traffic budget, and the share of it that the planned pool uses. */
export interface Limit {
  /** kebab-case. */
  readonly key: string;
  /** Title in text output. */
  readonly title: string;
  /** The setting to change, as in `PlanInputs` or `SwimConfig`. */
  readonly setting: string;
  /** Amount that the pool uses. */
  readonly used: number;
  /** Amount that the limit allows. */
  readonly available: number;
  /** Unit of `used` and `available`. */
  readonly unit: "bytes" | "bytes/s" | "ms" | "per second" | "per day" | "count" | "share";
  /** `used / available`. */
  readonly share: number;
  /** Effect of exceeding the limit. */
  readonly beyond: string;
  /** The formula, on one line. */
  readonly formula: string;
  /** Source of the formula. */
  readonly source: string;
}

/**
 * Time to process and answer a push/pull: ms for each MB of the uncompressed list. Measured with one whole node among 10,000 played
 * members: turns of about 150 ms for 1.1 MB, 300 ms for 1.8 MB and 850 ms for 6 MB, with Node.js 20 on a Xeon core at 2 GHz.
 */
const mergeMsPerMB = 140;
/**
 * Receive buffer of the UDP socket (Linux doubles the 2 MiB that the driver requests), and the memory that each packet
 * takes in it in addition to its payload: bytes.
 */
const receiveBufferBytes = 4 * 1024 * 1024;
const packetCostBytes = 800;
/** Pause of a process that the receive buffer should cover: ms. */
const pauseMs = 1000;
/** Largest UDP payload in an Ethernet frame, without the headers of IPv4 and UDP: bytes. */
const frameBytes = 1500 - 28;
/** Time steps for `convergence`: a coarse result is enough here. */
const coarse = 250;
/** Largest pool considered: members. */
const mostNodes = 1_000_000;

/** All limits, in descending order of use. */
export function limitsOf(inputs: PlanInputs): Limit[] {
  const { config, nodes, loss } = inputs;
  const latencyMs = longestLatencyMs(inputs);
  const sizes = sizesOf(inputs);
  const traffic = bandwidth(inputs);
  const carried = churn(inputs);
  const wrong = mistakes(inputs);
  const cause = causeOfMistakes(inputs);
  const news = convergence(inputs, coarse);
  const list: Limit[] = [];
  const add = (limit: Omit<Limit, "share">): void => {
    list.push({ ...limit, share: limit.used / limit.available });
  };
  add({
    key: "packet-budget",
    title: "an update with its meta in a packet",
    setting: "metaBytes",
    used: sizes.aliveMessage + 2,
    available: config.maxPacketBytes - 2 - sizes.ping,
    unit: "bytes",
    beyond: "joins and meta changes cannot be piggybacked on a ping, and eventually do not fit in any packet",
    formula: "alive + 2 <= packet - ping - 2",
    source: "core/src/gossip/gossip.ts fill",
  });
  add({
    key: "broadcast-size",
    title: "the user broadcast in a packet",
    setting: "broadcastBytes",
    used: sizes.userMessage + 2,
    available: config.maxPacketBytes - 2,
    unit: "bytes",
    beyond: "the broadcast does not fit in a packet and is never sent",
    formula: "payload + 3 <= packet - 2",
    source: "core/src/gossip/gossip.ts fill",
  });
  if (config.maxPacketBytes > frameBytes) {
    add({
      key: "frame",
      title: "a packet in an Ethernet frame",
      setting: "maxPacketBytes",
      used: config.maxPacketBytes,
      available: frameBytes,
      unit: "bytes",
      beyond: "full packets are fragmented, and one lost fragment loses the whole packet",
      formula: "packet <= 1500 - 28",
      source: "RFC 791, RFC 768",
    });
  }
  add({
    key: "queue-growth",
    title: "updates, whole pool",
    // False suspicions and their refutations fill the queues, too.
    setting:
      carried.offeredUpdatesPerSecond > carried.capacityUpdatesPerSecond && inputs.churnPerSecond === 0
        ? cause
        : "churnPerSecond",
    used: carried.offeredUpdatesPerSecond,
    available: carried.capacityUpdatesPerSecond,
    unit: "per second",
    beyond: isLargePool(inputs)
      ? "the queues of random gossip grow without bound (Hearsay nodes need it mainly for suspicions, and carry more)"
      : "queues grow without bound, and updates arrive late or never",
    formula: "updates/s x transmissions <= packets/s x updates in a packet",
    source: "core/src/context/broadcast-queue.ts",
  });
  add({
    key: "transmissions",
    title: "transmissions that reach all members",
    setting: "retransmitMult",
    used: Math.log(nodes) / (1 - loss),
    available: transmitLimit(inputs),
    unit: "count",
    beyond: "each broadcast misses a member on average, which then waits for a push/pull",
    formula: "ln n/(1 - loss) <= mult x ceil(log10(n + 1))",
    source: `${papers.demers} 1.4; core/src/model/formulas.ts`,
  });
  add({
    key: "probe-timeout",
    title: "99 % of round trips in the probe timeout",
    setting: "probeTimeoutMs",
    used: delayQuantileMs(2, latencyMs, 0.99),
    available: config.probeTimeoutMs,
    unit: "ms",
    beyond: "direct pings to healthy members time out, so probes fall back to relays and TCP",
    formula: "q99(round trip) <= probe timeout",
    source: `${papers.swim} 3.1 (T >= 3 x RTT)`,
  });
  // If gossip alone does not reach all members, the limit on transmissions reports it.
  if (news.everyoneMs !== null) {
    add({
      key: "suspicion",
      title: "accusation and refutation in a suspicion",
      setting: "suspicionMult",
      used: 2 * news.everyoneMs,
      available: suspicionMinMs(config.suspicionMult, nodes, config.probeIntervalMs),
      unit: "ms",
      beyond: "a healthy suspect's answer comes too late",
      formula: "2 x time to all <= mult x log10 n x T",
      source: `${papers.swim} 4.2; ${papers.lifeguard} IV-B`,
    });
  }
  add({
    key: "false-deaths",
    title: "healthy members declared dead, whole pool",
    setting: cause,
    used: wrong.deathsPerPoolDay,
    available: 1,
    unit: "per day",
    beyond: "more than one healthy member a day is declared dead",
    formula: "n x suspicions x (unheard + missed)",
    source: `${papers.swim} 3.1, 4.2`,
  });
  add({
    key: "bandwidth",
    title: `bandwidth, ${percent(traffic.pushPullBytesPerSecond / traffic.totalBytesPerSecond)} of it push/pull`,
    setting: traffic.pushPullBytesPerSecond > traffic.atRestBytesPerSecond ? "pushPullIntervalMs" : "probeIntervalMs",
    used: traffic.totalBytesPerSecond,
    available: inputs.budgetBytesPerSecond,
    unit: "bytes/s",
    beyond: "a member sends more than its budget (-budget)",
    formula: "probes + gossip + 2 x list/(interval x scale)",
    source: "core/src/push-pull/push-pull.ts",
  });
  if (config.pushPullIntervalMs > 0) {
    add({
      key: "push-pull-pause",
      title: "the pause that a push/pull makes",
      setting: "nodes",
      used: (sizes.pushPull / 1e6) * mergeMsPerMB,
      // A prober accepts an ack until the end of its probe interval, so a shorter pause only delays the ack.
      available: config.probeIntervalMs,
      unit: "ms",
      beyond: "a push/pull blocks a member for a whole probe, so healthy members are suspected",
      formula: `list x ${mergeMsPerMB} ms/MB (measured) <= T`,
      source: `sim/src/plan/limits.ts; ${papers.swim} 3.1`,
    });
    add({
      key: "stream-size",
      title: "a push/pull's list on an encrypted stream",
      setting: "nodes",
      used: sizes.pushPull,
      available: wireLimits.maxSealedStreamBytes,
      unit: "bytes",
      beyond: "lists are refused when encrypted; without encryption at twice that",
      formula: "head + n x entry <= 20 MiB",
      source: "wire/src/checks/limits.ts",
    });
    add({
      key: "settling",
      title: "newcomers between two push/pulls",
      setting: "pushPullIntervalMs",
      // Half of the changes are joins; a member takes part in two exchanges per interval.
      used: ((inputs.churnPerSecond / 2) * traffic.pushPullEveryMs) / 2 / 1000,
      available: Math.max(1, Math.floor(nodes / 16)),
      unit: "count",
      beyond: "each burst of joins triggers extra push/pulls",
      formula: "joins/s x interval x scale/2 <= n/16",
      source: "core/src/push-pull/push-pull.ts onJoined",
    });
  }
  add({
    key: "members",
    title: "members",
    setting: "maxMembers",
    used: nodes,
    available: config.maxMembers,
    unit: "count",
    beyond: "newcomers are refused",
    formula: "n <= maxMembers",
    source: "core/src/model/config.ts",
  });
  add({
    key: "udp-buffer",
    title: "packets that come in a pause of 1 s",
    setting: "gossipNodes",
    used: ((carriersPerSecond(inputs) * pauseMs) / 1000) * (config.maxPacketBytes + packetCostBytes),
    available: receiveBufferBytes,
    unit: "bytes",
    beyond: "the kernel drops packets while a process is paused",
    formula: "packets/s at full load x 1 s x (packet + 800) <= 4 MiB",
    source: "node/src/network/sockets.ts; socket(7) SO_RCVBUF",
  });
  if (config.gossipToTheDeadMs > 0 && news.everyoneBadMs !== null) {
    add({
      key: "dead-memory",
      title: "a death reaches all members before it is forgotten",
      setting: "gossipToTheDeadMs",
      used: news.everyoneBadMs,
      available: config.gossipToTheDeadMs,
      unit: "ms",
      beyond: "a push/pull with a member that missed the death brings the dead member back",
      formula: "time to all (99 %) <= gossip to the dead",
      source: `${papers.demers} 2.1 (death certificates)`,
    });
  }
  return list.sort((a, b) => b.share - a.share || (a.key < b.key ? -1 : 1));
}

/** The smallest pool, to within about 1 %, that reaches a limit with these settings; undefined if none does. */
export function breakingPoint(inputs: PlanInputs): { readonly nodes: number; readonly limit: Limit } | undefined {
  // Churn is proportional to the number of members.
  const at = (nodes: number): Limit => {
    const scaled = (inputs.churnPerSecond * nodes) / inputs.nodes;
    return limitsOf({ ...inputs, nodes, churnPerSecond: scaled })[0]!;
  };
  let low = inputs.nodes;
  const first = at(low);
  if (first.share >= 1) return { nodes: low, limit: first };
  let high = low;
  let broken = first;
  while (broken.share < 1) {
    if (high >= mostNodes) return undefined;
    low = high;
    high = Math.min(mostNodes, high * 2);
    broken = at(high);
  }
  while (high - low > 1 && high / low > 1.01) {
    const middle = Math.round(Math.sqrt(low * high));
    const limit = at(middle);
    if (limit.share >= 1) {
      high = middle;
      broken = limit;
    } else {
      low = middle;
    }
  }
  return { nodes: high, limit: broken };
}

function percent(share: number): string {
  return `${Math.round(100 * share)} %`;
}
