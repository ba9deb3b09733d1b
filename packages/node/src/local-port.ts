/** The port of a node whose protocol machine and sockets run in this thread: also the node in the worker of an isolated one. */

import { formatEndpoint } from "@hearsay/core";
import type { SavedPosition } from "@hearsay/features/channels/node/channel-api";
import type { ReceivedMessage } from "@hearsay/features/channels/node/channel-port";
import { ScopedChannelCalls } from "@hearsay/features/channels/node/scoped-calls";
import { channelDefaults } from "@hearsay/features/channels/protocol/channels";
import { DeviceCalls } from "@hearsay/features/devices/node/device-calls";
import type { PoolFile } from "@hearsay/features/files/node/file-api";
import { FileCalls } from "@hearsay/features/files/node/file-calls";
import type { FileSignature } from "@hearsay/features/files/node/file-port";
import { refusalTexts } from "@hearsay/features/identity/node/admission-texts";
import type { IdentityInfo } from "@hearsay/features/identity/node/identity-api";
import { IdentityCalls } from "@hearsay/features/identity/node/identity-calls";
import { ticketLeftMs } from "@hearsay/features/identity/node/identity-options";
import { KeyringLog } from "@hearsay/features/identity/node/keyring-log";
import { Identity } from "@hearsay/features/identity/protocol/extension";
import type { ZoneOverview } from "@hearsay/features/levels/node/levels-api";
import type { NodeLevels } from "@hearsay/features/levels/node/node-levels";
import { StateCalls } from "@hearsay/features/state/node/state-calls";
import { StateMeasures } from "@hearsay/features/state/node/state-tables";
import { Acceptance } from "@hearsay/mesh/acceptance";
import { FirstSync } from "@hearsay/mesh/first-sync";
import type { DampableEvent, MeshEvent } from "@hearsay/mesh/types";
import type { KeyOperation, QueryRequest, SerfMember } from "@hearsay/serf";
import type { Facade } from "@hearsay/sim/facade";
import type { ExtendedEvent } from "@hearsay/sim/pools/hearsay-machine";
import type { NodeEventMap } from "hearsay/api";
import type { AllSettings } from "./all-tables.ts";
import { allTables } from "./all-tables.ts";
import type { JoinResult, Logger, Member, MemberEventType, NodeStats, Replay, WallEvidence } from "./api.ts";
import { Conditions } from "./conditions.ts";
import type { Disk } from "./disk/disk.ts";
import { Engine } from "./engine.ts";
import { closedError, leftError, levelsError, NodeError } from "./errors.ts";
import { addressConflict, logEvent } from "./event-log.ts";
import { hasCrashed } from "./explain.ts";
import { HeldEvents } from "./held-events.ts";
import { readKeyringFile } from "./keyring-file.ts";
import { memberFor } from "./member.ts";
import { Beacons } from "./metrics/beacons.ts";
import { EventCounts } from "./metrics/event-counts.ts";
import { initialMeasures, measuresOf, type NodeMeasures } from "./metrics/measures.ts";
import type { NodeListener, NodePort, PlainEvent, PortContext } from "./node-port.ts";
import { type Platform, systemPlatform } from "./platform.ts";
import type { Scheduler } from "./scheduler.ts";
import type { Coordinate, KeyResult, QueryCall } from "./serf-api.ts";
import { SerfCalls, userEventFor } from "./serf-calls.ts";
import { makeMachine, openSavedFiles, type Parts, type SavedFiles } from "./serf-machine.ts";
import { isEncrypted, keyringOf } from "./shared-parts.ts";
import type { EventToSend } from "./waiting-events.ts";
import { WallClock } from "./wall-clock.ts";

const initial = initialMeasures(allTables);

export class LocalPort implements NodePort {
  readonly port: number;
  readonly state: StateCalls | undefined;
  readonly #machine: Facade;
  readonly #engine: Engine<ExtendedEvent>;
  readonly #settings: AllSettings;
  readonly #parts: Parts;
  readonly #listener: NodeListener;
  readonly #logger: Logger | undefined;
  readonly #clock: WallClock;
  readonly #calls: SerfCalls;
  readonly #channels: ScopedChannelCalls;
  readonly #files: FileCalls;
  readonly #devices: DeviceCalls | undefined;
  readonly #identity: IdentityCalls;
  readonly #held: HeldEvents;
  readonly #conditions: Conditions;
  readonly #keyringLog: KeyringLog;
  readonly #levels: NodeLevels | undefined;
  readonly #eventCounts: EventCounts;
  readonly #stateMeasures: StateMeasures;
  readonly #beacons: Beacons;

