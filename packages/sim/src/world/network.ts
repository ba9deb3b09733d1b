/**
 * Model of the network between the nodes: delays, loss (uniform, in bursts, at one node, on one link), duplicates,
 * reordering, bandwidth with a bounded queue, partitions and cut links. It decides whether, when and how many times a
 * packet arrives, and knows nothing of protocols. All conditions may change while the world runs.
 */
import type { Rng } from "@hearsay/core";
import { type Latency, LatencySampler, lanLatency } from "./latency.ts";
import type { NetworkNode } from "./sim-node.ts";

/** The delays and faults of a simulated network. */
export interface NetworkConditions {
  /** Default: `lanLatency`. */
  readonly latency?: Latency;
  /** Share of all packets that are lost: 0 … 1. */
  readonly loss?: number;
  /**
   * Loss bursts, independent at each node: on average every `everyMs` a burst of `lengthMs` begins, in which the share
   * `loss` of incoming and outgoing packets is lost.
   */
  readonly bursts?: { readonly everyMs: number; readonly lengthMs: number; readonly loss: number } | undefined;
  /** Share of packets that arrive twice. */
  readonly duplicates?: number;
  /** Share of packets that are delayed by up to `ms` more, so that later packets overtake them. */
  readonly reorder?: { readonly share: number; readonly ms: number } | undefined;
  /** Outgoing link of each node: bytes per second, and the most bytes that may wait for it. */
  readonly bandwidth?: { readonly bytesPerSecond: number; readonly queueBytes: number } | undefined;
}

/** Counts of packets that did not arrive, by cause. */
export interface NetworkDrops {
  lost: number;
  cut: number;
  /** The queue of the sender's link was full. */
  queue: number;
  /** The receiver's socket buffer was full. */
  inbox: number;
  /** No node has the address. */
  nobody: number;
}

/** Linux's retransmission timeout exceeds the round trip by at least this time: ms. The timeout doubles with each loss. */
export const timeoutMarginMs = 200;
/** Links are keyed by `from * linkFactor + to`: the most nodes that a world can have. */
const linkFactor = 0x10_0000;
/** The buffer of a slow link. A packet that would wait longer is dropped: ms. */
export const maxQueueMs = 1000;
/** TCP's maximum segment size on Ethernet: bytes. */
export const segmentBytes = 1460;
/** Faster links carry larger segments, which saves events. */
const segmentsPerSecond = 200;

/** One direction of a host's slow link. */
interface Lane {
  readonly bytesPerSecond: number;
  /** World ms. */
  freeAt: number;
}

/** A host's distance from all other hosts. */
interface Distance {
  /** Added in each direction: ms. */
  readonly delayMs: number;
  /** Share of TCP's segments that are lost: 0 … 1. */
  readonly streamLoss: number;
}

export class Network {
  readonly drops: NetworkDrops = { lost: 0, cut: 0, queue: 0, inbox: 0, nobody: 0 };
  /** Arrival times of the packet that was last passed to `route`: world ms. */
  readonly arrivals: [number, number] = [0, 0];
  /** Number of times that the data last passed to `streamDelay` was lost. */
  streamLosses = 0;
  /** A firewall for packets. Streams pass. */
  filter: ((from: NetworkNode, to: NetworkNode, bytes: number) => boolean) | undefined;
  readonly #rng: Rng;
  #conditions: NetworkConditions = {};
  #sampler = new LatencySampler(lanLatency);
  #loss = 0;
  /** Links cut in one direction, and links with their own loss rate, by `from * linkFactor + to`. */
  readonly #cutLinks = new Set<number>();
  readonly #linkLoss = new Map<number, number>();
  readonly #slowLinks = new Map<NetworkNode, { readonly up: Lane; readonly down: Lane }>();
  readonly #distances = new Map<NetworkNode, Distance>();
  /** True while no node or link has a partition, cut or loss of its own: `route` then skips these checks. */
  #isUniform = true;

  constructor(rng: Rng, conditions: NetworkConditions = {}) {
    this.#rng = rng;
    this.set(conditions);
  }

  get conditions(): NetworkConditions {
    return this.#conditions;
  }

