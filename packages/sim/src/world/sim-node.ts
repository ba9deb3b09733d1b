/** A simulated node: one machine at one address, its faults and clock, and its traffic counters. */
import type { Endpoint, Machine } from "@hearsay/core";

export interface TrafficCounters {
  readonly packetsSent: number;
  readonly bytesSent: number;
  readonly packetsReceived: number;
  readonly bytesReceived: number;
  readonly streamsOpened: number;
  /** Payload bytes on streams, in both directions, counted at the sender. */
  readonly streamBytesSent: number;
  readonly largestPacket: number;
}

/**
 * Counters per node in `Ledger.counts`: the seven of `TrafficCounters` and one unused, which fill a 64-byte cache line.
 */
const ledgerColumns = 8;
type TrafficColumns = [number, number, number, number, number, number, number];

/** The last time passed to each machine, by node index. A typed array, because every packet reads it. */
export class Clocks {
  lastClockMs = new Float64Array(64).fill(Number.NEGATIVE_INFINITY);
  /** Whether any node has ever had its own listener (`SimNode.onEvent`). */
  anyListener = false;

  /** Grows the arrays to hold `count` nodes. */
  reserve(count: number): void {
    if (count <= this.lastClockMs.length) return;
    const lastClockMs = new Float64Array(2 * count).fill(Number.NEGATIVE_INFINITY);
    lastClockMs.set(this.lastClockMs);
    this.lastClockMs = lastClockMs;
  }
}

/** Traffic counters of all nodes. Every packet updates them, so they lie together in one array. */
export class Ledger {
  /** `ledgerColumns` for each node, in the order of `TrafficCounters`. */
  counts = new Float64Array(64 * ledgerColumns);

  /** Grows the array to hold `count` nodes. */
  reserve(count: number): void {
    if (count * ledgerColumns <= this.counts.length) return;
    const counts = new Float64Array(2 * count * ledgerColumns);
    counts.set(this.counts);
    this.counts = counts;
  }

  sent(node: number, bytes: number): void {
    const { counts } = this;
    const at = node * ledgerColumns;
    counts[at]!++;
    counts[at + 1]! += bytes;
    if (bytes > counts[at + 6]!) counts[at + 6] = bytes;
  }

  received(node: number, bytes: number): void {
    const at = node * ledgerColumns;
    this.counts[at + 2]!++;
    this.counts[at + 3]! += bytes;
  }

  streamOpened(node: number): void {
    this.counts[node * ledgerColumns + 4]!++;
  }

  streamSent(node: number, bytes: number): void {
    this.counts[node * ledgerColumns + 5]! += bytes;
  }

  of(node: number): TrafficCounters {
    const [packetsSent, bytesSent, packetsReceived, bytesReceived, streamsOpened, streamBytesSent, largestPacket] =
      this.counts.subarray(node * ledgerColumns, (node + 1) * ledgerColumns) as unknown as TrafficColumns;
    return {
      packetsSent,
      bytesSent,
      packetsReceived,
      bytesReceived,
      streamsOpened,
      streamBytesSent,
      largestPacket,
    };
  }
}

/** Connections that Linux queues for a process that accepts none: the backlog of a node's server, and one more. */
const listenQueueLength = 1025;

/** A node as the network sees it, independent of its machine. */
export class NetworkNode {
  /** Dense, from 0, in the order in which nodes were added. Restarts keep it. */
  readonly index: number;
  // Set through `World` and `Network`.