  /**
   * Binds the sockets and opens the files. Returns a function that creates the port.
   * @throws NodeError as `createNode`; nothing is left open then
   */
  static async open(
    settings: AllSettings,
    { logger, signal }: PortContext,
    platform: Platform = systemPlatform(),
  ): Promise<(listener: NodeListener) => LocalPort> {
    const levels = settings.levels && (await import("@hearsay/features/levels/node/node-levels")).NodeLevels;
    const keyring = keyringOf(
      settings.keyringFile ? await readKeyringFile(settings.keyringFile, platform.disk) : settings.keys,
    );
    const binding = await platform.bind(settings, signal);
    let files: SavedFiles | undefined;
    try {
      // The sockets are bound before the files are opened: if two processes have the same address and snapshot, the second one
      // fails here and does not touch the file.
      files = await openSavedFiles(settings, logger, platform);
      const parts = { binding, platform, keyring, ...files };
      const machine = makeMachine(settings, parts);
      return (listener) => new LocalPort(settings, parts, machine, listener, logger, levels);
    } catch (error) {
      await Promise.all([binding.close(), files?.recorder?.close(), files?.store?.close()]);
      throw error;
    }
  }

  /** Number of announced stops and ended dampings, which change members without a new `membersVersion` of the machine. */
  #traitChanges = 0;