  /**
   * Changes the given conditions; `undefined` switches one off.
   * @throws RangeError for impossible values.
   */
  set(conditions: NetworkConditions): void {
    checkConditions(conditions);
    if (conditions.latency) this.#sampler = new LatencySampler(conditions.latency);
    this.#conditions = { ...this.#conditions, ...conditions };
    this.#loss = this.#conditions.loss ?? 0;
  }

  /** Must be called after a change of a node's partition or loss. */
  uneven(): void {
    this.#isUniform = false;
  }

  /** Cuts the link in one direction. */
  cut(from: NetworkNode, to: NetworkNode): void {
    this.#cutLinks.add(from.index * linkFactor + to.index);
    this.#isUniform = false;
  }

  mend(from: NetworkNode, to: NetworkNode): void {
    this.#cutLinks.delete(from.index * linkFactor + to.index);
  }

  /** Sets the loss rate of a link in one direction; 0 removes it. */
  setLinkLoss(from: NetworkNode, to: NetworkNode, loss: number): void {
    if (loss > 0) this.#linkLoss.set(from.index * linkFactor + to.index, loss);
    else this.#linkLoss.delete(from.index * linkFactor + to.index);
    this.#isUniform = false;
  }

  /** Limits each direction of a host's link, for packets and streams together. Undefined removes the limit. */
  setBandwidth(host: NetworkNode, bytesPerSecond: number | undefined): void {
    if (bytesPerSecond === undefined) this.#slowLinks.delete(host);
    else this.#slowLinks.set(host, { up: { bytesPerSecond, freeAt: 0 }, down: { bytesPerSecond, freeAt: 0 } });
  }

  /** Puts a host at a distance. Undefined removes the distance. */
  setDistance(host: NetworkNode, distance: Distance | undefined): void {
    if (distance === undefined) this.#distances.delete(host);
    else this.#distances.set(host, distance);
  }

  hasSlowLink(from: NetworkNode, to: NetworkNode): boolean {
    return this.#slowLinks.has(from.host) || this.#slowLinks.has(to.host);
  }

  /** Time until `bytes` further bytes would have passed the slow links of a path: ms. */
  queueMs(from: NetworkNode, to: NetworkNode, bytes: number, now: number): number {
    if (!this.hasSlowLink(from, to)) return 0;
    return Math.max(...this.#lanes(from, to).map((lane) => passedAt(lane, bytes, now))) - now;
  }

  /** Queues the next segment of a stream's `bytes` on the slow links of its path. `leavesAt` is in world ms. */
  queueSegment(from: NetworkNode, to: NetworkNode, bytes: number, now: number): { length: number; leavesAt: number } {
    const lanes = this.#lanes(from, to);
    const bytesPerSecond = Math.min(...lanes.map((lane) => lane.bytesPerSecond));
    const length = Math.min(bytes, Math.max(segmentBytes, Math.floor(bytesPerSecond / segmentsPerSecond)));
    return { length, leavesAt: occupy(lanes, length, now) };
  }

  #lanes(from: NetworkNode, to: NetworkNode): Lane[] {
    return [this.#slowLinks.get(from.host)?.up, this.#slowLinks.get(to.host)?.down].filter(
      (lane) => lane !== undefined,
    );
  }

  /** Removes all cuts, partitions, firewalls, bandwidths, distances and loss rates of single links and nodes; global conditions stay. */
  heal(nodes: readonly NetworkNode[]): void {
    this.#cutLinks.clear();
    this.#linkLoss.clear();
    this.#slowLinks.clear();
    this.#distances.clear();
    for (const node of nodes) {
      node.partition = 0;
      node.ingressLoss = 0;
      node.egressLoss = 0;
      node.resetsInto = false;
      node.resetsFrom = false;
    }
    this.#isUniform = true;
  }