  endpoint: Endpoint;
  /** The first node on the same host. Its cut links and its bandwidth apply to this node, too. */
  host: NetworkNode = this;
  /** Whether the process runs. */
  alive = true;
  /**
   * The node was stalled or blocked, and may still be. Most nodes never are; for them `stalledUntil` and `blockedUntil`
   * need not be read.
   */
  held = false;
  /**
   * Whether the host runs: it then refuses connections to ports without a process. A host that is down drops everything.
   */
  hostUp = true;
  /** Number of earlier processes at this address. */
  generation = 0;
  zone: number;
  /** Nodes with different numbers do not reach each other. */
  partition = 0;
  /** Share of packets lost on the way in and out of this node: 0 … 1. */
  ingressLoss = 0;
  egressLoss = 0;
  /** A firewall answers the TCP connections that others open to this node, or that it opens, with resets. */
  resetsInto = false;
  resetsFrom = false;
  /** The whole process is suspended until this time: world ms. */
  stalledUntil = Number.NEGATIVE_INFINITY;
  /** Messages are neither sent nor received until this time, while timers run on: world ms. */
  blockedUntil = Number.NEGATIVE_INFINITY;
  /** The node's clock minus the world's: ms. */
  clockOffset = 0;
  /** When the outgoing link is free for the next packet: world ms. */
  linkFreeAt = Number.NEGATIVE_INFINITY;
  /** Bytes in the socket's receive buffer while the process does not read. */
  inboxBytes = 0;
  /** When buffered incoming and outgoing packets are processed next: world ms. */
  inboxOpensAt = Number.NEGATIVE_INFINITY;
  outboxOpensAt = Number.NEGATIVE_INFINITY;
  /** End of the current loss burst, and start of the next one: world ms. */
  burstEndsAt = Number.NEGATIVE_INFINITY;
  burstBeginsAt = Number.NEGATIVE_INFINITY;
  /** Bytes on streams, without the frames of long-lived connections. */
  readonly exchanged = { streamBytesSent: 0, streamBytesReceived: 0 };
  /** Connections in the listen queue since the process was last stalled or blocked. */
  #queued = 0;
  protected readonly clocks: Clocks;
  readonly #ledger: Ledger;

  constructor(index: number, endpoint: Endpoint, zone: number, clocks = new Clocks(), ledger = new Ledger()) {
    this.index = index;
    this.endpoint = endpoint;
    this.zone = zone;
    this.clocks = clocks;
    this.#ledger = ledger;
    clocks.reserve(index + 1);
    ledger.reserve(index + 1);
  }

  /** To be called before `stalledUntil` or `blockedUntil` is raised. */
  hold(now: number): void {
    if (this.#runs(now)) this.#queued = 0;
    this.held = true;
  }

  /** Whether the host completes a handshake. A connection stays in the listen queue even if its other end closes it. */
  takesConnection(now: number): boolean {
    return this.#runs(now) || ++this.#queued <= listenQueueLength;
  }

  #runs(now: number): boolean {
    return Math.max(this.stalledUntil, this.blockedUntil) <= now;
  }

  /** Traffic counters up to now. */
  get traffic(): TrafficCounters {
    return this.#ledger.of(this.index);
  }

  /** The last time passed to the machine, by the node's own clock: ms. That clock never runs backwards. */
  get lastClockMs(): number {
    return this.clocks.lastClockMs[this.index]!;
  }
}

export class SimNode<M extends Machine<E>, E> extends NetworkNode {
  /** A restart replaces the machine. */
  machine: M;
  /** Called after the machine's events, if the node has an own `onEvent`. The listener may call the machine. */
  onDrained: ((onlyFrames?: boolean) => void) | undefined;
  #onEvent: ((event: E, now: number) => void) | undefined;

  constructor(index: number, machine: M, endpoint: Endpoint, zone: number, clocks?: Clocks, ledger?: Ledger) {
    super(index, endpoint, zone, clocks, ledger);
    this.machine = machine;
  }

  /** Called for each event after the machine has returned, so the listener may call the machine. */
  get onEvent(): ((event: E, now: number) => void) | undefined {
    return this.#onEvent;
  }

  set onEvent(listener: ((event: E, now: number) => void) | undefined) {
    this.#onEvent = listener;
    this.clocks.anyListener = true;
  }
}