  private constructor(
    settings: AllSettings,
    parts: Parts,
    machine: Facade,
    listener: NodeListener,
    logger: Logger | undefined,
    Levels: typeof NodeLevels | undefined,
  ) {
    const { binding, platform, keyring, recorder, store } = parts;
    const { time } = platform.scheduler;
    this.#clock = new WallClock(time);
    this.#held = new HeldEvents(time);
    this.#eventCounts = new EventCounts();
    this.#stateMeasures = new StateMeasures(() => time.wallNow());
    this.#settings = settings;
    this.#parts = parts;
    this.#machine = machine;
    this.#listener = listener;
    this.#logger = logger;
    this.#keyringLog = new KeyringLog(machine, settings.signedClaims, (keyring?.size ?? 0) > 0, logger);
    this.port = binding.port;
    this.#engine = new Engine<ExtendedEvent>({
      settings,
      binding,
      machine,
      swim: machine.swim,
      join: (to, now, replay) => machine.join(to, now, { ignoreOldEvents: !replay }),
      joined: (now) => machine.joined(now),
      leave: (now) => machine.leave(now),
      setAddress: (addr, now) => machine.setAddress(addr, now),
      onEvent: this.#onEvent,
      onSeedsTried: () => {
        // A node that has found only itself has no data to wait for.
        if (this.isSyncing && !this.#engine.closed) this.#awaitData();
        listener.onChanged?.(settings.name);
      },
      onDrained: () => {
        // While events are held back, they must not be recorded as seen: the start may be aborted or the process may end before
        // a listener has received them.
        if (!this.#held.holding) recorder?.drained(machine.serf);
        this.#calls.drained();
        this.#channels.drained();
        this.state?.drained();
        this.#conditions.onDrained(() => ({ ...this.state?.drops(), ...this.#levels?.drops() }));
        listener.onDrained?.();
      },
      onFailure: this.#onFailure,
      ...(recorder ? { remembered: recorder.poolFor(machine.serf) } : {}),
      platform,
      logger,
    });
    this.#conditions = new Conditions({
      address: this,
      probeTimeoutMs: settings.config.probeTimeoutMs,
      logger,
      isEncrypted: () => (keyring?.size ?? 0) > 0,
      members: () => machine.serf.members(),
      now: () => this.#engine.driver.now(),
      isAddressOutdated: () => this.#engine.isAddressOutdated,
      features: allTables,
      reviewed: { settings, wallNow: () => time.wallNow() },
      emit: (report) => this.#emit("dropped", report),
    });
    this.#levels =
      Levels &&
      new Levels({
        ...{ settings, levels: settings.levels!, platform, keyring, machine, logger, signer: parts.signer },
        run: (command) => this.#engine.run(command),
        requireOpen: () => this.#engine.requireOpen(),
        isEncrypted: isEncrypted(settings, keyring),
        changeKeys: (operation, key, signal) => this.#calls.changeKeys(operation, key, signal),
        listeners: {
          ...listener.wide,
          all: {
            lost: (count) => listener.wide.all.lost(count),
            sharedChanged: (change) => {
              this.#files.onSharedChange(change.key, change.before, true);
              this.#files.reviewBridge();
              listener.wide.all.sharedChanged(change);
            },
          },
        },
        onBridge: () => this.#files.reviewBridge(),
        onFileEvent: (event, pool) => this.#files.onBridgeEvent(event, pool),
        emit: (name, ...args) => this.#emit(name, ...args),
        onCounters: () => listener.onDrained?.(),
        onResponse: (response) => this.#calls.onEvent({ ...response, type: "query-response" }),
        onChannelEvents: (events) => this.#channels.onWideEvents(events),
        onFailure: (error) => {
          void this.#engine.close();
          this.#onFailure(error);
        },
      });
    this.#calls = new SerfCalls(machine, this.#engine, this.#clock, this.#levels);
    this.#identity = new IdentityCalls(machine, this.#engine, parts.revocations);
    this.#beacons = new Beacons({
      intervalMs: settings.beaconIntervalMs,
      scheduler: platform.scheduler,
      newRng: () => platform.newRng(),
      others: () => this.#livingOthers(),
      query: (request) => this.#calls.query(request, undefined),
    });
    const onMessage = (message: ReceivedMessage) => listener.onEvent({ kind: "channel", message });
    this.#channels = new ScopedChannelCalls(machine, this.#engine, time, onMessage, this.#levels, logger);
    this.state = machine.isExtended
      ? new StateCalls({ machine, commands: this.#engine, time, listener: listener.state, store, levels: this.#levels })
      : undefined;
    this.#files = new FileCalls({
      ...{ machine, commands: this.#engine, platform, settings: settings.files, state: this.state, logger },
      signer: parts.signer,
      isIdentityKept: settings.signedClaims?.file !== undefined,
      bridges: () => this.#levels?.bridges,
      onProgress: (file) => this.#emit("file-progress", file),
    });
    this.#devices =
      settings.devices && this.state
        ? new DeviceCalls({
            ...{ machine, commands: this.#engine, platform, files: this.#files, state: this.state, logger },
            hasJoined: () => this.joinProblem === undefined,
            operators: settings.rolloutOperators,
            stateFile: settings.state?.file,
          })
        : undefined;
  }

  get address(): string {
    return this.#machine.swim.endpoint.address;
  }

  get maxMessageBytes(): number {
    return this.#settings.channels.maxBytes ?? channelDefaults.maxBytes;
  }

  date(): Date {
    return new Date(this.#clock.time.wallNow());
  }

  get disk(): Disk {
    return this.#parts.platform.disk;
  }

  get scheduler(): Scheduler {
    return this.#parts.platform.scheduler;
  }

  get joinProblem(): string | undefined {
    return this.#engine.joinProblem;
  }

  get isSyncing(): boolean {
    return this.#machine.scope.find(FirstSync)?.isWaiting ?? false;
  }

  get refusal(): NodePort["refusal"] {
    const { cause } = this.#machine.scope.get(Acceptance);
    return cause && refusalTexts[cause];
  }

  get #ticketLeftMs(): number {
    return ticketLeftMs(this.#settings.signedClaims, this.#clock.time.wallNow());
  }

  get membersVersion(): number {
    return this.#machine.serf.membersVersion + this.#traitChanges;
  }

  members(): Member[] {
    return this.#machine.serf.members().map((member) => this.#memberFor(member));
  }

  member(name: string): Member | undefined {
    const member = this.#machine.serf.member(name);
    return member && this.#memberFor(member);
  }

  /** Names of all known members, in no particular order. */
  names(): string[] {
    return this.#machine.serf.members().map(({ name }) => name);
  }

  evidence(name: string): WallEvidence[] {
    return this.#machine.serf.why(name).map((one) => ({ ...one, time: this.#clock.date(one.at) }));
  }

  stats(): NodeStats {
    const { flaps: _, ...stats } = this.#machine.serf.stats();
    const { counters, watchers } = this.#engine.driver;
    const { traffic } = this.#machine;
    return {
      ...stats,
      encrypted: (this.#parts.keyring?.size ?? 0) > 0,
      packetsSent: counters.packetsSent,
      packetsReceived: counters.packetsReceived,
      bytesSent: counters.bytesSent,
      bytesReceived: counters.bytesReceived,
      streamsSent: counters.streamsSent,
      streamsReceived: counters.streamsReceived,
      watchers,
      statePacketsSent: traffic?.packetsSent ?? 0,
      statePacketsReceived: traffic?.packetsReceived ?? 0,
      stateBytesSent: traffic?.bytesSent ?? 0,
      stateBytesReceived: traffic?.bytesReceived ?? 0,
      drops: { ...this.#machine.swim.counters.drops, ...this.state?.drops(), ...this.#levels?.drops() },
    };
  }

  measures(): NodeMeasures {
    const { loopDelay } = this.#parts.platform.scheduler;
    const parts = { machine: this.#machine, events: this.#eventCounts, beacons: this.#beacons, loopDelay };
    const ofFeatures = {
      ...this.#stateMeasures.measures(),
      ...this.#levels?.measures(),
      ticketLeftMs: this.#ticketLeftMs,
    };
    return { ...initial, ...measuresOf(parts, this.#engine.driver.now()), ...ofFeatures };
  }

  coordinate(name: string): Coordinate | undefined {
    return this.#settings.coordinates ? this.#machine.serf.coordinateOf(name) : undefined;
  }

  async join(targets: readonly string[], replay: Replay, signal: AbortSignal | undefined): Promise<JoinResult> {
    const wasAlone = this.#machine.swim.aliveCount <= 1;
    const result = await this.#engine.join(targets, signal, replay);
    if (wasAlone && result.contacted > 0 && !this.#engine.closed) this.#awaitData();
    return result;
  }

  #awaitData(): void {
    this.#engine.run((now) =>
      this.#machine.run(now, () => this.#machine.scope.find(FirstSync)?.begin(() => this.#engine.joinProgress, now)),
    );
    this.#listener.onChanged?.(this.#settings.name);
  }

  forceLeave(name: string, prune: boolean, signal: AbortSignal | undefined): Promise<void> {
    const command = (now: number) => this.#machine.forceLeave(name, prune, now);
    return this.#engine.broadcast(command, this.#settings.broadcastTimeoutMs, "the forced leave", signal);
  }

  setTags(tags: Readonly<Record<string, string>>, signal: AbortSignal | undefined): Promise<void> {
    const command = (now: number) => this.#machine.setTags(tags, now);
    return this.#engine.broadcast(command, this.#settings.broadcastTimeoutMs, "the new tags", signal);
  }

  async userEvent(event: EventToSend, signal: AbortSignal | undefined): Promise<void> {
    await this.#calls.userEvent(event, signal);
  }

  changeKeys(
    operation: KeyOperation,
    key: Uint8Array | undefined,
    scope: "zone" | "all",
    signal: AbortSignal | undefined,
  ): Promise<KeyResult> {
    if (scope === "all") return this.#levels!.keys.change(operation, key, signal);
    return this.#calls.changeKeys(operation, key, signal);
  }

  async showZones(): Promise<ZoneOverview> {
    this.#engine.requireOpen();
    if (!this.#levels) throw levelsError();
    return this.#levels.overview();
  }

  async showIdentity(): Promise<IdentityInfo> {
    return this.#identity.show();
  }

  revokeKey(revocation: Uint8Array): Promise<void> {
    return this.#identity.revoke(revocation);
  }

  async forgetKey(name: string): Promise<void> {
    this.#identity.forget(name);
  }

  async reconfigure({ seeds, signedClaims, files, rolloutOperators }: AllSettings): Promise<void> {
    this.#engine.requireOpen();
    this.#engine.setSeeds(seeds);
    // A node without seeds has no data to wait for.
    if (this.isSyncing) this.#awaitData();
    this.#files.setPublishers(files.publishers);
    this.#devices?.setOperators(rolloutOperators);
    if (signedClaims) {
      this.#engine.run((now) =>
        this.#machine.run(now, () => this.#machine.scope.find(Identity)?.setTrust(signedClaims.trust)),
      );
      this.#levels?.setTrust(signedClaims);
    }
    this.#traitChanges++;
    this.#listener.onChanged?.(this.#settings.name);
  }

  async respond(lTime: number, id: number, payload: Uint8Array): Promise<void> {
    this.#calls.respond(lTime, id, payload);
  }

  publish(channel: string, value: Uint8Array, signal: AbortSignal | undefined): Promise<void> {
    return this.#channels.publish(channel, value, signal);
  }

  subscribe(channel: string, start: SavedPosition, signal: AbortSignal | undefined): Promise<void> {
    return this.#channels.subscribe(channel, start, signal);
  }

  unsubscribe(channel: string): Promise<void> {
    return this.#channels.unsubscribe(channel);
  }

  publishFile(
    path: string,
    name: string,
    version: string | undefined,
    isWide: boolean,
    signal: AbortSignal | undefined,
  ): Promise<PoolFile> {
    return this.#files.publishFile(path, name, version, isWide, signal);
  }

  fetchFile(
    name: string,
    version: string | undefined,
    pin: boolean,
    signal: AbortSignal | undefined,
  ): Promise<PoolFile> {
    return this.#files.fetchFile(name, version, pin, signal);
  }

  listFiles(): Promise<PoolFile[]> {
    return this.#files.listFiles();
  }

  signAsPublisher(bytes: Uint8Array, isNeeded: boolean): Promise<FileSignature | undefined> {
    return this.#files.signAsPublisher(bytes, isNeeded);
  }

  removeFile(name: string, version: string | undefined, everywhere: boolean): Promise<void> {
    return this.#files.removeFile(name, version, everywhere);
  }

  query(request: () => QueryRequest, signal: AbortSignal | undefined): QueryCall {
    return this.#calls.query(request, signal);
  }

  setHealthy(healthy: boolean): void {
    this.#engine.requireOpen();
    this.#engine.run(() => this.#machine.setHealthy(healthy));
  }

  keepProcess(keeps: boolean): void {
    this.#parts.binding.keepProcess(keeps);
    this.#levels?.keepProcess(keeps);
  }

  async start(signal: AbortSignal | undefined): Promise<void> {
    const { recorder, store } = this.#parts;
    await store?.begin(this.#machine, this.#engine.driver.now());
    await this.#levels?.restore();
    const started = this.#engine.start(signal);
    if (this.#engine.expectsPool && !this.#engine.closed) this.#awaitData();
    this.#levels?.start();
    await started;
    // An internal error may have closed the node meanwhile. The parts that follow would remain open.
    this.#engine.requireOpen();
    this.#beacons.start();
    void this.#files.start();
    this.#held.release(() => {
      const { lost } = this.#held;
      if (lost > 0) this.#logger?.warn({ lost }, `${lost} events of the past were lost: too many came at the start`);
      recorder?.drained(this.#machine.serf);
    });
  }

  async leave(): Promise<void> {
    // Recorded before the leave is announced, as in Serf: if the process is killed during the leave, the snapshot still says
    // that it has left.
    const left = this.#engine.leave(this.#engine.closed ? undefined : this.#prepareLeave());
    await Promise.all([left, this.#levels?.leave()]);
  }

  #prepareLeave(): Promise<void> | undefined {
    const recorded = this.#parts.recorder?.leave();
    const levels = this.#levels;
    return levels ? Promise.resolve(recorded).then(() => levels.handOver()) : recorded;
  }

  async close(): Promise<void> {
    const { recorder, store, revocations } = this.#parts;
    this.#beacons.close();
    this.#devices?.close();
    const filesClosed = this.#files.close();
    const closed = this.#engine.close();
    this.#held.drop();
    this.#calls.close(this.#engine.left ? leftError() : closedError());
    this.#channels.close(this.#engine.left ? leftError() : closedError());
    // The events that are being delivered are recorded at the end of this turn. After that nothing changes, and the data is saved
    // even if a connection cannot be closed.
    await undefined;
    const saved = [recorder?.close(), store?.close(), revocations?.close()];
    await Promise.all([closed, this.#levels?.close(), filesClosed, ...saved]);
  }

  readonly #onFailure = (cause: unknown): void => {
    const text = `the node has stopped on an internal error: ${cause instanceof Error ? cause.message : String(cause)}`;
    this.#logger?.error({ err: cause }, text);
    this.#listener.onFailure(new NodeError("INTERNAL", text, { cause }));
  };

  readonly #onEvent = (event: ExtendedEvent): void => {
    logEvent(this.#logger, event as MeshEvent);
    this.#eventCounts.onEvent(event as MeshEvent);
    this.#stateMeasures.onEvent(event as MeshEvent);
    this.#conditions.onEvent(event as MeshEvent);
    this.#keyringLog.onEvent(event as MeshEvent);
    this.#levels?.onLowerEvent(event);
    switch (event.type) {
      case "member-join":
      case "member-leave":
      case "member-failed":
      case "member-update":
      case "member-reap":
      case "member-suspect":
      case "member-refuted":
        this.#onMember(event);
        break;
      case "member-released":
        this.#traitChanges++;
        this.#listener.onChanged?.(event.member.name);
        if (event.member.status !== "failed") this.#report("member-join", this.#memberFor(event.member));
        break;
      case "evidence":
        this.#listener.onChanged?.(event.name);
        break;
      case "first-sync":
      case "refused":
      case "acceptance":
        this.#listener.onChanged?.(this.#settings.name);
        break;
      case "conflict": {
        const held = formatEndpoint(event.held.endpoint);
        const claimed = formatEndpoint({ address: event.address, port: event.port });
        this.#emit("conflict", { name: event.held.name, own: event.own, held, claimed });
        break;
      }
      case "address-clash":
        this.#emit("conflict", addressConflict(event.member));
        break;
      case "isolated":
      case "reconnected":
        this.#emit(event.type);
        break;
      case "merge-refused":
        this.#emit("merge-refused", { peer: formatEndpoint(event.peer), reason: event.reason });
        break;
      case "user-event":
        this.#held.notify(() => {
          this.#parts.recorder?.onUserEvent(event);
          this.#emit("user-event", userEventFor(event));
        });
        break;
      case "query":
        this.#held.notify(() => this.#listener.onEvent({ kind: "query", query: this.#calls.incoming(event) }));
        break;
      case "name-vote":
        this.#emit("name-vote", { responses: event.responses, matching: event.matching, keep: event.keep });
        break;
      case "coordinate":
        this.#listener.onCoordinate?.(event.name);
        break;
      case "shared-change":
        this.#files.onSharedChange(event.key, event.before, false);
        this.state?.onEvent(event);
        break;
      case "node-change":
      case "state-overflow":
        this.state?.onEvent(event);
        break;
      case "channel-message":
      case "channel-published":
      case "channel-ready":
      case "channel-refused":
        this.#channels.onEvent(event);
        break;
      case "member-stopping":
      case "claim-proven":
        this.#traitChanges++;
        this.#listener.onChanged?.(event.name);
        break;
      case "key-revoked":
        this.#traitChanges++;
        for (const name of event.names) this.#listener.onChanged?.(name);
        void this.#identity.saved();
        break;
      case "file-request":
      case "file-reply":
        this.#files.onEvent(event);
        break;
      case "device-request":
        this.#devices?.onRequest(event);
        break;
      case "phi-suspect":
      case "not-handed-off":
      case "events-unsent":
      case "flow":
      case "dropped":
      case "stream-only":
      case "accused":
      case "levels-message":
      case "levels-request":
      case "levels-reply":
      case "clock-ahead":
      case "clock-refused":
      case "clock-behind":
      case "clock-slow":
      case "claim-unproven":
        break;
      default:
        this.#calls.onEvent(event);
    }
  };

  #livingOthers(): string[] {
    const { serf, name: own } = this.#machine;
    return serf.members().flatMap(({ name, status }) => (status === "alive" && name !== own ? name : []));
  }

  #memberFor(member: SerfMember): Member {
    const { name, status } = member;
    const isCrash = status === "failed" && hasCrashed(this.#machine.serf.why(name));
    return memberFor(member, this.#clock, {
      ...(status === "alive" && this.#machine.isStopping(name) ? { stopping: true } : {}),
      ...(this.#machine.isDamped(name) ? { damped: true } : {}),
      ...(isCrash ? { cause: "connection refused" } : {}),
      ...(this.#machine.hasProven(member) ? { proven: true } : {}),
    });
  }

  #onMember({ type, member: subject, damping }: DampableEvent): void {
    this.#listener.onChanged?.(subject.name);
    const member = this.#memberFor(subject);
    this.#parts.recorder?.onMember(type, member);
    if (damping === undefined) this.#report(type, member);
  }

  #report(type: MemberEventType, member: Member): void {
    this.#listener.onEvent({ kind: "member", event: { type, member, time: this.date() } });
  }

  #emit<K extends PlainEvent["name"]>(name: K, ...args: NodeEventMap[K]): void {
    this.#listener.onEvent({ kind: "plain", event: { name, args } as PlainEvent });
  }
}
