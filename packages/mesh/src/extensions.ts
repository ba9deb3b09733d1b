/**
 * The extensions as one component: replicated state, counters, aggregates and heartbeats, which do not know each other. This
 * class keeps the table of capable peers, passes each message to its machine, and collects the messages to send. It does not
 * depend on Serf.
 */
import {
  aggregateMessageType,
  channelMessageType,
  claimMessageType,
  clockNoticeType,
  counterMessageType,
  crashMessageType,
  cutMessageType,
  type Endpoint,
  exchangesPerZone,
  Fifo,
  fileMessageType,
  levelsMessageType,
  type NameTable,
  type Rng,
  readinessMessageType,
  stateMessageType,
  streamPushType,
  treeMessageType,
  ZonedPeers,
} from "@hearsay/core";
import { Aggregates } from "@hearsay/features/aggregates/protocol/aggregates";
import { BroadcastTree, type TreeActions } from "@hearsay/features/broadcast-tree/protocol/broadcast-tree";
import { Channels } from "@hearsay/features/channels/protocol/channels";
import { CounterSync } from "@hearsay/features/counters/protocol/counter-sync";
import { CounterTable } from "@hearsay/features/counters/protocol/counter-table";
import { EndingCounters } from "@hearsay/features/counters/protocol/ending-counters";
import { CrashDetector, type FailureDetector } from "@hearsay/features/detectors/protocol/crash/crash-detector";
import { type CutActions, CutDetector } from "@hearsay/features/detectors/protocol/cut/cut-detector";
import { HeartbeatWatch } from "@hearsay/features/detectors/protocol/phi/heartbeat-watch";
import { heartbeatDefaults, phiOf, usesPhiFromStart } from "@hearsay/features/detectors/protocol/phi/heartbeats";
import { DataProofs } from "@hearsay/features/identity/protocol/data-proofs";
import { decodeRefusal, type Refusal } from "@hearsay/features/identity/protocol/messages";
import type { SignedClaims } from "@hearsay/features/identity/protocol/signed-claims";
import { decodeClockNotice, encodeClockNotice } from "@hearsay/features/state/protocol/clock-notice";
import { ReplicatedState } from "@hearsay/features/state/protocol/replicated-state";
import { expiryTransitMs } from "@hearsay/features/state/protocol/shared-map";
import type { StateStreamRequest } from "@hearsay/features/state/protocol/types";
import { Capability } from "./capabilities.ts";
import { type CapablePeer, CapablePeers } from "./capable-peers.ts";
import { bodyTypeOf, openEnvelope, Sealer } from "./envelope.ts";
import { FirstSync } from "./first-sync.ts";
import { Handoff } from "./handoff.ts";
import type { OwnZone } from "./own-zone.ts";
import type { ExtendedEvent, ExtensionDropReason, ExtensionSettings, StreamUser } from "./types.ts";

export interface ExtensionContext {
  readonly name: string;
  readonly rng: Rng;
  /** Largest message that fits a packet of the configured size, envelope included: bytes. */
  readonly maxMessageBytes: number;
  onDrop(reason: ExtensionDropReason, from: Endpoint | undefined): void;
  onEvent(event: ExtendedEvent): void;
  /** A peer says that it refuses a process. `sender` is not authenticated. */
  onRefusal?(refusal: Refusal, sender: string): void;
  /** Phi accrual has begun to suspect a member. */
  onSilent(name: string, phi: number, silentMs: number): void;
  /** The failure detector, for members whose process has ended. Undefined turns that off. */
  readonly failureDetector?: FailureDetector | undefined;
  /** The functions of the failure detector for the detector "cut". Undefined with other detectors. */
  readonly cutActions?: CutActions | undefined;
  /** The functions of Serf for the broadcast tree. Undefined turns the tree off. */
  readonly treeActions?: TreeActions | undefined;
  /** Signed claims. Undefined turns them off. */
  readonly claims?: SignedClaims | undefined;
  readonly zone: OwnZone;
  /** The revision of the protocol that a member speaks. */
  revisionOf?(name: string): number;
  /** See `SerfOptions.names`. */
  readonly names?: NameTable | undefined;
}

