/**
 * The complete state machine of a node: Serf, plus the extensions that only Hearsay nodes use (replicated state, counters,
 * aggregates, heartbeats). It has Serf's methods. After each call it reads Serf's events and informs the extensions about
 * members. Messages of the extensions are sent as user messages of the failure detector, so they share the pool's framing,
 * encryption and labels. Members without the extensions get none of them.
 *
 *     packets ──> Serf ──extension-message──> Extensions (state, counters, aggregates, heartbeats)
 *                   │ <────sendExtension────────┘ ▲
 *                   └───────member events─────────┘
 *
 * Without the option `extensions` the node is a plain Serf node. Pure: see `Machine` in `@hearsay/core` for the contract.
 */
import {
  type ClaimGuard,
  type Codec,
  type DropReason,
  deviceMessageType,
  type Endpoint,
  emptyBytes,
  envelopeType,
  Fifo,
  type Machine,
  type MemberStore,
  type MemberView,
  MessageType,
  RateLimiter,
  type Rng,
  reportDrop,
  type StreamAnswer,
  type StreamFailure,
  type StreamMessage,
  type StreamReply,
  type StreamRequest,
  type Swim,
  type SwimConfig,
  type Transmit,
} from "@hearsay/core";
import type { AggregateEstimate, AggregateSettings } from "@hearsay/features/aggregates/protocol/aggregate-config";
import type { TreeActions } from "@hearsay/features/broadcast-tree/protocol/broadcast-tree";
import { Outsiders } from "@hearsay/features/broadcast-tree/protocol/outsiders";
import type { ChannelSettings } from "@hearsay/features/channels/protocol/channels";
import type { ChannelPosition } from "@hearsay/features/channels/protocol/types";
import type { CounterInstances } from "@hearsay/features/counters/protocol/counter-instances";
import type { CounterTable } from "@hearsay/features/counters/protocol/counter-table";
import type { FailureDetector } from "@hearsay/features/detectors/protocol/crash/crash-detector";
import type { CutActions, CutDetector } from "@hearsay/features/detectors/protocol/cut/cut-detector";
import { FlapDamping } from "@hearsay/features/detectors/protocol/flap-damping";
import { usesPhiFromStart } from "@hearsay/features/detectors/protocol/phi/heartbeats";
import type { PhiInspection } from "@hearsay/features/detectors/protocol/phi/phi";
import { Acceptance, type RefusalCause } from "@hearsay/features/identity/protocol/acceptance";
import type { RevocationOutcome } from "@hearsay/features/identity/protocol/revocations";
import {
  type IdentitySettings,
  type IdentityView,
  type ReleaseOutcome,
  SignedClaims,
} from "@hearsay/features/identity/protocol/signed-claims";
import { SignedKeyRequests } from "@hearsay/features/identity/protocol/signed-key-requests";
import type { TrustSettings } from "@hearsay/features/identity/protocol/trust";
import type { ReplicatedState } from "@hearsay/features/state/protocol/replicated-state";
import {
  type CrossingEvent,
  decodeTags,
  type EventOrigin,
  type JoinOptions,
  type KeyOperation,
  type QueryRequest,
  type QueryTicket,
  Serf,
  type SerfEvent,
  type SerfMember,
  type Tags,
} from "@hearsay/serf";
import { Capability, capabilitiesOf, fits, revisionOf, withCapabilities } from "./capabilities.ts";
import type { SeenPeers } from "./capable-peers.ts";
import { Sealer } from "./envelope.ts";
import { ExtensionStreams } from "./extension-streams.ts";
import { Extensions } from "./extensions.ts";
import type { JoinProgress } from "./first-sync.ts";
import type { Handoff } from "./handoff.ts";
import { OwnZone } from "./own-zone.ts";
import type { DampableEvent, ExtendedEvent, ExtendedOptions, ExtensionDropReason } from "./types.ts";
import { isLearning, ZoneFinder } from "./zone-finder.ts";

/** How late extension work that a caller waits for may be done, so that the nodes of a process share wake-ups: ms. */
const slackMs = 50;
/** See `ExtensionSettings.crashGraceMs`. */
const defaultCrashGraceMs = 250;
/** Shortest time that a member gets to answer a ping after its connections were refused: ms. More in slow networks. */
const minAnswerMs = 50;
/** Shortest time between two reports about one member whose claims lack a proof: ms. */
const unprovenReportMs = 60_000;
/** Overhead of a user message in a packet: the message type, a checksum, and a reserve. */
const framingBytes = 16;

