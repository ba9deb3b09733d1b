/**
 * Mutable context shared by the parts of one `Swim` instance: members, queues, timers, outboxes, and the time of the call being
 * handled.
 */

import type { Carrier, NewsKind } from "../model/carrier.ts";
import type { ClaimGuard } from "../model/claim-guard.ts";
import type { Codec } from "../model/codec.ts";
import type { ExperimentConfig } from "../model/config.ts";
import type { DropReason } from "../model/drop-reason.ts";
import { countDrop, reportDrop } from "../model/drop-report.ts";
import type { Endpoint } from "../model/endpoint.ts";
import type { SwimEvent } from "../model/events.ts";
import type { Evidence } from "../model/evidence.ts";
import { Lateness } from "../model/lateness.ts";
import type { StreamRequest } from "../model/machine.ts";
import type { Member } from "../model/member.ts";
import {
  type Alive,
  type Dead,
  MessageType,
  type PacketMessage,
  type Ping,
  type PushPullNode,
  type Suspect,
} from "../model/messages.ts";
import { withProcessId } from "../model/process-id.ts";
import { emptyBytes } from "../util/bytes.ts";
import { Fifo } from "../util/fifo.ts";
import type { Rng } from "../util/rng.ts";
import { Awareness } from "./awareness.ts";
import { BlockedPackets } from "./blocked-packets.ts";
import { type Broadcast, BroadcastQueue } from "./broadcast-queue.ts";
import { EvidenceLog } from "./evidence-log.ts";
import { MemberList, type SeenMembers } from "./member-list.ts";
import { MessageQueue } from "./message-queue.ts";
import { PeerChoice, type Zone } from "./peer-choice.ts";
import { TimerTable } from "./timers.ts";

export interface SwimOptions {
  /** Unique in the pool; 1 … 255 bytes of UTF-8. */
  readonly name: string;
  /**
   * Advertised address, 4 or 16 bytes. IPv4 has both forms, and memberlist treats them as different addresses. If the pool
   * holds this node's name in the other form, the node takes that form over (`own-address.ts`).
   */
  readonly addr: Uint8Array;
  /** Advertised port, 1 … 65535. */
  readonly port: number;
  /** Port that replaces port 0 in messages of old peers. Default: `port`. */
  readonly bindPort?: number;
  /** At most 512 bytes. */
  readonly meta?: Uint8Array;
  /** Lowest, highest and current protocol version of the layer above. Default 0, 0, 0. */
  readonly delegateVersions?: readonly [min: number, max: number, cur: number];
  readonly config: ExperimentConfig;
  readonly codec: Codec;
  /** For a layer above that shares the measure. Default: a new one. */
  readonly lateness?: Lateness | undefined;
  readonly rng: Rng;
  /**
   * Members as last seen by any node of this process. Nodes that share this map store equal addresses and meta only once.
   * Default: none.
   */
  readonly seen?: SeenMembers;
  /**
   * Evidence entries kept for each member. 0: no evidence is kept or reported, for simulations of thousands of nodes. Default
   * 64.
   */
  readonly evidencePerMember?: number;
  /**
   * Most user messages in one queue, at least 1. Beyond that, the most transmitted ones are dropped, in queue 2 the oldest.
   * Peers fill these queues, too. Default 4096, as in Serf.
   */
  readonly maxUserQueue?: number;
  /** User state for a push/pull. Called for each one. */
  readonly localState?: (join: boolean) => Uint8Array;
  /** Payload for acks in packets. */
  readonly ackPayload?: () => Uint8Array | null;
  /**
   * Whether another failure detector decides about a member. A failed probe is then only evidence, and the other detector
   * reports a suspicion with `Swim.accuse`. Default: no member.
   */
  readonly isJudgedElsewhere?: (name: string) => boolean;
  /**
   * Whether the pool's links often lose packets. The last ping of a suspicion is then repeated, and a suspect that answers it is asked
   * for its refutation over TCP. Default false.
   */
  readonly hasLossyLinks?: boolean;
  /** This node's zone, whose members get most of its messages. Default: none. */
  readonly zone?: Zone | undefined;
  /** Decides which claims about other members are believed. Default: all. */
  readonly guard?: ClaimGuard | undefined;
  /** Spreads news in place of gossip. Default: none. */
  readonly carrier?: Carrier | undefined;
  /** Whether to ignore a claim that makes a dead, left or unknown member alive. The caller may pass it to `applyProven` later. */
  readonly holdsReturn?: (claim: Alive) => boolean;
  /** The id in this node's claims (`process-id.ts`). Default: none. */
  readonly processId?: number | undefined;
  /** A claim has another process id than the member list, or a newer claim has none. The claim may be outdated or forged. */
  readonly onProcessDoubt?: (name: string, claimedId: number | undefined) => void;
  /** The wall clock, for the limit of incarnations: ms since 1970. Default: the machine's time, which simulated nodes share. */
  readonly wallNow?: () => number;
  /** Whether this node communicates with an IP address, and accepts members there. Default: all addresses. */
  readonly isAllowed?: ((address: string) => boolean) | undefined;
  /** Checks the node list of a join. A text refuses the join and is reported. */
  readonly acceptMerge?: (nodes: readonly PushPullNode[]) => string | undefined;
  /**
   * Checks the meta of another member, like memberlist's AliveDelegate. A text says why this node cannot work with the member. The node
   * then drops the member's alive messages, and refuses each join whose list has the member as living.
   */
  readonly refusalOf?: ((name: string, meta: Uint8Array) => string | undefined) | undefined;
  /**
   * Whether a joiner with this list must accept this node's list first. Its own list is then not merged, and the reply lacks the flag
   * `join`. A joiner that accepts such a reply joins again, so a pool that it refuses never lists it.
   */
  readonly defersJoin?: ((nodes: readonly PushPullNode[]) => boolean) | undefined;
  /** The payload of the ack to a node that has not joined yet (`Swim.pingFrom`). */
  readonly referral?: () => Uint8Array | null;
}