/** A message to send by packet. */
export interface ExtensionPacket {
  readonly to: Endpoint;
  readonly bytes: Uint8Array;
}

export class Extensions {
  readonly state: ReplicatedState;
  readonly counters: CounterTable;
  /** Operations on the counters, including deletion and expiry. */
  readonly endingCounters: EndingCounters;
  readonly aggregates: Aggregates;
  readonly channels: Channels;
  /** Drives the replicated state, and evaluates the heartbeats in it. */
  readonly heartbeats: HeartbeatWatch;
  readonly peers: CapablePeers;
  readonly firstSync: FirstSync;
  /** Largest message for `send`: bytes. */
  readonly maxBodyBytes: number;
  readonly #hasLevels: boolean;
  /** Finds members whose process has ended. Undefined if that is off. */
  readonly crashes: CrashDetector | undefined;
  /** Decides about unreachable members from the reports of several observers. Undefined with other detectors. */
  readonly cuts: CutDetector | undefined;
  /** Sends user events and queries to the members that take part in it. Undefined if it is off. */
  readonly tree: BroadcastTree | undefined;
  /** Traffic of all extensions by packet, envelopes included. */
  readonly traffic = { packetsSent: 0, bytesSent: 0, packetsReceived: 0, bytesReceived: 0 };
  readonly #counterSync: CounterSync;
  readonly #aggregatePeers: ZonedPeers<string>;
  readonly #context: ExtensionContext;
  /** Undefined without signed claims. */
  readonly #proofs: DataProofs | undefined;
  readonly #sealer: Sealer;
  /** Clock notices, reports about ended processes, and signed claims. */
  readonly #messages = new Fifo<ExtensionPacket>();
  #handoff: Handoff | undefined;
  /** Live members that need heartbeats, including this node if it does. */
  readonly #heartbeatUsers = new Set<string>();