export class ExtendedSerf implements Machine<ExtendedEvent> {
  /** Read-only for callers: commands go through this class. */
  readonly serf: Serf;
  readonly codec: Codec;
  /** Undefined without signed claims. */
  readonly keyGuard: SignedKeyRequests | undefined;
  readonly #extensions: Extensions | undefined;
  readonly #streams: ExtensionStreams;
  readonly #damping: FlapDamping | undefined;
  readonly #events = new Fifo<ExtendedEvent>();
  readonly #accuses: boolean;
  #usesPhi: boolean;
  readonly #usesCuts: boolean;
  readonly #findsCrashes: boolean;
  readonly #usesTree: boolean;
  /** Whether the tags of this node announce the tree. A program's own tags may leave no space for that. */
  #isInTree = false;
  readonly #outsiders: Outsiders;
  readonly #seenPeers: SeenPeers | undefined;
  readonly #publicKey: string | undefined;
  readonly #hasAuthority: boolean;
  readonly #hasLevels: boolean;
  readonly #isEncrypted: boolean;
  #canBridge: boolean;
  readonly #claims: SignedClaims | undefined;
  readonly #acceptance: Acceptance;
  readonly #zone: OwnZone;
  /** Undefined if this member does not learn its zone. */
  #zoneFinder: ZoneFinder | undefined;
  readonly #zoneRng: Rng;
  #servesFiles: boolean;
  readonly #servesDevices: boolean;
  #isStarted = false;
  #isHealthy = true;
  readonly #wallOffsetMs: number;
  #now = 0;
  #hasLeft = false;
  #handoff: Handoff | undefined;

  /** Throws the errors of `Serf`; RangeError for extension settings out of range; CounterError. */
  constructor({ extensions, flapDamping, seenPeers, ...options }: ExtendedOptions) {
    this.codec = options.codec;
    this.#seenPeers = seenPeers;
    this.#wallOffsetMs = extensions?.wallOffsetMs ?? 0;
    this.#accuses = extensions?.detector === "phi";
    this.#usesCuts = extensions?.detector === "cut";
    this.#usesPhi = usesPhiFromStart(extensions ?? {});
    const crashGraceMs = extensions?.crashGraceMs ?? defaultCrashGraceMs;
    this.#findsCrashes = crashGraceMs > 0;
    this.#usesTree = extensions !== undefined && extensions.usesTree !== false && options.config.gossipIntervalMs > 0;
    this.#publicKey = extensions?.identity?.signer.publicKey;
    this.#hasAuthority = extensions?.identity?.trust?.authority !== undefined;
    this.#hasLevels = extensions?.hasLevels === true;
    this.#canBridge = this.#hasLevels;
    this.#isEncrypted = extensions?.isEncrypted === true;
    this.#servesFiles = extensions?.servesFiles ?? false;
    this.#servesDevices = extensions?.servesDevices ?? false;
    const tags = options.tags ?? {};
    this.#zone = new OwnZone(options.name, tags);
    this.#zoneRng = options.rng.fork("zone-finder");
    this.#outsiders = new Outsiders(this.#zone, options.rng.fork("outsiders"));
    this.#claims = extensions?.identity && this.#signedClaims(extensions.identity, options);
    this.keyGuard =
      this.#claims && new SignedKeyRequests(this.#claims, extensions!.identity!.mode, (name) => this.#living(name));
    this.serf = new Serf({
      ...options,
      keyGuard: this.keyGuard,
      guard: this.#claims ?? (this.#usesCuts ? this.#cutGuard() : undefined),
      zone: this.#zone,
      tags: extensions ? this.#withCapabilities(tags) : tags,
      extensions: extensions !== undefined,
      ...(this.#usesTree ? { broadcast: (message, id, now) => this.#broadcast(message, id, now) } : {}),
      ...(this.#accuses ? { isJudgedElsewhere: (name) => this.#isReceivingHeartbeats(name) } : {}),
      ...(this.#usesCuts ? { isJudgedElsewhere: (name) => this.#cuts.onProbeFailed(name, this.#now) } : {}),
    });
    this.#acceptance = new Acceptance(this.swim, options.rng.fork("acceptance"), (cause) =>
      this.#events.push({ type: "acceptance", cause }),
    );
    if (extensions) {
      const { maxPacketBytes } = options.config;
      this.#extensions = new Extensions(extensions, {
        name: options.name,
        rng: options.rng.fork("extensions"),
        maxMessageBytes: maxPacketBytes - options.codec.packetOverhead() - framingBytes,
        onDrop: (reason, from) => this.#drop(reason, from),
        onEvent: (event) => this.#events.push(event),
        onRefusal: ({ reason, key, name }, by) => {
          // The refusal may be meant for an earlier process at this address.
          if (name !== this.name || key !== (this.#publicKey ?? "")) return;
          this.#events.push({ type: "refused", by, reason });
          this.#acceptance.onHint(reason, this.#now);
        },
        onSilent: (name, phi, silentMs) => this.#onSilent(name, phi, silentMs),
        failureDetector: this.#findsCrashes ? this.#failureDetector(crashGraceMs, options.config) : undefined,
        treeActions: this.#usesTree ? this.#treeActions(options.config) : undefined,
        cutActions: this.#usesCuts ? this.#cutActions(options.config) : undefined,
        claims: this.#claims,
        revisionOf: (name) => revisionOf(this.serf.member(name)?.tags ?? {}),
        zone: this.#zone,
        names: options.names,
      });
    }
    this.#isInTree = this.#announcesTree(tags);
    this.#streams = new ExtensionStreams(this.codec, this.#extensions);
    this.#streams.servesFiles = this.#servesFiles;
    const { probeIntervalMs } = options.config;
    const isStopping = (name: string) => this.isStopping(name);
    this.#damping = flapDamping && new FlapDamping(flapDamping, { probeIntervalMs, isStopping });
  }

  get name(): string {
    return this.serf.name;
  }

  /** The failure detector. Read-only for callers. */
  get swim(): Swim {
    return this.serf.swim;
  }

  /** Whether flap damping keeps the events of this member from the application. */
  isDamped(name: string): boolean {
    return this.#damping?.isDamped(name) ?? false;
  }

  /** See `Serf.hasUnsentUserEvents`. */
  get hasUnsentUserEvents(): boolean {
    return this.serf.hasUnsentUserEvents;
  }

  /** Whether the extensions are on. */
  get isExtended(): boolean {
    return this.#extensions !== undefined;
  }

  /** Names of the other live members with this capability. The array is valid until the next change. */
  livingWith(capability: string): readonly string[] {
    return this.#extensions?.peers.living(capability) ?? [];
  }

  /** Largest message for `sendToMembers`: bytes. */
  get maxExtensionBytes(): number {
    return this.#required.maxBodyBytes;
  }

  /** Sends a message of an extension to these members, as far as they are known to support extensions. */
  sendToMembers(names: readonly string[], message: Uint8Array, now: number): void {
    this.#extend(now, (extensions) => {
      for (const name of names) {
        const to = extensions.peers.find(name)?.endpoint;
        if (to) extensions.send(to, message);
      }
    });
  }