/** A packet that is built when it is polled. */
export interface SendIntent {
  readonly to: Endpoint;
  readonly head: PacketMessage;
  /** A second message after `head`: the suspicion in a ping to a suspect. */
  readonly extra: PacketMessage | null;
  /** Fill the remaining space with broadcasts. */
  readonly piggyback: boolean;
  /** Start the packet with a CRC. */
  readonly crc: boolean;
}

/** A gossip packet for this member. Its broadcasts are chosen when it is polled. */
interface GossipIntent {
  readonly gossipTo: Member;
}

/** A packet whose messages are chosen already, for one of its receivers. */
export interface PreparedPacket {
  readonly to: Member;
  readonly parts: readonly Uint8Array[];
  /** Total length of the parts, without framing. */
  readonly bytes: number;
}

const newCounters = () => ({
  packetsReceived: 0,
  packetsBuilt: 0,
  probes: 0,
  probesFailed: 0,
  indirectPings: 0,
  relays: 0,
  suspicions: 0,
  refutations: 0,
  deaths: 0,
  /** Alive and dead messages that changed the member list, also this node's own. */
  aliveClaims: 0,
  deadClaims: 0,
  gossipRounds: 0,
  pushPulls: 0,
  pushPullFailures: 0,
  stalls: 0,
  sendFailures: 0,
  /** Key: `DropReason`. */
  drops: {} as Record<string, number>,
});
export type SwimCounters = ReturnType<typeof newCounters>;

/** memberlist protocol versions: the lowest and highest that this node understands, and the version that it uses. */
const protocolVersions = [1, 5, 2] as const;

/** Most parts in one compound message: memberlist up to 0.2.3 misreads 128 and more. */
export const maxParts = 127;

/** Urgency of membership broadcasts: failures and refutations are sent first, then leaves, then joins. */
export const Urgency = { failure: 0, leave: 1, join: 2 } as const;

export class Shared {
  readonly name: string;
  readonly config: ExperimentConfig;
  readonly codec: Codec;
  readonly options: SwimOptions;
  readonly members: MemberList;
  readonly peers: PeerChoice;
  readonly timers = new TimerTable();
  readonly lateness: Lateness;
  readonly blockedPackets = new BlockedPackets();
  readonly awareness: Awareness;
  readonly log: EvidenceLog;
  readonly memberQueue: BroadcastQueue;
  /** User queues 0 and 1, in send order. Empty until the first user message. */
  userQueues: readonly BroadcastQueue[] = [];
  /** User queue 2, which is sent last and keeps its order. */
  readonly messageQueue = new MessageQueue((id) => this.events.push({ type: "broadcast-done", id }));
  /** Whether `backlog-sender.ts` is emptying the message queue. Gossip rounds then skip that queue. */
  hasBacklog = false;
  readonly events = new Fifo<SwimEvent>();
  /** Packets to be built. */
  readonly sends = new Fifo<SendIntent | PreparedPacket | GossipIntent>();
  readonly streams = new Fifo<StreamRequest>();
  readonly rng: { probe: Rng; ring: Rng; gossip: Rng; jitter: Rng; relays: Rng; pushPull: Rng };
  readonly counters = newCounters();
  /** Monotonic ms of the call being handled. */
  now = 0;
  started = false;
  /** This node's incarnation. Its first alive message has 1. */
  incarnation = 0;
  meta: Uint8Array;
  readonly vsn: Uint8Array;
  /** Advertised address in the form that is gossiped, and the same as text with the port. `OwnAddress` changes them. */
  addr: Uint8Array;
  endpoint: Endpoint;
  /** Set by the application: an unhealthy node sends no acks. */
  healthy = true;
  /** Highest incarnation of a claim that this node did not refute while unhealthy; -1 for none. */
  unrefuted = -1;
  /** When a seed first answered a join of this node: ms. */
  joinedAt: number | undefined;
  /** `leave` was called. */
  leaving = false;
  #seqNo: number;
  #nextId = 1;
  /** Called when a broadcast has been queued. */
  onQueued: () => void = () => {};

