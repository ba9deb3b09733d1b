/**
 * Replicated state: the keys that members publish to the whole pool. Each node has a map that only it writes, and all
 * nodes share one map.
 *
 * `ReplicatedState` is a state machine without I/O, driven like the other machines of this repository (see `Machine` in
 * `@hearsay/core`). The driver passes in packets, the time and the members, and polls packets, stream requests and
 * events. `now` is monotonic ms. Stamps need the wall clock, which the driver sets with `setWallClock`.
 *
 * Rounds of anti-entropy (`exchange.ts`) make all nodes equal. Recent writes spread faster as rumours (`rumours.ts`).
 * The driver reports only members that understand these messages as peers.
 */
import { type Endpoint, Fifo, RateLimiter, type Transmit } from "@hearsay/core";
import type { Attestor } from "@hearsay/mesh/attestor";
import { Collector } from "./collector.ts";
import { checkedConfig, checkedTtl, checkKey, checkValue, type StateConfig } from "./config.ts";
import { decodeStateMessage } from "./decode.ts";
import { StateError } from "./errors.ts";
import { EventQueue } from "./event-queue.ts";
import { Exchange } from "./exchange.ts";
import { flowSettings } from "./flow-config.ts";
import { StateHandoff } from "./handoff.ts";
import { HashTree } from "./hash-tree.ts";
import { Heartbeats } from "./heartbeats.ts";
import { MapProofs } from "./map-proofs.ts";
import type { RateLine, StateMessage } from "./messages.ts";
import { NodeMaps } from "./node-maps.ts";
import { type Peer, Peers } from "./peers.ts";
import { PendingLocalWrites } from "./pending-local-writes.ts";
import { Receiver } from "./receiver.ts";
import { Rounds } from "./rounds.ts";
import { Rumours } from "./rumours.ts";
import { type SharedEntry, SharedMap } from "./shared-map.ts";
import { decodeSnapshot, encodeSnapshot } from "./snapshot.ts";
import { type OpenStream, StreamRequests } from "./stream-requests.ts";
import type {
  NodeKey,
  PeerStatus,
  SharedKey,
  StateCounters,
  StateDropReason,
  StateEvent,
  StateInspection,
  StateOptions,
  StateStreamRequest,
} from "./types.ts";
import { WriteRate } from "./write-rate.ts";

/** Maximum number of packets that wait to be polled. */
const maxOutbox = 1024;
/** Interval between two reports about the clock of one writer: ms. */
const aheadReportMs = 60_000;
/** Shortest interval between two exchanges with an owner whose map arrives without a proof: ms. */
const ownerRequestMs = 1000;

/** Maximum number of streams of one `fetchFrom`. */
const maxFetchStreams = 16;

export interface StatePacket {
  readonly to: Endpoint;
  readonly bytes: Uint8Array;
}

export class ReplicatedState {
  readonly name: string;
  readonly config: StateConfig;
  readonly counters: StateCounters = {
    packetsSent: 0,
    bytesSent: 0,
    packetsReceived: 0,
    bytesReceived: 0,
    idleRounds: 0,
    streams: 0,
    beatsSent: 0,
    beatsReceived: 0,
    beatsNew: 0,
    drops: new Map(),
  };
  readonly #attestor: Attestor | undefined;
  readonly #hasOwners: boolean;
  readonly #maps: NodeMaps;
  /** Undefined: no flow control. */
  readonly #rate: WriteRate | undefined;
  readonly #own: PendingLocalWrites;
  readonly #shared: SharedMap;
  readonly #keys = new HashTree();
  readonly #exchange: Exchange;
  readonly #rumours: Rumours;
  readonly #peers: Peers;
  readonly #heartbeats: Heartbeats;
  readonly #rounds: Rounds;
  readonly #outbox = new Fifo<StatePacket>();
  readonly #streams: StreamRequests;
  readonly #collector: Collector;
  readonly #receiver: Receiver;
  readonly #events: EventQueue;
  #wallOffsetMs = 0;
  #isLocal = false;
  #aheadReports: RateLimiter | undefined;
  #expiredReports: RateLimiter | undefined;
  readonly #ownerRequests = new RateLimiter(ownerRequestMs);
  /** While this node leaves: the peer that must hold all of its keys. */
  #handoff: { readonly to: Endpoint; readonly check: StateHandoff } | undefined;
  #isLeaving = false;