  constructor(settings: ExtensionSettings, context: ExtensionContext) {
    const { name, rng } = context;
    const { detector = "swim" } = settings;
    this.#context = context;
    this.peers = new CapablePeers(context.names);
    this.#sealer = new Sealer(name);
    const maxPacketBytes = Math.max(512, context.maxMessageBytes - this.#sealer.overhead);
    this.maxBodyBytes = maxPacketBytes;
    this.#hasLevels = settings.hasLevels === true;
    const state = { ...heartbeatDefaults(detector), ...settings.state };
    const { identity } = settings;
    this.#proofs =
      identity &&
      context.claims &&
      new DataProofs(
        identity,
        context.claims,
        (member) => member === name || this.peers.find(member)?.can.includes(Capability.proofs) === true,
        () => this.state.wallAt(context.claims!.now),
      );
    this.state = new ReplicatedState({
      name,
      generation: settings.generation,
      rng: rng.fork("extension-state"),
      config: { ...state, maxPacketBytes: Math.min(state.maxPacketBytes ?? maxPacketBytes, maxPacketBytes) },
      attestor: this.#proofs,
      zone: context.zone,
      names: context.names,
    });
    this.counters = new CounterTable({
      writer: name,
      counterGeneration: settings.counterGeneration,
      ...settings.counters,
    });
    this.endingCounters = new EndingCounters(this.counters, this.state, this.peers);
    const counterSettings = {
      ...settings.counters,
      maxPacketBytes: Math.min(settings.counters?.maxPacketBytes ?? maxPacketBytes, maxPacketBytes),
    };
    const counterRng = rng.fork("extension-counters");
    this.#counterSync = new CounterSync(this.counters, counterRng, 0, counterSettings, this.#proofs, context.zone);
    this.firstSync = new FirstSync({
      ...{ state: this.state, counters: this.#counterSync, peers: this.peers, rng: rng.fork("extension-first-sync") },
      revisionOf: (member) => context.revisionOf?.(member) ?? 0,
      hasUnproven: () => context.claims?.hasChallenges ?? false,
      send: ({ endpoint }, message) => this.send(endpoint, message),
      onEnd: (isComplete) => context.onEvent({ type: "first-sync", isComplete }),
    });
    this.#aggregatePeers = new ZonedPeers(context.zone, (peer) => peer);
    this.aggregates = new Aggregates(
      {
        count: () => this.#aggregatePeers.count,
        pick: (chance, isMixing) => {
          const candidates = isMixing
            ? this.peers.living(Capability.aggregates)
            : this.#aggregatePeers.candidates(1, exchangesPerZone, chance);
          return candidates[chance.below(candidates.length)];
        },
      },
      rng.fork("extension-aggregates"),
    );
    this.channels = new Channels(
      {
        name,
        living: () => this.peers.living(Capability.channels),
        isAlive: (peer) => {
          const found = this.peers.find(peer);
          return found?.alive === true && found.can.includes(Capability.channels);
        },
        zone: context.zone,
        wallAt: (now) => this.state.wallAt(now),
        zoneOf: (peer) => {
          const forwards = peer === name || this.peers.find(peer)?.can.includes(Capability.zones);
          return forwards ? context.zone.of(peer) : undefined;
        },
      },
      rng.fork("extension-channels"),
      settings.generation,
      maxPacketBytes,
      settings.channels,
    );
    this.heartbeats = new HeartbeatWatch(this.state, phiOf(detector, settings.phi));
    this.#setHeartbeatUser(name, usesPhiFromStart(settings), 0);
    const { failureDetector, cutActions, treeActions } = context;
    if (treeActions) {
      this.tree = new BroadcastTree({
        ...treeActions,
        name,
        rng: rng.fork("extension-tree"),
        peers: this.peers,
        zone: context.zone,
        maxBytes: maxPacketBytes,
        send: (to, message) => this.send(to, message),
      });
    }
    if (cutActions) {
      this.cuts = new CutDetector({
        name,
        rng: rng.fork("extension-cuts"),
        peers: this.peers,
        maxBytes: maxPacketBytes,
        actions: cutActions,
        send: (to, message) => this.send(to, message),
      });
    }
    if (failureDetector) {
      this.crashes = new CrashDetector({
        name,
        detector: failureDetector,
        rng: rng.fork("extension-crashes"),
        peers: this.peers,
        zone: context.zone,
        maxBytes: maxPacketBytes,
        send: (to, message) => this.send(to, message),
      });
    }
  }

  /** Adds or updates a capable member. */
  setPeer(peer: CapablePeer, now: number): void {
    const before = this.peers.find(peer.name);
    if (!this.peers.set(peer)) return;
    const { name, can, alive } = peer;
    if (can.includes(Capability.state)) this.heartbeats.updatePeer(peer, now);
    else this.heartbeats.removePeer(name);
    const isQuiet = !can.includes(Capability.state) || can.includes(Capability.needsNoHeartbeats);
    this.#setHeartbeatUser(name, alive && !isQuiet, now);
    if (!alive || !can.includes(Capability.aggregates)) this.aggregates.handleGone(name);
    this.#onPeersChanged();
    this.crashes?.onPeerChanged(name, now);
    this.cuts?.onPeerChanged(name, now);
    this.tree?.onPeerChanged(name, now);
    // A quick restart can add the capability to a member that was alive all the time.
    const tookRevocations = before?.alive === true && before.can.includes(Capability.revocations);
    if (alive && !tookRevocations && can.includes(Capability.revocations)) this.#context.claims?.onPeer(name);
    const hadChannels = before?.alive === true && before.can.includes(Capability.channels);
    const hasChannels = can.includes(Capability.channels);
    if (!alive || !hasChannels) this.channels.onPeerGone(name, !hasChannels, now);
    else if (!hadChannels) this.channels.onPeer(name, now);
  }

  /**
   * Removes a member that is gone or no longer capable.
   * @param forGood no member of that name is expected to return
   */
  removePeer(name: string, forGood: boolean, now: number): void {
    if (forGood) this.counters.compact(name);
    if (!this.peers.delete(name)) return;
    this.heartbeats.removePeer(name);
    this.#setHeartbeatUser(name, false, now);
    this.aggregates.handleGone(name);
    this.#onPeersChanged();
    this.crashes?.onPeerChanged(name, now);
    this.cuts?.onPeerChanged(name, now);
    this.tree?.onPeerChanged(name, now);
    this.channels.onPeerGone(name, forGood, now);
  }

  /** To be called when a live member, or this node, has another zone. */
  onZoneChanged(name: string, now: number): void {
    // If this node has moved, any other member has another distance, and makes the machines compare all of them.
    const movedFor = (letter: string) => (name === this.#context.name ? this.peers.living(letter)[0] : name) ?? "";
    this.crashes?.onZoneChanged(movedFor(Capability.crashes), now);
    this.tree?.onZoneChanged(movedFor(Capability.tree), now);
  }

  #onPeersChanged(): void {
    this.#counterSync.setPeers(this.peers.living(Capability.counters));
    this.#aggregatePeers.set(this.peers.living(Capability.aggregates));
  }

  /** To be called when this node begins to use phi accrual. */
  usePhi(now: number): void {
    this.#setHeartbeatUser(this.#context.name, true, now);
  }

  /**
   * Begins the handover of this node's data.
   * @param isStaying whether a member is alive and not leaving
   */
  beginLeaving(isStaying: (name: string) => boolean, now: number): Handoff {
    const candidates = () => {
      const all = this.peers
        .living(Capability.state)
        .filter((name) => isStaying(name))
        .map((name) => this.peers.find(name)!)
        .filter(({ can }) => can.includes(Capability.counters));
      // Members that require proofs refuse what others pass on.
      const signing = this.#proofs ? all.filter(({ can }) => can.includes(Capability.proofs)) : [];
      return signing.length > 0 ? signing : all;
    };
    this.#handoff = new Handoff(this.state, this.#counterSync, candidates);
    this.#handoff.start(now);
    return this.#handoff;
  }

  /** Whether this node holds keys or counts that would be lost to the pool. */
  get holdsAnything(): boolean {
    return this.state.holdsAnything || this.#hasCounters;
  }

  /** Handles a message from a packet. `bytes` is borrowed. */
  handleMessage(bytes: Uint8Array, from: Endpoint | undefined, now: number): void {
    this.traffic.packetsReceived++;
    this.traffic.bytesReceived += bytes.length;
    if (this.#onClaims(bytes, from)) return;
    const opened = this.#open(bytes, from);
    if (opened === undefined) return;
    const { peer, body } = opened;
    this.#handoff?.onAnswer(peer.name, now);
    if (body[0] === stateMessageType) this.heartbeats.handlePacket(peer.endpoint, body, now);
    else if (body[0] === counterMessageType) this.#counterSync.handlePacket(peer.name, body);
    else if (body[0] === aggregateMessageType) this.aggregates.handlePacket(peer.name, body, now);
    else if (body[0] === clockNoticeType) this.#onClockNotice(peer, body, now);
    else if (body[0] === channelMessageType) this.channels.handlePacket(peer.name, body, now);
    else if (body[0] === readinessMessageType) {
      // A member that leaves gives out no data.
      if (!this.#handoff && !this.firstSync.handleMessage(peer, body, now))
        this.#context.onDrop("extension-malformed", from);
    } else if (body[0] === crashMessageType && this.crashes) {
      if (!this.crashes.handleMessage(body, now)) this.#context.onDrop("extension-malformed", from);
    } else if (body[0] === cutMessageType && this.cuts) {
      if (!this.cuts.handleMessage(peer, body, now)) this.#context.onDrop("extension-malformed", from);
    } else if (body[0] === levelsMessageType && this.#hasLevels) {
      this.#context.onEvent({ type: "levels-message", from: peer.name, payload: body.slice() });
    } else if (body[0] === treeMessageType && this.tree) {
      if (!this.tree.handleMessage(peer, body, now)) this.#context.onDrop("extension-malformed", from);
    } else this.#context.onDrop("extension-unknown-type", from);
  }

  /** Sends a message in an envelope. */
  send(to: Endpoint, message: Uint8Array): void {
    this.#messages.push(this.#sealed(to, message));
  }

  /** Handles a message with signed claims; returns false for others. Its sender may be new and unknown here. */
  #onClaims(bytes: Uint8Array, from: Endpoint | undefined): boolean {
    const opened = bodyTypeOf(bytes) === claimMessageType ? openEnvelope(bytes) : undefined;
    if (opened === undefined) return false;
    const { claims } = this.#context;
    // A node without signed claims is refused, too.
    const refusal = decodeRefusal(opened.body);
    if (refusal) this.#context.onRefusal?.(refusal, opened.sender);
    else if (!claims) return false;
    else if (!claims.handleMessage(opened.body, from, opened.sender)) this.#context.onDrop("extension-malformed", from);
    return true;
  }

  /** Handles the message of an accepted stream. Returns the reply, if any. */
  handleStreamMessage(bytes: Uint8Array, from: Endpoint, now: number): Uint8Array | undefined {
    const opened = this.#open(bytes, from);
    if (opened === undefined) return undefined;
    const { peer, body } = opened;
    if (body[0] === streamPushType) this.state.handleStreamPush(peer.endpoint, body.subarray(1), now);
    else if (body[0] === stateMessageType) {
      const answer = this.state.handleStreamRequest(peer.endpoint, body, now);
      return answer && this.#sealer.seal(answer);
    } else this.#context.onDrop("extension-unknown-type", from);
    return undefined;
  }

  /**
   * Handles the first message of an accepted watch stream, by which another member watches this node. Returns false for other
   * messages. The sender may be new and unknown here.
   */
  handleWatcher(bytes: Uint8Array): boolean {
    const body = openEnvelope(bytes)?.body;
    if (!this.crashes || body?.[0] !== crashMessageType) return false;
    this.crashes.onWatched(body);
    return true;
  }

  /** The first message on a watch stream. Undefined if the stream is no longer needed. */
  watchPayload(watchId: number, now: number): Uint8Array | undefined {
    const body = this.crashes?.onConnected(watchId, now);
    return body && this.#sealer.seal(body);
  }

  /** Handles a message that a watched member has written: it stops. */
  handleStopNotice(watchId: number, bytes: Uint8Array | undefined, now: number): void {
    this.crashes?.onStreamMessage(watchId, bytes && openEnvelope(bytes)?.body, now);
  }

  /** The message with which this node announces its own stop. */
  stopNotice(incarnation: number): Uint8Array | undefined {
    return this.crashes && this.#sealer.seal(this.crashes.stopNotice(incarnation));
  }

  /**
   * Opens a request for a part of a file, or from another member with levels. Undefined for other messages, and for those of unknown
   * senders.
   */
  openRequest(
    bytes: Uint8Array,
    servesFiles: boolean,
  ): { readonly type: StreamUser; readonly from: string; readonly body: Uint8Array } | undefined {
    const envelope = openEnvelope(bytes);
    if (envelope === undefined || !this.peers.find(envelope.sender)) return undefined;
    const { sender: from, body } = envelope;
    if (servesFiles && body[0] === fileMessageType) return { type: "file", from, body };
    return this.#hasLevels && body[0] === levelsMessageType ? { type: "levels", from, body } : undefined;
  }

  /** Puts a message in an envelope. */
  seal(body: Uint8Array): Uint8Array {
    return this.#sealer.seal(body);
  }

  /** Passes on the reply to a request. Undefined: there is none. */
  onReply(user: StreamUser, id: number, bytes: Uint8Array | undefined): void {
    this.#context.onEvent({ type: `${user}-reply`, id, body: bytes && openEnvelope(bytes)?.body });
  }

  onRequest(user: StreamUser, id: number, from: string, body: Uint8Array): void {
    this.#context.onEvent({ type: `${user}-request`, id, from, body });
  }

  /** `body` is a view of bytes that the caller does not change. */
  onDeviceRequest(id: number, from: Endpoint, body: Uint8Array): void {
    this.#context.onEvent({ type: "device-request", id, from, body });
  }

  pollStream(): StateStreamRequest | undefined {
    return this.state.pollStream();
  }

  streamPayload(id: number): Uint8Array | undefined {
    const payload = this.state.streamPayload(id);
    return payload && this.#sealer.seal(payload);
  }

  /**
   * Handles the reply on a stream that this node opened. A returned message must be sent to the same node on another stream.
   */
  handleStreamReply(id: number, bytes: Uint8Array, from: Endpoint, now: number): Uint8Array | undefined {
    const body = this.#open(bytes, from)?.body;
    const push = body?.[0] === stateMessageType ? this.state.handleStreamReply(id, body, now) : undefined;
    // Ends the exchange also if the reply was malformed.
    this.state.handleStreamEnd(id);
    return push && this.#sealer.seal(push, true);
  }

  handleStreamEnd(id: number): void {
    this.state.handleStreamEnd(id);
  }

  handleTimeout(now: number): void {
    if (this.#hasCounters) this.endingCounters.sweep();
    if (now >= this.heartbeats.nextDeadline()) this.heartbeats.handleTimeout(now);
    if (this.#hasCounters && now >= this.#counterSync.nextDeadline()) this.#counterSync.handleTimeout(now);
    if (now >= this.aggregates.nextDeadline()) this.aggregates.handleTimeout(now);
    if (this.#handoff && now >= this.#handoff.nextDeadline()) this.#handoff.handleTimeout(now);
    if (this.crashes && now >= this.crashes.nextDeadline()) this.crashes.handleTimeout(now);
    if (this.cuts && now >= this.cuts.nextDeadline()) this.cuts.handleTimeout(now);
    if (now >= this.channels.nextDeadline()) this.channels.handleTimeout(now);
    this.tree?.handleTimeout(now);
    this.#context.claims?.handleTimeout(now);
    for (const { name, suspected, phi } of this.heartbeats.sweep(now)) {
      if (suspected) this.#context.onSilent(name, phi, this.heartbeats.inspect(name, now)?.silentMs ?? 0);
    }
  }

  nextDeadline(): number {
    return Math.min(
      this.heartbeats.nextDeadline(),
      this.#hasCounters ? this.#counterSync.nextDeadline() : Number.POSITIVE_INFINITY,
      this.aggregates.nextDeadline(),
      this.#handoff?.nextDeadline() ?? Number.POSITIVE_INFINITY,
      this.firstSync.nextDeadline(),
      this.crashes?.nextDeadline() ?? Number.POSITIVE_INFINITY,
      this.cuts?.nextDeadline() ?? Number.POSITIVE_INFINITY,
      this.channels.nextDeadline(),
      this.tree?.nextDeadline() ?? Number.POSITIVE_INFINITY,
      this.#context.claims?.nextDeadline() ?? Number.POSITIVE_INFINITY,
    );
  }

  /**
   * Until when the next deadline may be postponed: monotonic ms.
   * @param slackMs limit for work that a caller waits for; periodic rounds may be postponed longer
   */
  latestDeadline(slackMs: number): number {
    return Math.min(
      this.heartbeats.latestDeadline(slackMs),
      this.#hasCounters ? this.#counterSync.latestDeadline(slackMs) : Number.POSITIVE_INFINITY,
      this.aggregates.nextDeadline() + slackMs,
      this.#handoff?.nextDeadline() ?? Number.POSITIVE_INFINITY,
      this.firstSync.nextDeadline(),
      this.crashes?.nextDeadline() ?? Number.POSITIVE_INFINITY,
      this.cuts?.nextDeadline() ?? Number.POSITIVE_INFINITY,
      this.channels.nextDeadline(),
      this.tree?.nextDeadline() ?? Number.POSITIVE_INFINITY,
      this.#context.claims?.nextDeadline() ?? Number.POSITIVE_INFINITY,
    );
  }

  /** Passes on the events of the machines. To be called after each of the methods above. */
  drain(): void {
    for (let event = this.channels.pollEvent(); event; event = this.channels.pollEvent()) this.#context.onEvent(event);
    for (let event = this.heartbeats.pollEvent(); event; event = this.heartbeats.pollEvent()) {
      if (event.type === "clock-ahead" || event.type === "clock-behind") this.#notify(event.writer, event.wallMs);
      if (event.type !== "heartbeat") this.#context.onEvent(event);
    }
  }

  /** The next packet, or undefined. */
  pollPacket(): ExtensionPacket | undefined {
    const update = this.state.pollPacket();
    if (update !== undefined) return this.#sealed(update.to, update.bytes);
    const message = this.#messages.shift();
    if (message !== undefined) return message;
    for (let packet = this.channels.pollPacket(); packet; packet = this.channels.pollPacket()) {
      const to = this.peers.find(packet.to)?.endpoint;
      if (to !== undefined) return this.#sealed(to, packet.bytes);
    }
    for (const machine of [this.#counterSync, this.aggregates]) {
      for (let packet = machine.pollTransmit(); packet; packet = machine.pollTransmit()) {
        const to = this.peers.find(packet.to)?.endpoint;
        if (to !== undefined) return this.#sealed(to, packet.bytes);
      }
    }
    return undefined;
  }

  #setHeartbeatUser(name: string, isUser: boolean, now: number): void {
    if (isUser) this.#heartbeatUsers.add(name);
    else this.#heartbeatUsers.delete(name);
    this.heartbeats.setHeartbeatsNeeded(this.#heartbeatUsers.size > 0, now);
  }

  #notify(writer: string, wallMs: number): void {
    const peer = this.peers.find(writer);
    if (!peer?.alive || !peer.can.includes(Capability.clockNotices)) return;
    this.#messages.push(this.#sealed(peer.endpoint, encodeClockNotice(wallMs)));
  }

  #onClockNotice({ name, endpoint }: CapablePeer, body: Uint8Array, now: number): void {
    const wallMs = decodeClockNotice(body);
    if (wallMs === undefined) {
      this.#context.onDrop("extension-malformed", endpoint);
      return;
    }
    const aheadMs = this.state.wallAt(now) - wallMs;
    // Otherwise the clock has been corrected meanwhile.
    if (aheadMs > this.state.config.maxDriftMs) {
      this.#context.onEvent({ type: "clock-refused", name, endpoint, aheadMs });
    } else if (aheadMs < -expiryTransitMs) this.#context.onEvent({ type: "clock-slow", name, behindMs: -aheadMs });
  }

  /** Number of drops by machine and reason, without zeros. */
  drops(): Record<string, number> {
    const drops: Record<string, number> = {};
    const add = (machine: string, reason: string, count: number) => {
      if (count > 0) drops[`${machine}: ${reason}`] = count;
    };
    for (const [reason, count] of this.state.counters.drops) add("state", reason, count);
    const { gap, full, own, malformed, unsent } = this.#counterSync.stats;
    const machines = {
      counters: { gap, full, own, malformed, unsent },
      aggregates: this.aggregates.drops(),
      channels: this.channels.stats,
      claims: { ...this.#context.claims?.drops(), ...this.#proofs?.drops() },
    };
    for (const [machine, counts] of Object.entries(machines)) {
      for (const [reason, count] of Object.entries(counts)) add(machine, reason, count);
    }
    return drops;
  }

  #sealed(to: Endpoint, body: Uint8Array): ExtensionPacket {
    const bytes = this.#sealer.seal(body);
    this.traffic.packetsSent++;
    this.traffic.bytesSent += bytes.length;
    return { to, bytes };
  }

  /** Without counters there is nothing to compare. Peers with counters will contact this node. */
  get #hasCounters(): boolean {
    return !this.counters.isEmpty;
  }

  #open(bytes: Uint8Array, from: Endpoint | undefined): { peer: CapablePeer; body: Uint8Array } | undefined {
    const envelope = openEnvelope(bytes);
    if (envelope === undefined) {
      this.#context.onDrop("extension-malformed", from);
      return undefined;
    }
    const peer = this.peers.find(envelope.sender);
    if (peer !== undefined) return { peer, body: envelope.body };
    // A new member asks before gossip has made it known, and asks again.
    if (envelope.body[0] !== readinessMessageType) this.#context.onDrop("extension-stranger", from);
    return undefined;
  }
}