  /** Replicated state. Read-only for callers: writes go through this class. RangeError without extensions. */
  get state(): ReplicatedState {
    return this.#required.state;
  }

  /** The counters by name, without deleted and expired ones. RangeError without extensions. */
  get counterInstances(): CounterInstances {
    return this.#required.endingCounters.instances;
  }

  /** The table of counters. Merge saved counters into it before `start`. RangeError without extensions. */
  get counters(): CounterTable {
    return this.#required.counters;
  }

  /** Traffic of the extensions by packet. Undefined without extensions. */
  get traffic(): Extensions["traffic"] | undefined {
    return this.#extensions?.traffic;
  }

  // Commands of the extensions; all throw RangeError without extensions

  /** See `ReplicatedState.set`. */
  setState(key: string, value: Uint8Array, now: number, ttlMs?: number): void {
    this.#extend(now, ({ state }) => state.set(key, value, now, ttlMs));
  }

  deleteState(key: string, now: number): boolean {
    return this.#extend(now, ({ state }) => state.delete(key, now));
  }

  /** See `ReplicatedState.setShared`. */
  setShared(key: string, value: Uint8Array, now: number, ttlMs?: number): void {
    this.#extend(now, ({ state }) => state.setShared(key, value, now, ttlMs));
  }

  deleteShared(key: string, now: number): boolean {
    return this.#extend(now, ({ state }) => state.deleteShared(key, now));
  }

  /** See `ReplicatedState.restoreShared`. */
  restoreShared(snapshot: Uint8Array, now: number): number {
    return this.#extend(now, ({ state }) => state.restoreShared(snapshot, now));
  }

  /**
   * See `CounterTable.add`.
   * @param ttlMs ms until the counter expires, if this call creates it; default never
   */
  addTo(counter: string, amount: number, now: number, ttlMs?: number): void {
    this.#extend(now, ({ endingCounters }) => endingCounters.add(counter, amount, ttlMs));
  }

  /** Deletes a counter and its value. Returns whether it existed. */
  deleteCounter(counter: string, now: number): boolean {
    return this.#extend(now, ({ endingCounters }) => endingCounters.delete(counter));
  }

  /** See `Aggregates.open`. */
  openAggregate(
    name: string,
    source: () => number | undefined,
    now: number,
    settings: Partial<AggregateSettings> = {},
  ): void {
    this.#extend(now, ({ aggregates }) => aggregates.open(name, source, now, settings));
  }

  closeAggregate(name: string): boolean {
    return this.#required.aggregates.close(name);
  }

  aggregates(): readonly string[] {
    return this.#required.aggregates.names();
  }

  /** The best current estimate; see `Aggregate.estimate`. */
  estimate(name: string, now: number): AggregateEstimate | undefined {
    return this.#required.aggregates.estimate(name, now);
  }

  /** See `Channels.settings`. */
  get channelSettings(): ChannelSettings {
    return this.#required.channels.settings;
  }

  /** See `Channels.publish`. */
  publish(channel: string, value: Uint8Array, now: number): number | undefined {
    return this.#extend(now, ({ channels }) => channels.publish(channel, value, now));
  }

  /** See `Channels.subscribe`. */
  subscribe(channel: string, start: ChannelPosition, ageMs: number, now: number): void {
    this.#extend(now, ({ channels }) => channels.subscribe(channel, now, start, ageMs));
  }

  unsubscribe(channel: string, now: number): void {
    this.#extend(now, ({ channels }) => channels.unsubscribe(channel));
  }