  /** Whether packets can pass in this direction at all. */
  open(from: NetworkNode, to: NetworkNode): boolean {
    if (this.#isUniform) return true;
    if (from.partition !== to.partition) return false;
    return this.#cutLinks.size === 0 || !this.#cutLinks.has(from.host.index * linkFactor + to.host.index);
  }

  /** Decides how many copies of a packet arrive (0, 1 or 2), and sets their times in `arrivals`. */
  route(from: NetworkNode, to: NetworkNode, bytes: number, now: number): 0 | 1 | 2 {
    const { bandwidth, duplicates, reorder } = this.#conditions;
    let leaves = now;
    if (bandwidth !== undefined) {
      const waits = Math.max(0, from.linkFreeAt - now);
      if ((waits * bandwidth.bytesPerSecond) / 1000 > bandwidth.queueBytes) {
        this.drops.queue++;
        return 0;
      }
      leaves = now + waits + (bytes * 1000) / bandwidth.bytesPerSecond;
      from.linkFreeAt = leaves;
    }
    if ((!this.#isUniform && !this.open(from, to)) || this.filter?.(from, to, bytes) === false) {
      this.drops.cut++;
      return 0;
    }
    if (this.#isLost(from, to, now)) {
      this.drops.lost++;
      return 0;
    }
    if (this.#slowLinks.size > 0) {
      const lanes = this.#lanes(from, to);
      if (lanes.some((lane) => lane.freeAt > now + maxQueueMs)) {
        this.drops.queue++;
        return 0;
      }
      leaves = occupy(lanes, bytes, leaves);
    }
    this.arrivals[0] = leaves + this.#delay(from, to);
    if (reorder !== undefined && this.#rng.float() < reorder.share) this.arrivals[0] += this.#rng.float() * reorder.ms;
    if (duplicates === undefined || duplicates === 0 || this.#rng.float() >= duplicates) return 1;
    this.arrivals[1] = leaves + this.#delay(from, to);
    return 2;
  }

  /**
   * Time that `bytes` bytes take in one direction of a stream: ms. Infinity when the link is cut. Lost data is sent again after a
   * timeout that doubles (RFC 6298).
   * @param isFollowed whether further segments follow at once. They reveal a first loss within a round trip (RFC 8985).
   */
  streamDelay(from: NetworkNode, to: NetworkNode, bytes: number, now: number, isFollowed = false): number {
    this.streamLosses = 0;
    if (!this.open(from, to)) return Number.POSITIVE_INFINITY;
    const delay = this.#delay(from, to) + this.sendingMs(bytes);
    const roundTripMs = this.roundTripMs(from, to);
    let waited = 0;
    for (let rto = roundTripMs + timeoutMarginMs; this.#isSegmentLost(from, to, now, waited) && rto < 60_000; ) {
      const isFast = isFollowed && this.streamLosses === 0;
      this.streamLosses++;
      waited += isFast ? roundTripMs : rto;
      if (!isFast) rto *= 2;
    }
    return delay + waited;
  }

  /** Time that one segment of a TCP handshake takes: ms. Infinity if it is lost. */
  segmentDelay(from: NetworkNode, to: NetworkNode, now: number): number {
    if (!this.open(from, to)) return Number.POSITIVE_INFINITY;
    const delay = this.#delay(from, to) + this.queueMs(from, to, 0, now);
    return this.#isSegmentLost(from, to, now) ? Number.POSITIVE_INFINITY : delay;
  }

  /** Draws whether any of the full segments in `bytes` bytes of a stream is lost. */
  losesSegment(from: NetworkNode, to: NetworkNode, bytes: number, now: number): boolean {
    for (let rest = bytes; rest >= segmentBytes; rest -= segmentBytes)
      if (this.#isSegmentLost(from, to, now)) return true;
    return false;
  }

  /** The typical round trip of a path with empty queues: ms. */
  roundTripMs(from: NetworkNode, to: NetworkNode): number {
    const sampler = this.#sampler;
    return sampler.medianMs(from.zone, to.zone) + sampler.medianMs(to.zone, from.zone) + 2 * this.#distanceMs(from, to);
  }

  /** Time for which `bytes` bytes occupy a link: ms. */
  sendingMs(bytes: number): number {
    const { bandwidth } = this.#conditions;
    return bandwidth === undefined ? 0 : (bytes * 1000) / bandwidth.bytesPerSecond;
  }

  #delay(from: NetworkNode, to: NetworkNode): number {
    // Without zones the receiver's object is not read: in a large pool that would be a cache miss for every packet.
    const latencyMs = this.#sampler.zoned
      ? this.#sampler.sample(this.#rng, from.zone, to.zone)
      : this.#sampler.sample(this.#rng, 0, 0);
    return latencyMs + this.#distanceMs(from, to);
  }

  #distanceMs(from: NetworkNode, to: NetworkNode): number {
    if (this.#distances.size === 0 || from.host === to.host) return 0;
    return (this.#distances.get(from.host)?.delayMs ?? 0) + (this.#distances.get(to.host)?.delayMs ?? 0);
  }

  #isSegmentLost(from: NetworkNode, to: NetworkNode, now: number, aheadMs = 0): boolean {
    return this.#isLost(from, to, now, aheadMs) || this.#isLostOnLinkOf(from) || this.#isLostOnLinkOf(to);
  }

  #isLostOnLinkOf({ host }: NetworkNode): boolean {
    const loss = this.#distances.get(host)?.streamLoss ?? 0;
    return loss > 0 && this.#rng.float() < loss;
  }

  /**
   * Draws whether a packet is lost. A retransmission is sent `aheadMs` after `now`: of the loss bursts, only the current
   * one is considered for it.
   */
  #isLost(from: NetworkNode, to: NetworkNode, now: number, aheadMs = 0): boolean {
    if (this.#loss > 0 && this.#rng.float() < this.#loss) return true;
    if (!this.#isUniform) {
      if (from.egressLoss > 0 && this.#rng.float() < from.egressLoss) return true;
      if (to.ingressLoss > 0 && this.#rng.float() < to.ingressLoss) return true;
      if (this.#linkLoss.size > 0) {
        const loss = this.#linkLoss.get(from.index * linkFactor + to.index);
        if (loss !== undefined && this.#rng.float() < loss) return true;
      }
    }
    const { bursts } = this.#conditions;
    if (bursts === undefined) return false;
    const inBurst = this.#inBurst(from, now, aheadMs) || this.#inBurst(to, now, aheadMs);
    return inBurst && this.#rng.float() < bursts.loss;
  }

  /**
   * Whether a node is in a loss burst. Pauses and lengths are exponentially distributed, and are drawn only as far as
   * `now` requires.
   */
  #inBurst(node: NetworkNode, now: number, aheadMs: number): boolean {
    const { everyMs, lengthMs } = this.#conditions.bursts!;
    if (node.burstBeginsAt === Number.NEGATIVE_INFINITY) node.burstBeginsAt = now + this.#exponential(everyMs);
    while (node.burstBeginsAt <= now) {
      node.burstEndsAt = node.burstBeginsAt + this.#exponential(lengthMs);
      node.burstBeginsAt = node.burstEndsAt + this.#exponential(everyMs);
    }
    return now + aheadMs < node.burstEndsAt;
  }

  #exponential(meanMs: number): number {
    return -meanMs * Math.log(1 - this.#rng.float());
  }
}

/** When further bytes would have passed a lane: world ms. */
function passedAt(lane: Lane, bytes: number, now: number): number {
  return Math.max(now, lane.freeAt) + (bytes * 1000) / lane.bytesPerSecond;
}

/** Appends bytes to the queue of each lane. Returns when they have passed all lanes: world ms. */
function occupy(lanes: readonly Lane[], bytes: number, now: number): number {
  for (const lane of lanes) lane.freeAt = passedAt(lane, bytes, now);
  return Math.max(now, ...lanes.map((lane) => lane.freeAt));
}

function checkConditions(conditions: NetworkConditions): void {
  const share = (name: string, value: number | undefined) => {
    if (value !== undefined && !(value >= 0 && value <= 1))
      throw new RangeError(`${name} must be a number from 0 to 1, received ${value}`);
  };
  const above = (name: string, value: number | undefined) => {
    if (value !== undefined && !(value > 0 && Number.isFinite(value))) {
      throw new RangeError(`${name} must be greater than 0, received ${value}`);
    }
  };
  const { bursts, reorder, bandwidth } = conditions;
  share("loss", conditions.loss);
  share("duplicates", conditions.duplicates);
  share("bursts.loss", bursts?.loss);
  above("bursts.everyMs", bursts?.everyMs);
  above("bursts.lengthMs", bursts?.lengthMs);
  share("reorder.share", reorder?.share);
  above("reorder.ms", reorder?.ms);
  above("bandwidth.bytesPerSecond", bandwidth?.bytesPerSecond);
  above("bandwidth.queueBytes", bandwidth?.queueBytes);
}
