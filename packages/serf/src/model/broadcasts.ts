/** Serf's broadcast queues: intents, queries and user events. The failure detector holds them and transmits the messages. */
import { type Carrier, MessageType, type Swim, type SwimConfig } from "@hearsay/core";
import { SerfType } from "./messages.ts";
import { QueuedEvents } from "./queued-events.ts";
import { QueuedQueries } from "./queued-queries.ts";
import type { SerfDropReason, SerfOptions } from "./types.ts";

/** Numbers of the queues in the failure detector, most urgent first. */
export const Queue = { intents: 0, queries: 1, events: 2 } as const;
type QueueNumber = (typeof Queue)[keyof typeof Queue];

/** Overhead of a gossiped message: the compound header, its entry there, and the type byte of a user message. */
const gossipOverhead = 5;

/** Gossip rounds that a short query gets beyond those that its transmissions need, because timers have jitter and may be late. */
const spareRounds = 2;

interface BroadcastsParts {
  readonly swim: Swim;
  readonly config: Pick<SwimConfig, "gossipIntervalMs" | "gossipNodes" | "maxPacketBytes">;
  readonly broadcast: SerfOptions["broadcast"];
  /** Also spreads the intents. */
  readonly carrier?: Carrier | undefined;
  /** Limit of each queue. */
  readonly maxQueueDepth: number;
  /** A broadcast has ended at once, since there is no other live member. */
  readonly onLocal: (id: number) => void;
  readonly onDrop: (reason: SerfDropReason) => void;
}

export class Broadcasts {
  readonly #parts: BroadcastsParts;
  /** Broadcasts whose `broadcast-done` event the caller gets. */
  readonly #awaited = new Set<number>();
  /** Number of the last broadcast that the detector did not send. These numbers are negative; the detector's are positive. */
  #localId = 0;
  readonly #events = new QueuedEvents();
  readonly #queries = new QueuedQueries((id) => this.#parts.swim.cancelUser(id, Queue.queries));
  #wasAlone = true;

  constructor(parts: BroadcastsParts) {
    this.#parts = parts;
  }

  /** Largest message that a packet can carry together with others: bytes. It depends on the encryption. */
  get maxMessageBytes(): number {
    const { config, swim } = this.#parts;
    return config.maxPacketBytes - swim.codec.packetOverhead() - gossipOverhead;
  }

  /** When to call `review` at the latest: ms. */
  get deadline(): number {
    return this.#queries.deadline;
  }

  /**
   * Queues a message of this node. Returns the number that the `broadcast-done` event will carry.
   * @param sendUntil see `SerfOptions.broadcast`
   */
  send(message: Uint8Array, queue: QueueNumber, now: number, sendUntil?: number): number {
    const { swim, broadcast, maxQueueDepth, onDrop } = this.#parts;
    if (queue !== Queue.intents && broadcast?.(message, this.#localId - 1, now, sendUntil)) return --this.#localId;
    if (queue === Queue.intents) this.#carry(message);
    if (swim.queueLength(queue) >= maxQueueDepth) onDrop("serf-queue-full");
    const id = swim.broadcastUser(message, queue, now);
    if (queue === Queue.events) this.#events.add(id, message, now);
    return id;
  }

  /** Brings the queued messages up to date. To be called after each input, before packets are built. */
  review(now: number): void {
    const { swim } = this.#parts;
    const isAlone = swim.aliveCount <= 1;
    if (this.#wasAlone && !isAlone) swim.rewriteUserMessages(this.#events.withAges(this.maxMessageBytes, now));
    this.#wasAlone = isAlone;
    this.#queries.expire(now);
  }

  /** Like `send`, for a message whose transmission the caller waits for. It ends at once if no other member is alive. */
  sendAwaited(message: Uint8Array, queue: QueueNumber, now: number): number {
    if (this.#parts.swim.aliveCount > 1) return this.markAwaited(this.send(message, queue, now));
    const id = --this.#localId;
    this.#parts.onLocal(id);
    return id;
  }

  /** Rebroadcasts a message unchanged. A message that fits no packet is skipped, since it would stay in the queue forever. */
  forward(message: Uint8Array, queue: QueueNumber, now: number): void {
    if (message.length > this.maxMessageBytes || (queue === Queue.intents && this.#carry(message))) return;
    this.send(message, queue, now);
  }

  #carry(intent: Uint8Array): boolean {
    const { carrier, swim } = this.#parts;
    const kind = intent[0] === SerfType.join ? "join" : "change";
    return carrier?.offer(swim.codec.encode({ type: MessageType.user, payload: intent }), kind) ?? false;
  }

  /**
   * Rebroadcasts a peer's user event, unless the queue is full: other members rebroadcast it as well, and this node's own
   * events need the space.
   */
  forwardEvent(message: Uint8Array, now: number): void {
    const { swim, maxQueueDepth, onDrop } = this.#parts;
    if (swim.queueLength(Queue.events) >= maxQueueDepth) onDrop("serf-queue-full");
    else this.forward(message, Queue.events, now);
  }

  /**
   * Broadcasts a query of any member until its time limit has passed here. A very short limit is extended to the time that this node's
   * transmissions take, so that the query still reaches all members of a calm pool.
   */
  forwardQuery(message: Uint8Array, queryId: number, timeoutMs: number, now: number): void {
    if (message.length > this.maxMessageBytes) return;
    const { swim, config } = this.#parts;
    const rounds = Math.ceil(swim.transmitLimit / Math.max(1, config.gossipNodes)) + spareRounds;
    const sendUntil = now + Math.max(timeoutMs, rounds * config.gossipIntervalMs);
    const id = this.send(message, Queue.queries, now, sendUntil);
    const isInGossipQueue = id > 0;
    if (isInGossipQueue) this.#queries.add(id, { queryId, sendUntil });
  }

  /** A query of this node has ended, perhaps early. A node without peers does not keep it for members that come later. */
  onQueryEnded(queryId: number): void {
    if (this.#parts.swim.aliveCount <= 1) this.#queries.withdraw(queryId);
  }

  get hasAwaited(): boolean {
    return this.#awaited.size > 0;
  }

  /** Notes that the caller waits for this broadcast of the detector. Returns its number. */
  markAwaited(id: number): number {
    this.#awaited.add(id);
    return id;
  }

  /** A broadcast has ended. Returns whether the caller waited for it. Most are rebroadcast messages of other nodes. */
  end(id: number): boolean {
    this.#events.delete(id);
    this.#queries.delete(id);
    return this.#awaited.delete(id);
  }
}