  /** Throws RangeError for a setting or generation out of its range. */
  constructor(options: StateOptions) {
    const {
      name,
      generation,
      rng,
      config = {},
      decode = decodeStateMessage,
      attestor,
      zone,
      hasOwners = true,
      names,
    } = options;
    checkKey(name);
    this.#hasOwners = hasOwners;
    this.name = name;
    this.config = checkedConfig(config);
    this.#attestor = attestor;
    this.#peers = new Peers(zone, names);
    this.#events = new EventQueue(this.config.maxEvents);
    this.#maps = new NodeMaps(
      name,
      generation,
      this.config,
      (owner, key, before, after, isLocal) =>
        this.#events.push({ type: "node-change", owner, key, before, after, isLocal }),
      attestor && new MapProofs(attestor, this.config.maxDriftMs),
      hasOwners,
      names,
    );
    this.#shared = new SharedMap(
      this.config,
      (entry, before) => this.#onShared(entry, before),
      (key) => this.#keys.delete(key),
      (writer, aheadMs) => this.#onAhead(writer, aheadMs),
    );
    const { flow, syncIntervalMs } = this.config;
    this.#rate = flow && new WriteRate(flowSettings(flow), syncIntervalMs);
    this.#own = new PendingLocalWrites(this.#maps, this.config, this.#rate);
    this.#heartbeats = new Heartbeats(this.config, this.#maps, this.#peers, this.counters, (heartbeat) =>
      this.#events.push({ type: "heartbeat", ...heartbeat }),
    );
    const packing = rng.fork("state-packing");
    this.#exchange = new Exchange(this.config, this.#maps, this.#shared, this.#keys, this.#heartbeats, packing);
    this.#streams = new StreamRequests(this.config, this.#exchange);
    this.#rumours = new Rumours(this.#maps, this.#shared);
    const sources = {
      peers: this.#peers,
      own: this.#own,
      exchange: this.#exchange,
      rumours: this.#rumours,
      heartbeats: this.#heartbeats,
    };
    this.#rounds = new Rounds(this.config, sources, rng, (to, bytes) => this.#send(to, bytes));
    this.#collector = new Collector(this.config, this.#maps, this.#shared, this.#peers);
    this.#receiver = new Receiver({
      config: this.config,
      counters: this.counters,
      decode,
      maps: this.#maps,
      shared: this.#shared,
      keys: this.#keys,
      exchange: this.#exchange,
      rumours: this.#rumours,
      heartbeats: this.#heartbeats,
      rounds: this.#rounds,
      collector: this.#collector,
      rate: this.#rate,
      onDrop: (reason) => this.#drop(reason),
      onUnproven: (owner, now) => this.#askOwner(owner, now),
      onExpired: (writer, now) => this.#onExpired(writer, now),
    });
  }

  // Commands

  /**
   * Arms the timers. Call it once.
   * @param wallMs wall-clock ms since 1970 at this `now`
   */
  start(now: number, wallMs: number): void {
    this.setWallClock(wallMs, now);
    this.#rate?.start(now);
    this.#rounds.start(now);
    this.#collector.start(now);
  }

  /**
   * Sets whether any member uses heartbeats. Heartbeats are sent and accepted only while one does, and only by members
   * with `heartbeatIntervalMs` set. Initially true.
   */
  setHeartbeatsNeeded(areNeeded: boolean, now: number): void {
    if (areNeeded === this.#heartbeats.areNeeded) return;
    this.#heartbeats.areNeeded = areNeeded;
    this.#rounds.followHeartbeats(now);
    this.#resume(now);
  }

  /**
   * Sets the wall clock: at the start, and whenever it was adjusted. If the clock was so far ahead that other nodes
   * refused this node's shared writes, these keys are written again. If they refused its generation, it begins a current one.
   */
  setWallClock(wallMs: number, now: number): void {
    this.#wallOffsetMs = wallMs - now;
    this.#isLocal = true;
    const again = this.#shared.onWallClockSet(this.wallAt(now), this.name);
    this.#isLocal = false;
    for (const key of again) this.#spreadKey(key, now);
    if (this.#maps.onWallClockSet(this.wallAt(now))) this.#resume(now);
  }

  /** Adds a member that understands these messages, or updates its status or address. */
  setPeer(name: string, endpoint: Endpoint, status: PeerStatus, now: number): void {
    this.updatePeer({ name, endpoint: { ...endpoint }, alive: status === "alive" }, now);
  }

  /** The same for a record that the caller never changes. */
  updatePeer(peer: Peer, now: number): void {
    const { name, alive } = peer;
    if (name === this.name) return;
    this.#rounds.raiseHeartbeat(now);
    if (alive && this.#peers.find(name)?.alive === false) this.#streams.onReunion(now);
    this.#peers.set(peer, this.#attestor?.understands(name));
    this.#collector.onPeer();
    this.#resume(now);
    if (!this.#hasOwners) return;
    if (!alive) this.#maps.markDead(name, now);
    else if (!this.#maps.admit(name)) this.#drop("member-limit");
  }

  /** Whether this is a live peer. */
  isLivePeer(name: string): boolean {
    return this.#peers.find(name)?.alive === true;
  }

  /** Removes a member and its map. */
  removePeer(name: string): void {
    this.#peers.delete(name);
    this.#maps.forget(name);
  }

  /**
   * A dead member's signatures are not valid any more. Copies of its map that differ then stay different, so they are not compared:
   * otherwise a leaving node would wait for a member that accepts its copy.
   */
  retire(name: string): void {
    this.#maps.unlist(name);
  }

  /** Sets the addresses that are contacted occasionally, whether or not there are live peers. */
  setSeeds(seeds: readonly Endpoint[]): void {
    this.#rounds.seeds = seeds.map((seed) => ({ ...seed }));
  }

  /**
   * Writes a key of this node's map. With flow control the write may be delayed. The value is copied. Throws StateError
   * "key-invalid", "value-too-long", "ttl-invalid" or "too-many-keys".
   * @param ttlMs time to live; without it the key does not expire
   */
  set(key: string, value: Uint8Array, now: number, ttlMs?: number): void {
    this.#changeOwn(now, () => this.#own.set(key, value, ttlMs, now));
  }

  /** Deletes a key of this node's map. Returns whether it existed. */
  delete(key: string, now: number): boolean {
    return this.#changeOwn(now, () => this.#own.delete(key, now));
  }

  /** Writes a key of the shared map and replaces any existing value. Throws the same errors as `set`. */
  setShared(key: string, value: Uint8Array, now: number, ttlMs?: number): void {
    checkKey(key);
    checkValue(value, this.config);
    const ttl = checkedTtl(ttlMs);
    this.#shared.expire(this.wallAt(now));
    if (!this.#shared.hasSpaceFor(key, value))
      throw new StateError(
        "too-many-keys",
        `the shared map may have ${this.config.maxSharedKeys} keys, as many deleted ones, and ${this.config.maxSharedBytes} bytes: it is full`,
      );
    this.#writeShared(key, value.slice(), ttl, now);
  }

  /** Deletes a key of the shared map. Returns whether it existed. */
  deleteShared(key: string, now: number): boolean {
    const entry = this.#shared.get(key);
    if (entry === undefined || entry.dead) return false;
    this.#writeShared(key, null, 0, now);
    return true;
  }

  // Queries

  /**
   * The value last set for a key of this node's map, even if flow control still delays the write. Borrowed: must not be
   * modified.
   */
  get(key: string): Uint8Array | undefined {
    return this.#own.get(key) ?? undefined;
  }

  /** Current rate limit on writes to this node's map: writes a second. Infinity without flow control. */
  get maxWriteRate(): number {
    return this.#own.maxRate;
  }

  /** Number of keys of this node's map whose writes are delayed. */
  get heldWrites(): number {
    return this.#own.heldCount;
  }

  /** A value of another node's map, as far as it has been received. */
  getOf(owner: string, key: string): Uint8Array | undefined {
    return this.#maps.find(owner)?.get(key) ?? undefined;
  }

  /** Replicated entries of an owner's map in order of versions. Default: this node's map. */
  entries(owner: string = this.name): NodeKey[] {
    const keys: NodeKey[] = [];
    const map = this.#maps.find(owner);
    for (const { key, version } of map?.entries() ?? []) {
      const value = map!.get(key);
      if (value !== null) keys.push({ key, value, version });
    }
    return keys;
  }

  /** The highest version held of the owner's map; all versions up to it are held. 0: none. */
  versionOf(owner: string): number {
    return this.#maps.find(owner)?.maxVersion ?? 0;
  }

  /** Generation of this node's map. It begins with that of the process. */
  get generation(): number {
    return this.#maps.own.generation;
  }

  /** Names of all owners whose maps are known, this node included. */
  owners(): string[] {
    return Array.from(this.#maps.owners(), ({ owner }) => owner);
  }

  getShared(key: string): SharedKey | undefined {
    const entry = this.#shared.get(key);
    return entry && asSharedKey(entry);
  }

  sharedEntries(): SharedKey[] {
    return Array.from(this.#shared.entries(), asSharedKey).filter((key) => key !== undefined);
  }

  /** Encodes the shared map, tombstones included, for `restoreShared` after a restart. */
  saveShared(): Uint8Array {
    return encodeSnapshot(this.#shared.gc, this.#shared.entries());
  }

  /**
   * Merges a snapshot made by `saveShared` like writes from a peer. Returns the number of writes that were new. Throws
   * StateError "snapshot-invalid" before any change.
   */
  restoreShared(snapshot: Uint8Array, now: number): number {
    const { gc, writes } = decodeSnapshot(snapshot, this.config.maxValueBytes);
    if (writes.length > 0) this.#collector.onRestored();
    let taken = 0;
    for (const write of writes) if (this.#shared.apply(write, gc, this.wallAt(now)) === "applied") taken++;
    this.#resume(now);
    return taken;
  }

  /** Wall-clock time as set by `setWallClock`: ms since 1970. */
  wallAt(now: number): number {
    return Math.floor(now + this.#wallOffsetMs);
  }

  /** Whether data could be lost if this node left now: it holds a shared key, or has written one of its own. */
  get holdsAnything(): boolean {
    return this.#shared.size > 0 || this.#maps.own.maxVersion > 0;
  }

  /**
   * Marks this node as leaving. From now on it accepts updates but does not answer exchanges opened by peers: another
   * leaving node must not rely on the data held here.
   */
  beginLeaving(): void {
    this.#isLeaving = true;
  }

  /** Starts to ensure that this peer holds everything that this node holds. See `askHandoff`. */
  handOff(to: Endpoint, now: number): void {
    // Flow control may still hold back writes.
    this.#changeOwn(now, () => this.#own.release(now, true));
    const check = new StateHandoff(this.config, this.#maps, this.#shared, this.#keys, this.wallAt(now));
    this.#handoff = { to: { ...to }, check };
    // Differences are sent on streams, as after a reunion.
    this.#streams.onReunion(now);
  }

  /** Whether the peer given to `handOff` has confirmed that it holds everything. */
  get isHandedOff(): boolean {
    return this.#handoff?.check.isDone ?? false;
  }

  /** Asks the peer given to `handOff` about the data that it has not confirmed yet. Repeat until `isHandedOff`. */
  askHandoff(): void {
    if (this.#handoff !== undefined && !this.isHandedOff) this.#send(this.#handoff.to, this.#handoff.check.question());
  }

  /**
   * Fetches all keys that a peer holds and this node lacks, on as many streams as their size needs.
   * @param onEnd called once, with false if the peer has not answered
   */
  fetchFrom(to: Endpoint, onEnd: (isComplete: boolean) => void): void {
    const { maxStreamBytes, maxValueBytes } = this.config;
    // An answer that has left out a key is full, except for less than the size of that key.
    const fullBytes = Math.max(maxStreamBytes / 2 - maxValueBytes, 1024);
    const fetch = (streamsLeft: number) =>
      this.#streams.fetch(to, (answerBytes) => {
        if (answerBytes === undefined || answerBytes < fullBytes) onEnd(answerBytes !== undefined);
        else if (streamsLeft > 0) fetch(streamsLeft - 1);
        else onEnd(false);
      });
    fetch(maxFetchStreams - 1);
  }

  /**
   * Interval between increments of this node's heartbeat, and of every member's that sees as many members: ms. 0 when
   * heartbeats are off.
   */
  get heartbeatEveryMs(): number {
    return this.#heartbeats.everyMs;
  }

  /**
   * Mean interval at which a member's heartbeats arrive: ms, `heartbeatEveryMs` and one and a half rounds. Longer if
   * heartbeats do not fit into the packets, or if many packets are lost. 0 when heartbeats are off.
   */
  get heartbeatHeardMs(): number {
    return this.#heartbeats.heardMs;
  }

  /** Root hashes of the node maps and of the shared map. Two nodes with the same data have the same roots. */
  get roots(): readonly [owners: number, keys: number] {
    return [this.#maps.tree.root, this.#keys.root];
  }

  inspect(): StateInspection {
    const owners = Array.from(this.#maps.owners(), (map) => ({
      ...map.line(),
      keys: map.liveCount,
      tombstones: map.tombstoneCount,
      heartbeat: map.heartbeat,
      isListed: this.#maps.isListed(map.owner),
    }));
    return {
      name: this.name,
      generation: this.#maps.own.generation,
      roots: this.roots,
      owners,
      sharedKeys: this.#shared.liveCount,
      sharedTombstones: this.#shared.size - this.#shared.liveCount,
      sharedGc: this.#shared.gc,
      rumours: this.#rumours.length,
      heartbeats: this.#heartbeats.waiting,
      heldWrites: this.#own.heldCount,
    };
  }

  // Input and output for the driver

  /**
   * Handles a packet whose first byte is 0xe0. `from` and `bytes` are borrowed. Never throws, whatever the packet
   * contains. Returns false if the sender has opened an exchange that this node, which leaves, does not answer.
   * @param serves answer the sender even while this node leaves: it hands over what it gets
   */
  handlePacket(from: Endpoint, bytes: Uint8Array, now: number, serves = false): boolean {
    const message = this.#receiver.receive(bytes, this.wallAt(now), now);
    if (message === undefined || message.rumour) return true;
    if (this.#isLeaving && !serves && message.initiator) return false;
    const handoff = this.#handoff;
    if (handoff && handoff.to.port === from.port && handoff.to.address === from.address) handoff.check.take(message);
    const to = { ...from };
    const { maxPacketBytes, maxPacketWrites } = this.config;
    const wallMs = this.wallAt(now);
    const rates = this.#shareRates(message, now);
    const takesProofs = this.#peers.takesProofs(from);
    const answer = this.#exchange.answer(message, maxPacketBytes, maxPacketWrites, wallMs, now, rates, takesProofs);
    const { bytes: reply, overflowed, gave } = answer;
    if (gave) this.#rate?.onExchange(overflowed.bytes > 0, now);
    if (reply !== undefined) this.#send(to, reply);
    this.#streams.consider(to, overflowed, now);
    return true;
  }

  /** Handles the first message of an accepted stream. Returns the answer to write, if any. `serves`: see `handlePacket`. */
  handleStreamRequest(from: Endpoint, bytes: Uint8Array, now: number, serves = false): Uint8Array | undefined {
    if (!this.#isLeaving || serves) return this.#answerOnStream(from, bytes, now);
    this.#receiver.receive(bytes, this.wallAt(now), now);
    return undefined;
  }

  /** Handles the last message of an exchange on an accepted stream: what the peer wrote after this node's answer. */
  handleStreamPush(_from: Endpoint, bytes: Uint8Array, now: number): void {
    this.#receiver.receive(bytes, this.wallAt(now), now);
  }

  /** The message to write on a requested stream. Undefined when the stream is no longer needed: close it. */
  streamPayload(id: number): Uint8Array | undefined {
    return this.#streams.payload(id);
  }

  /**
   * Handles the answer on a requested stream. Write the result, if any, then close the stream: the exchange is
   * complete.
   */
  handleStreamReply(id: number, bytes: Uint8Array, now: number): Uint8Array | undefined {
    const stream = this.#streams.take(id);
    if (stream) return this.#answerOnStream(stream.to, bytes, now, stream);
    this.#drop("stream-unexpected");
    return undefined;
  }

  /** A requested stream has ended without an answer. */
  handleStreamEnd(id: number): void {
    this.#streams.onEnd(id);
  }

  /** Runs all timers that are due. Early, late and repeated calls are harmless. */
  handleTimeout(now: number): void {
    this.#shared.expire(this.wallAt(now));
    if (this.#maps.expiresAt <= now || this.#own.deadline <= now) this.#changeOwn(now, () => this.#maps.expire(now));
    this.#collector.handleTimeout(!this.#rounds.areRunning, this.wallAt(now), now);
    this.#rounds.handleTimeout(now);
  }

  /** Writes the next packet into the caller's buffer. Returns false when there is none. */
  pollTransmit(out: Transmit): boolean {
    const next = this.pollPacket();
    if (next === undefined) return false;
    out.buffer.set(next.bytes);
    out.length = next.bytes.length;
    out.to = next.to;
    return true;
  }

  /** The next packet, or undefined. The caller may keep it. */
  pollPacket(): StatePacket | undefined {
    const next = this.#outbox.shift();
    if (next === undefined) return undefined;
    this.counters.packetsSent++;
    this.counters.bytesSent += next.bytes.length;
    return next;
  }

  pollStream(): StateStreamRequest | undefined {
    return this.#streams.poll();
  }

  pollEvent(): StateEvent | undefined {
    return this.#events.shift();
  }

  /** Monotonic ms of the next timer. Any call except the queries may change it. */
  nextDeadline(): number {
    return Math.min(
      this.#rounds.deadline,
      this.#collector.deadline,
      this.#maps.expiresAt,
      this.#own.deadline,
      this.#shared.expiresAt - this.#wallOffsetMs,
    );
  }

  /**
   * The latest time to which `nextDeadline` may be deferred, to share a wake-up with another timer: monotonic ms.
   * @param slackMs allowed delay for timers whose effect is being waited for: 0 or more
   */
  latestDeadline(slackMs: number): number {
    const soonest = Math.min(this.#maps.expiresAt, this.#own.deadline, this.#shared.expiresAt - this.#wallOffsetMs);
    return Math.min(this.#rounds.latestDeadline(slackMs), this.#collector.latestDeadline, soonest + slackMs);
  }

  // Internals

  /** Restarts the rounds and collections, which stop while there is nothing to do. */
  #resume(now: number): void {
    this.#rounds.resume(now);
    this.#collector.resume(now);
  }

  #writeShared(key: string, value: Uint8Array | null, ttlMs: number, now: number): void {
    this.#isLocal = true;
    this.#shared.write(key, value, ttlMs, this.name, this.wallAt(now));
    this.#isLocal = false;
    this.#spreadKey(key, now);
  }

  #spreadKey(key: string, now: number): void {
    this.#resume(now);
    if (this.config.gossipNodes === 0) return;
    this.#rumours.addKey(key);
    this.#rounds.armGossip(now);
  }

  /** Changes this node's map and spreads the resulting writes. */
  #changeOwn<T>(now: number, change: () => T): T {
    const from = this.#maps.own.maxVersion;
    const held = this.#own.heldCount;
    const result = change();
    this.#own.release(now);
    this.#resume(now);
    if (this.#maps.own.maxVersion > from) this.#spreadOwn(from, now);
    const { heldCount, maxRate } = this.#own;
    if (held > 0 !== heldCount > 0) this.#events.push({ type: "flow", held: heldCount, maxWriteRate: maxRate });
    return result;
  }

  /** Flow control: exchanges write rates with the peer. Returns the rates for the answer, if any. */
  #shareRates({ rates, roots, initiator }: StateMessage, now: number): RateLine | undefined {
    if (rates === undefined || this.#rate === undefined) return undefined;
    if (roots !== undefined) return this.#own.answerRates(rates, now);
    if (initiator || !this.#rate.onAnswer(rates, now)) this.#drop("rates-unexpected");
    return undefined;
  }

  #spreadOwn(from: number, now: number): void {
    if (this.config.gossipNodes === 0) return;
    const { generation, maxVersion } = this.#maps.own;
    this.#rumours.addOwner(this.name, generation, from, maxVersion);
    this.#rounds.armGossip(now);
  }

  /** @param asked the stream that this node opened, if the message is the answer on it */
  #answerOnStream(peer: Endpoint, bytes: Uint8Array, now: number, asked?: OpenStream): Uint8Array | undefined {
    const message = this.#receiver.receive(bytes, this.wallAt(now), now);
    asked?.onEnd?.(message && bytes.length);
    if (message === undefined) return undefined;
    if (asked !== undefined && !asked.onEnd) this.#streams.onAnswer(asked, message, now);
    this.counters.streams++;
    const everything = Number.POSITIVE_INFINITY;
    const { maxStreamBytes } = this.config;
    const takesProofs = this.#peers.takesProofs(peer);
    return this.#exchange.answer(message, maxStreamBytes, everything, this.wallAt(now), now, undefined, takesProofs)
      .bytes;
  }

  /** Compares the maps with an owner itself: members of earlier versions pass on its map without the proof. */
  #askOwner(owner: string, now: number): void {
    const peer = this.#peers.find(owner);
    if (peer?.alive !== true || this.#ownerRequests.take(owner, now) === 0) return;
    this.#send(peer.endpoint, this.#exchange.open(undefined));
  }

  #send(to: Endpoint, bytes: Uint8Array): void {
    if (this.#outbox.length >= maxOutbox) this.#drop("outbox-full");
    else this.#outbox.push({ to, bytes });
  }

  #onShared(entry: SharedEntry, before: Uint8Array | null): void {
    this.#keys.set(entry.key, entry.hash);
    const { key, writer, ms, count, value } = entry;
    const after = entry.dead ? null : value;
    if (before === null && after === null) return;
    this.#events.push({
      type: "shared-change",
      key,
      before,
      after,
      writer,
      stamp: { ms, count },
      isLocal: this.#isLocal,
    });
  }

  /** Reports a writer once a minute only, since all of its writes are refused repeatedly. */
  #onAhead(writer: string, aheadMs: number): void {
    this.#aheadReports ??= new RateLimiter(aheadReportMs);
    if (writer === this.name || this.#aheadReports.take(writer, this.#collector.lastMessageAt) === 0) return;
    this.#events.push({ type: "clock-ahead", writer, aheadMs, wallMs: this.wallAt(this.#collector.lastMessageAt) });
  }

  #onExpired(writer: string, now: number): void {
    this.#drop("clock-behind");
    this.#expiredReports ??= new RateLimiter(aheadReportMs);
    if (writer === this.name || this.#expiredReports.take(writer, now) === 0) return;
    this.#events.push({ type: "clock-behind", writer, wallMs: this.wallAt(now) });
  }

  #drop(reason: StateDropReason): void {
    this.counters.drops.set(reason, (this.counters.drops.get(reason) ?? 0) + 1);
  }
}

function asSharedKey({ key, value, writer, ms, count, ttlMs, dead }: SharedEntry): SharedKey | undefined {
  return dead || value === null ? undefined : { key, value, writer, stamp: { ms, count }, ttlMs };
}