  /**
   * Requests heartbeats from all members by this member's tags. To be called before the first `phi`. RangeError without
   * extensions.
   */
  usePhi(now: number): void {
    if (this.#usesPhi) return;
    this.#extend(now, (extensions) => extensions.usePhi(now));
    this.#usesPhi = true;
    this.setTags(this.serf.local().tags, now);
  }

  /** Announces whether this member can connect its zone with others (`levels/`). */
  setCanBridge(canBridge: boolean, now: number): void {
    if (canBridge === this.#canBridge || this.#hasLeft) return;
    this.#canBridge = canBridge;
    this.setTags(this.serf.local().tags, now);
  }

  /** Answers requests for parts of files from now on, and announces that by this member's tags. RangeError without extensions. */
  serveFiles(now: number): void {
    if (this.#servesFiles) return;
    this.#extend(now, () => {
      this.#servesFiles = true;
      this.#streams.servesFiles = true;
    });
    this.setTags(this.serf.local().tags, now);
  }

  /** Names of the other living members that send chunks of files. */
  fileServers(): readonly string[] {
    return this.#required.peers.living(Capability.files);
  }

  /** Whether a member is in the zone of this node. */
  isInZone(name: string): boolean {
    return this.#zone.has(name);
  }

  /**
   * Requests a part of a file from another member. The event `file-reply` with the returned number follows. Undefined if the
   * member is not alive, or sends no files.
   * @param timeoutMs time limit for connecting, and again for the reply
   */
  requestFile(member: string, body: Uint8Array, timeoutMs: number, now: number): number | undefined {
    return this.#extend(now, (extensions) => {
      const peer = extensions.peers.find(member);
      if (!peer?.alive || !peer.can.includes(Capability.files)) return undefined;
      return this.#streams.request("file", peer.endpoint, extensions.seal(body), timeoutMs);
    });
  }

  /**
   * Replies to the event `file-request` with this number. Undefined: no reply.
   * @param bulk follows `body` in the reply; borrowed
   * @param onEnd called when the reply was sent, or cannot be
   */
  answerFile(id: number, body: Uint8Array | undefined, bulk: Uint8Array, onEnd: () => void, now: number): void {
    this.#extend(now, (extensions) => this.#streams.answer(id, body && extensions.seal(body), bulk, onEnd));
  }

  /**
   * Sends a message of `levels/` to another member on a stream, for messages of any size. The event `levels-reply` with the returned
   * number follows. Undefined if the member is unknown.
   * @param timeoutMs time limit for connecting, and again for the reply
   */
  requestLevels(member: string, body: Uint8Array, timeoutMs: number, now: number): number | undefined {
    return this.#extend(now, (extensions) => {
      const to = extensions.peers.find(member)?.endpoint;
      return to && this.#streams.request("levels", to, extensions.seal(body), timeoutMs);
    });
  }

  /** Replies to the event `levels-request` with this number. Undefined: no reply. */
  answerLevels(id: number, body: Uint8Array | undefined, now: number): void {
    this.#extend(now, (extensions) => this.#streams.answer(id, body && extensions.seal(body)));
  }

  /** Replies to the event `device-request` with this number, as `answerFile`. */
  answerDevice(id: number, body: Uint8Array | undefined, bulk: Uint8Array, onEnd: () => void, now: number): void {
    this.#extend(now, () => this.#streams.answer(id, body, bulk, onEnd));
  }

  /** Refuses the event `device-request` with this number, because the message is malformed. */
  refuseDevice(id: number, from: Endpoint, now: number): void {
    this.answerDevice(id, undefined, emptyBytes, () => {}, now);
    this.#request(now, () => this.#drop("extension-malformed", from));
  }

  /** Phi accrual data of a member; undefined if no heartbeat of it has arrived. */
  phi(name: string, now: number): PhiInspection | undefined {
    return this.#extensions?.heartbeats.inspect(name, now);
  }

  /** Whether a member has announced that its process stops. It is alive until its suspicion timeout has passed. */
  isStopping(name: string): boolean {
    return this.#extensions?.crashes?.isStopping(name) ?? false;
  }

  /** Whether a member has proven its present state with its signature. False without signed claims. */
  hasProven(member: Pick<SerfMember, "name" | "incarnation">): boolean {
    return this.#claims?.hasProven(member) ?? false;
  }

  /**
   * Accepts a revocation of the authority (`issueRevocation`), and spreads it. Undefined without signed claims or without an
   * authority.
   */
  revokeKey(revocation: Uint8Array, now: number): RevocationOutcome | undefined {
    return this.#hasAuthority ? this.#request(now, () => this.#claims?.revoke(revocation)) : undefined;
  }

  /** Why no member accepts this node. Undefined: one does, or no member says otherwise. */
  get refusal(): RefusalCause | undefined {
    return this.#acceptance.cause;
  }

  /** The keys that this node knows. Undefined without signed claims. */
  identity(): IdentityView | undefined {
    return this.#claims?.view();
  }

  /** The revocations of the authority that this node knows, to be saved: see `IdentitySettings.revocations`. */
  revocations(): readonly Uint8Array[] {
    return this.#claims?.revocations() ?? [];
  }

  /** See `SignedClaims.setTrust`. */
  setTrust(trust: TrustSettings, now: number): void {
    this.#request(now, () => {
      for (const name of this.#claims?.setTrust(trust, this.swim.members()) ?? []) this.state.retire(name);
    });
  }

  /** See `SignedClaims.releaseName`. Undefined without signed claims. */
  releaseName(name: string, now: number): ReleaseOutcome | undefined {
    return this.#request(now, () => this.#claims?.releaseName(name));
  }

  /** Fetches the shared keys and counters of the pool that this node joins (`first-sync.ts`). The event `first-sync` follows. */
  awaitData(progress: () => JoinProgress, now: number): void {
    this.#request(now, () => this.#extensions?.firstSync.begin(progress, now));
  }

  /** Whether the wait of `awaitData` continues. */
  get isAwaitingData(): boolean {
    return this.#extensions?.firstSync.isWaiting ?? false;
  }

  /** Number of dropped extension messages by reason, in addition to `swim.counters`. */
  extensionDrops(): Record<string, number> {
    return this.#extensions?.drops() ?? {};
  }

  /**
   * To be called whenever the wall clock was set.
   * @param wallMs the new time: ms since 1970
   */
  setWallClock(wallMs: number, now: number): void {
    this.#extensions?.state.setWallClock(wallMs, now);
  }

  // Commands of Serf

  /** @param known see `Serf.start`. The replicated data and counters of these members are fetched from them. */
  start(now: number, known?: MemberStore): void {
    this.#setTime(now);
    this.serf.start(now, known);
    this.#followZone(this.serf.local().tags);
    this.#isStarted = true;
    for (const member of this.serf.members()) {
      this.#zone.set(member);
      if (known) this.#claims?.adopt(member.name, member.tags);
    }
    this.#extensions?.heartbeats.start(now, now + this.#wallOffsetMs);
    this.#drain();
  }

  join(to: Endpoint, now: number, options: JoinOptions = {}): number {
    this.#acceptance.onJoin(to);
    return this.#request(now, () => this.serf.join(to, now, options));
  }

  joined(now: number): void {
    this.#request(now, () => this.serf.joined(now));
  }

  /** See `Serf.leave`. A node with replicated keys or counters first hands them over to a member that stays. */
  leave(now: number): void {
    this.#request(now, () => {
      const extensions = this.#extensions;
      this.serf.leave(now, () => this.#handoff?.isOver(this.#now) ?? true);
      if (extensions?.holdsAnything && !this.#hasLeft)
        this.#handoff = extensions.beginLeaving((name) => this.serf.member(name)?.status === "alive", now);
    });
  }

  forceLeave(name: string, prune: boolean, now: number): number {
    return this.#request(now, () => this.serf.forceLeave(name, prune, now));
  }

  /** See `Swim.setAddress`. */
  setAddress(addr: Uint8Array, now: number): void {
    this.#request(now, () => this.serf.setAddress(addr, now));
  }

  /** Replaces the tags; the capability tag is added. See `Serf.setTags`. */
  setTags(tags: Tags, now: number): number {
    const id = this.#request(now, () => this.serf.setTags(this.#extensions ? this.#withCapabilities(tags) : tags, now));
    // Tags that are too long were refused above.
    this.#zone.move(tags);
    this.#followZone(tags);
    this.#isInTree = this.#announcesTree(tags);
    return id;
  }

  #followZone({ zone }: Tags): void {
    const isKept = this.#zoneFinder?.hasChosen(zone) || isLearning(zone);
    this.#zoneFinder = isKept ? (this.#zoneFinder ?? new ZoneFinder(this.name, this.#zoneRng, this.#now)) : undefined;
  }

  /** See `Serf.userEvent`. */
  userEvent(
    name: string,
    payload: Uint8Array | null,
    coalesce: boolean,
    now: number,
    origin?: EventOrigin,
  ): number | undefined {
    return this.#request(now, () => this.serf.userEvent(name, payload, coalesce, now, origin));
  }

  /** See `Serf.relayEvent`. */
  relayEvent(event: CrossingEvent, now: number): void {
    this.#request(now, () => this.serf.relayEvent(event, now));
  }

  query(request: QueryRequest, now: number): QueryTicket {
    return this.#request(now, () => this.serf.query(request, now));
  }

  endQuery(handle: number, now: number): void {
    this.#request(now, () => this.serf.endQuery(handle, now));
  }

  respond(lTime: number, id: number, payload: Uint8Array, now: number): void {
    this.#request(now, () => this.serf.respond(lTime, id, payload, now));
  }

  keys(operation: KeyOperation, key: Uint8Array | undefined, now: number): number {
    return this.#request(now, () => this.serf.keys(operation, key, now));
  }

  setHealthy(healthy: boolean): void {
    this.#isHealthy = healthy;
    this.serf.setHealthy(healthy);
    this.#drain();
  }

  // Input

  handlePacket(from: Endpoint, bytes: Uint8Array, now: number): void {
    this.#setTime(now, from);
    this.#damping?.onPacket(now);
    this.serf.handlePacket(from, bytes, now);
    this.#drain();
  }

  handleTimeout(now: number): void {
    this.#setTime(now);
    this.serf.handleTimeout(now);
    // First read the detector's events, so that the extensions send nothing to failed members.
    this.#drain();
    if (this.#hasLeft) return;
    this.#releaseDamped();
    this.#acceptance.handleTimeout(now);
    this.#learnZone();
    this.#extensions?.handleTimeout(now);
    this.#drain();
  }

  /** Follows the choice of the zone finder, if this member learns its zone. The timer of the probes is often enough for that. */
  #learnZone(): void {
    if (!this.#zoneFinder?.isDue(this.#now)) return;
    const { tags, status } = this.serf.local();
    // New tags would take back a leave.
    if (status !== "alive") return;
    const others = this.swim.members().flatMap(({ name }) => (name !== this.name && this.#living(name) ? [name] : []));
    const zone = this.#zoneFinder.choose(tags.zone!, others, (name) => this.#zone.of(name), this.#now);
    if (zone !== tags.zone && fits({ ...tags, zone })) this.setTags({ ...tags, zone }, this.#now);
  }

  /** Reports the members whose flap damping has ended. */
  #releaseDamped(): void {
    for (const name of this.#damping?.release(this.#now) ?? []) {
      const member = this.serf.member(name);
      if (member) this.#events.push({ type: "member-released", member });
    }
  }

  /** Continues the leave if the handover is complete, or if the receiving member has gone. */
  #reviewLeave(): void {
    if (this.#handoff === undefined || this.#hasLeft) return;
    this.serf.reviewLeave(this.#now);
    for (let event = this.serf.pollEvent(); event; event = this.serf.pollEvent()) this.#onSerfEvent(event);
  }

  handleSendFailure(to: Endpoint, now: number, error?: string): void {
    this.#request(now, () => this.serf.handleSendFailure(to, now, error));
  }

  acceptsStream(from: Endpoint, now: number): boolean {
    return this.#request(now, () => this.swim.acceptsStream(from, now));
  }

  handleStreamRequest(from: Endpoint, message: StreamMessage, now: number): StreamReply {
    this.#setTime(now, from);
    const payload =
      this.#extensions && message.type === MessageType.user && !this.#hasLeft ? message.payload : undefined;
    const isOurs = payload?.[0] === envelopeType || (payload?.[0] === deviceMessageType && this.#servesDevices);
    const reply = isOurs
      ? this.#streams.onRequest(from, payload!, now)
      : this.serf.handleStreamRequest(from, message, now);
    this.#drain();
    return reply;
  }

  handleStreamRequestError(from: Endpoint, reason: DropReason, now: number): StreamReply {
    return this.#request(now, () => this.serf.handleStreamRequestError(from, reason, now));
  }

  streamPayload(id: number, now: number): Uint8Array | undefined {
    if (this.#streams.has(id)) return this.#hasLeft ? undefined : this.#streams.payload(id, now);
    return this.#request(now, () => this.serf.streamPayload(id, now));
  }

  handleStreamReply(id: number, message: StreamMessage, now: number): void {
    this.#request(now, () => {
      if (this.#streams.has(id)) this.#streams.onReply(id, message, now);
      else this.serf.handleStreamReply(id, message, now);
    });
  }

  handleStreamEnd(id: number, reason: StreamFailure | undefined, now: number): void {
    this.#request(now, () => {
      if (this.#streams.has(id)) this.#streams.onEnd(id, reason, now);
      else this.serf.handleStreamEnd(id, reason, now);
    });
  }

  // Output

  pollTransmit(out: Transmit): boolean {
    if (this.serf.pollTransmit(out)) return true;
    // Building packets may finish broadcasts that a caller waits for.
    this.#drain();
    return this.serf.pollTransmit(out);
  }

  pollStream(): StreamRequest | undefined {
    return this.serf.pollStream() ?? this.#streams.poll();
  }

  pollStreamClose(): number | undefined {
    return this.#streams.pollClose();
  }

  pollStreamAnswer(): StreamAnswer | undefined {
    return this.#streams.pollAnswer();
  }

  stopNotice(_now: number, to: Endpoint): Uint8Array | undefined {
    return this.#hasLeft ? undefined : this.#streams.stopNotice(this.swim.local().incarnation, to);
  }

  pollEvent(): ExtendedEvent | undefined {
    return this.#events.shift();
  }

  nextDeadline(): number {
    return Math.min(this.serf.nextDeadline(), this.#extensionDeadline, this.#ownDeadline);
  }

  latestDeadline(): number {
    return Math.min(this.serf.latestDeadline(), this.#extensionsBy(slackMs), this.#ownDeadline);
  }

  /**
   * Like `latestDeadline`, but with Serf's deadlines undelayed. Extension work that is not urgent is done at those times, or
   * when a packet arrives.
   */
  latestDeadlineAlone(): number {
    return Math.min(this.serf.nextDeadline(), this.#extensionsBy(0), this.#ownDeadline);
  }

  // Internal

  get #required(): Extensions {
    if (this.#extensions === undefined) throw new RangeError("extensions: not spoken by this machine");
    return this.#extensions;
  }

  get #extensionDeadline(): number {
    return this.#extensions && !this.#hasLeft ? this.#extensions.nextDeadline() : Number.POSITIVE_INFINITY;
  }

  #extensionsBy(slackMs: number): number {
    return this.#extensions && !this.#hasLeft ? this.#extensions.latestDeadline(slackMs) : Number.POSITIVE_INFINITY;
  }

  /** Time of the next `#releaseDamped`, or of the next round of `Acceptance`. */
  get #ownDeadline(): number {
    if (this.#hasLeft) return Number.POSITIVE_INFINITY;
    return Math.min(this.#damping?.nextDeadline() ?? Number.POSITIVE_INFINITY, this.#acceptance.nextDeadline());
  }

  #setTime(now: number, source?: Endpoint): void {
    this.#now = now;
    this.#extensions?.endingCounters.setTime(now);
    this.#claims?.setTime(now, source);
  }

  #request<T>(now: number, request: () => T): T {
    this.#setTime(now);
    const result = request();
    this.#drain();
    return result;
  }

  #extend<T>(now: number, request: (extensions: Extensions) => T): T {
    const extensions = this.#required;
    return this.#request(now, () => request(extensions));
  }

  #drain(): void {
    for (let event = this.serf.pollEvent(); event; event = this.serf.pollEvent()) this.#onSerfEvent(event);
    const extensions = this.#extensions;
    if (extensions === undefined) return;
    this.#reviewLeave();
    extensions.drain();
    if (this.#hasLeft) return;
    if (this.#isStarted) this.#claims?.review();
    if (this.#isStarted) extensions.firstSync.review(this.#now);
    if (extensions.tree?.flush(this.#now)) {
      // Serf may have sent waiting user events, which this node receives, too.
      for (let event = this.serf.pollEvent(); event; event = this.serf.pollEvent()) this.#onSerfEvent(event);
    }
    for (let packet = extensions.pollPacket(); packet; packet = extensions.pollPacket()) {
      this.serf.sendExtension(packet.to, packet.bytes, this.#now);
    }
  }

  #onSerfEvent(event: SerfEvent): void {
    // Before the extensions learn of the event: they forget that a failed member was stopping.
    const damping = this.#damping?.onEvent(event, this.#now);
    switch (event.type) {
      case "extension-message":
        if (!this.#hasLeft) this.#extensions?.handleMessage(event.payload, event.from, this.#now);
        return;
      case "member-join":
      case "member-leave":
      case "member-failed":
      case "member-update": {
        const hasMoved = this.#zone.set(event.member);
        this.#onMember(event.member);
        if (hasMoved && event.type === "member-update") this.#extensions?.onZoneChanged(event.member.name, this.#now);
        break;
      }
      case "ping-complete":
        this.#zoneFinder?.onPing(event.member.name, event.rttMs);
        break;
      case "conflict":
        if (event.own) this.#acceptance.onHint("name-taken", this.#now);
        break;
      case "accused":
        if (this.#usesCuts && event.dead) this.#cuts.onAccused(this.#now);
        break;
      case "stream-only":
        if (this.#usesCuts) this.#cuts.onProbeFailed(event.member.name, this.#now);
        break;
      case "member-reap":
        this.#zone.delete(event.member.name);
        this.#zoneFinder?.forget(event.member.name);
        this.#outsiders.set(event.member.name, false);
        this.#extensions?.removePeer(event.member.name, true, this.#now);
        this.#claims?.forget(event.member.name);
        break;
      case "left-pool":
        this.#hasLeft = true;
        if (this.#extensions?.holdsAnything && !this.#handoff?.isDone)
          this.#events.push({ type: "not-handed-off", hadPeer: this.#handoff?.hadPeer ?? false });
        if (this.serf.hasLeftEvents) this.#events.push({ type: "events-unsent" });
        break;
      default:
    }
    this.#events.push(damping ? ({ ...event, damping } as DampableEvent) : event);
  }

  #onMember({ name, endpoint, tags, status }: SerfMember): void {
    if (this.#extensions === undefined || name === this.name) return;
    const can = capabilitiesOf(tags);
    const alive = status === "alive" || status === "leaving";
    this.#outsiders.set(name, alive && !can.includes(Capability.tree));
    const peer = { name, endpoint, can, alive };
    if (can !== "") this.#extensions.setPeer(this.#seenPeers?.shared(peer) ?? peer, this.#now);
    else this.#extensions.removePeer(name, false, this.#now);
  }

  /**
   * Whether phi accrual would notice a failure of the member: its heartbeats arrive, and it is not suspected yet. Failed probes
   * decide about all other members: those that live but stay suspected because their heartbeats are lost, and all members if
   * this node receives no heartbeats at all.
   */
  #isReceivingHeartbeats(name: string): boolean {
    const { heartbeats } = this.#required;
    return !heartbeats.isReceivingNothing(this.#now) && heartbeats.inspect(name, this.#now)?.suspected === false;
  }

  #withCapabilities(tags: Tags): Tags {
    return withCapabilities(tags, {
      usesPhi: this.#usesPhi,
      findsCrashes: this.#findsCrashes,
      usesTree: this.#usesTree,
      usesCuts: this.#usesCuts,
      publicKey: this.#publicKey,
      hasAuthority: this.#hasAuthority,
      hasLevels: this.#hasLevels,
      canBridge: this.#canBridge,
      isEncrypted: this.#isEncrypted,
      servesFiles: this.#servesFiles,
      servesDevices: this.#servesDevices,
    });
  }

  #signedClaims(identity: IdentitySettings, { name, rng, config, codec }: Omit<ExtendedOptions, "extensions">) {
    const reports = new RateLimiter(unprovenReportMs);
    return new SignedClaims(identity, {
      name,
      rng: rng.fork("signed-claims"),
      zone: this.#zone,
      maxBytes: config.maxPacketBytes - codec.packetOverhead() - framingBytes - new Sealer(name).overhead,
      living: (capability = Capability.signatures) => this.#extensions?.peers.living(capability) ?? [],
      local: () => this.serf.swim.local(),
      wallNow: () => this.#extensions?.state.wallAt(this.#now) ?? 0,
      isHealthy: () => this.#isHealthy,
      member: (other) => this.serf.swim.member(other),
      send: (to, message) => this.#extensions?.send(to, message),
      apply: (claim) => this.serf.applyProven(claim, this.#now),
      suspect: (member) => void this.serf.reportObserved(member.name, member.incarnation, false, this.#now),
      onProven: (other) => this.#events.push({ type: "claim-proven", name: other }),
      onRevoked: (key, names, excluded) => {
        for (const { name: other, incarnation } of excluded) this.swim.noteRevoked(other, incarnation, this.#now);
        if (identity.mode === "enforce") for (const other of names) this.#extensions?.state.retire(other);
        this.#events.push({ type: "key-revoked", key, names, isOwn: names.includes(name) });
      },
      onUnproven: (other, reason) => {
        if (reports.take(`${reason} ${other}`, this.#now) === 0) return;
        this.#events.push({ type: "claim-unproven", name: other, reason });
      },
    });
  }

  #living(name: string): MemberView | undefined {
    const member = this.swim.member(name);
    return member?.state === "alive" || member?.state === "suspect" ? member : undefined;
  }

  /** The functions of the failure detector that `crash/` uses. */
  #failureDetector(graceMs: number, { probeTimeoutMs }: SwimConfig): FailureDetector {
    const { swim } = this;
    return {
      graceMs,
      answerMs: Math.max(minAnswerMs, probeTimeoutMs / 10),
      subject: (name) => this.#living(name),
      poolSize: () => swim.aliveCount,
      check: (name) => swim.check(name, this.#now),
      answeredAt: (name) => swim.answeredAt(name),
      note: (name, incarnation, observers) => swim.noteObserved("refused", name, incarnation, observers, this.#now),
      report: (name, incarnation, dead) => {
        this.serf.reportObserved(name, incarnation, dead, this.#now);
      },
      isProtected: (name) => this.#claims?.isProtected(name) ?? false,
      sign: (statement) => this.#claims?.signStatement(statement),
      hasSigned: (name, statement, signature) => this.#claims?.hasSigned(name, statement, signature) ?? false,
      onStopping: (name) => this.#events.push({ type: "member-stopping", name }),
      refuteStop: (incarnation) => {
        if (incarnation >= swim.local().incarnation) this.serf.setTags(this.serf.local().tags, this.#now);
      },
    };
  }

  #announcesTree(tags: Tags): boolean {
    return this.#usesTree && capabilitiesOf(this.#withCapabilities(tags)).includes(Capability.tree);
  }

  /** Sends a user event or query through the tree. Returns false to leave it to gossip. */
  #broadcast(message: Uint8Array, id: number, now: number): boolean {
    return this.#isInTree && !this.#hasLeft && (this.#extensions?.tree?.broadcast(message, id, now) ?? false);
  }

  #treeActions({ gossipIntervalMs, gossipNodes }: SwimConfig): TreeActions {
    const { serf, swim } = this;
    return {
      gossipIntervalMs,
      deliver: (broadcast, from) => serf.receive(broadcast, from, this.#now),
      sendOutside: (broadcasts) => {
        if (this.#outsiders.count === 0) return 0;
        const others = swim.aliveCount - 1;
        const names = this.#outsiders.pick(others, swim.transmitLimit);
        if (names.length > 0) swim.sendUsers(names, broadcasts, this.#now);
        // The rate of `Backlog` in the core.
        return (gossipIntervalMs / 8) * (Math.min(others, swim.transmitLimit) / (4 * gossipNodes));
      },
      onSent: (id) => serf.onSent(id, this.#now),
    };
  }

  get #cuts(): CutDetector {
    return this.#required.cuts!;
  }

  /** Removed members return only when their observers reach them. Until then they accuse no others. */
  #cutGuard(): ClaimGuard {
    return {
      judgeAlive: (claim) => (this.#cuts.holds(claim, this.#now) ? "refused" : "accepted"),
      believesLeave: () => true,
      isProtected: () => false,
      believesSuspector: (name) => !this.#cuts.isOut(name),
    };
  }

  /** The functions of the failure detector that `cut/` uses. */
  #cutActions({ probeTimeoutMs }: SwimConfig): CutActions {
    const { swim, serf } = this;
    return {
      probeTimeoutMs,
      subject: (name) => this.#living(name),
      remove: (name, incarnation, observers) => {
        swim.noteObserved("unreachable", name, incarnation, observers, this.#now);
        serf.reportObserved(name, incarnation, true, this.#now);
      },
      suspect: (name, incarnation) => void serf.reportObserved(name, incarnation, false, this.#now),
      accept: (claim) => serf.applyProven(claim, this.#now),
      syncSoon: () => swim.syncSoon(this.#now),
      usesCuts: ({ meta }) => meta !== null && capabilitiesOf(decodeTags(meta)).includes(Capability.cuts),
      isHealthy: () => this.#isHealthy,
    };
  }

  #onSilent(name: string, phi: number, silentMs: number): void {
    this.#events.push({ type: "phi-suspect", name, phi, silentMs });
    if (this.#accuses) this.serf.accuse(name, { phi, silentMs }, this.#now);
  }

  #drop(reason: ExtensionDropReason, from: Endpoint | undefined): void {
    reportDrop(this.swim.counters.drops, this.#events, reason, from);
  }
}