  constructor(options: SwimOptions, endpoint: Endpoint) {
    this.options = options;
    this.name = options.name;
    this.config = options.config;
    this.codec = options.codec;
    this.lateness = options.lateness ?? new Lateness();
    this.addr = options.addr.slice();
    this.endpoint = endpoint;
    this.meta = options.meta ?? emptyBytes;
    const versions = Uint8Array.of(...protocolVersions, ...(options.delegateVersions ?? [0, 0, 0]));
    this.vsn = withProcessId(versions, options.processId);
    this.members = new MemberList(options.seen);
    this.peers = new PeerChoice(this.members, options.zone, options.config.probeIntervalMs);
    this.log = new EvidenceLog(options.evidencePerMember);
    this.awareness = new Awareness(options.config.awarenessMaxMult);
    this.memberQueue = new BroadcastQueue(this.#onFinished);
    this.rng = {
      probe: options.rng.fork("probe"),
      ring: options.rng.fork("ring"),
      gossip: options.rng.fork("gossip"),
      jitter: options.rng.fork("jitter"),
      relays: options.rng.fork("relays"),
      pushPull: options.rng.fork("push-pull"),
    };
    // Starts at a random number: acks are matched by this number alone, so outsiders must not be able to guess it.
    this.#seqNo = options.rng.fork("seqNo").uint32();
  }

  nextSeqNo(): number {
    this.#seqNo = (this.#seqNo + 1) >>> 0;
    return this.#seqNo;
  }

  /** A number for an exchange, a join or a broadcast; never 0. */
  nextId(): number {
    return this.#nextId++;
  }

  /** This node as a member. Only after `start`. */
  get self(): Member {
    return this.members.get(this.name)!;
  }

  /** Whether this node has ever listed another member. */
  get hasMetMembers(): boolean {
    return this.members.length > 1 || this.counters.deadClaims > 0;
  }

  /** Space for broadcasts in a packet that contains nothing else, including 2 bytes of framing for each: bytes. */
  get packetByteBudget(): number {
    return this.config.maxPacketBytes - 2 - this.codec.packetOverhead();
  }

  /** One of the user queues. */
  userQueue(queue: 0 | 1): BroadcastQueue {
    if (this.userQueues.length === 0) this.userQueues = [0, 1].map(() => new BroadcastQueue(this.#onFinished));
    return this.userQueues[queue]!;
  }

  readonly #onFinished = ({ id }: Broadcast): void => {
    if (id !== 0) this.events.push({ type: "broadcast-done", id });
  };

  /**
   * Queues a membership broadcast. It replaces a waiting one about the same member. With `id` 0 there is no `broadcast-done`
   * event.
   */
  broadcast(message: Alive | Suspect | Dead, urgency: number, id = 0, kind: NewsKind = "dispute"): void {
    const { node } = message;
    const bytes = this.codec.encode(message);
    const isCarried = this.options.carrier?.offer(bytes, kind, node);
    const isOwn = ("from" in message ? message.from : node) === this.name;
    // Gossip that has begun, such as a suspicion, also spreads its outcome.
    if (isCarried && !isOwn && !this.memberQueue.has(node)) return;
    this.memberQueue.queue(bytes, node, urgency, id, this.now);
    this.onQueued();
  }

  /**
   * Queues a packet. By default, it has a CRC if the IP address is the name of a member that understands it, as in memberlist
   * (net.go rawSendMsgPacket).
   */
  send(
    to: Endpoint,
    head: PacketMessage,
    piggyback: boolean,
    extra: PacketMessage | null = null,
    crc = (this.members.get(to.address)?.vsn[1] ?? 0) >= 5,
  ): void {
    // A peer can name any address for an answer.
    if (this.accepts(to.address, to)) this.sends.push({ to, head, extra, piggyback, crc });
  }

  /** A ping that names this node as its source. */
  pingOf(seqNo: number, node: string): Ping {
    const { addr, options, name } = this;
    return { type: MessageType.ping, seqNo, node, sourceAddr: addr, sourcePort: options.port, sourceNode: name };
  }

  /** See `ClaimGuard.isProtected`. */
  isProtected(name: string): boolean {
    return this.options.guard?.isProtected(name) ?? false;
  }

  evidence(name: string, evidence: Evidence): void {
    if (this.options.evidencePerMember === 0) return;
    this.log.add(name, evidence);
    this.events.push({ type: "evidence", name, evidence });
  }

  /** Whether this node accepts an IP address. Otherwise counts a drop, with `from` as its cause. */
  accepts(address: string, from: Endpoint | undefined): boolean {
    if (this.options.isAllowed?.(address) ?? true) return true;
    this.drop("address-not-allowed", from);
    return false;
  }

  drop(reason: DropReason, peer: Endpoint | undefined): void {
    // Late acks are normal, so they are only counted.
    if (reason === "unknown-ack") countDrop(this.counters.drops, reason);
    else reportDrop(this.counters.drops, this.events, reason, peer);
  }
}
