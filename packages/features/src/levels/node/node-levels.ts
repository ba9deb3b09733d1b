/**
 * Connects a node with other zones: runs the protocol machine `Levels`, and starts and stops this node's member in the pool of the
 * bridges when `Levels` demands it.
 */

import { formatEndpoint } from "@hearsay/core";
import type { ExtendedSerf } from "@hearsay/mesh/extended-serf";
import type { WideScope } from "@hearsay/mesh/scope-names";
import { isWildcard } from "@hearsay/node/advertise";
import type { AllSettings } from "@hearsay/node/all-tables";
import type { Logger } from "@hearsay/node/api";
import { ConditionLog } from "@hearsay/node/condition-log";
import { closedError, NodeError } from "@hearsay/node/errors";
import type { Platform } from "@hearsay/node/platform";
import { resolveTarget } from "@hearsay/node/resolve";
import type { TimerHandle } from "@hearsay/node/scheduler";
import type { KeyResult } from "@hearsay/node/serf-api";
import type { EventToSend } from "@hearsay/node/waiting-events";
import type { KeyOperation, QueryRequest, QueryTicket, SerfMember } from "@hearsay/serf";
import type { Facade } from "@hearsay/sim/facade";
import type { ExtendedEvent } from "@hearsay/sim/pools/hearsay-machine";
import type { Keyring } from "@hearsay/wire";
import type { NodeEventMap } from "hearsay/api";
import type { AggregateSettings } from "../../aggregates/protocol/aggregate-config.ts";
import type { ChannelMachine } from "../../channels/node/channel-calls.ts";
import type { ChannelEvent } from "../../channels/protocol/channels.ts";
import { ChannelsExtension } from "../../channels/protocol/extension.ts";
import type { SignedClaimSettings } from "../../identity/node/identity-options.ts";
import { Identity } from "../../identity/protocol/extension.ts";
import type { Signer } from "../../identity/protocol/signer.ts";
import type { TrustSettings } from "../../identity/protocol/trust.ts";
import type { SharedListener } from "../../state/node/state-port.ts";
import type { StateEvent } from "../../state/protocol/types.ts";
import { Levels } from "../protocol/levels.ts";
import type { AggregateSummary } from "../protocol/messages.ts";
import type { LevelsEvent, PoolEvent, UpperRequest } from "../protocol/types.ts";
import type { ZoneOverview } from "./levels-api.ts";
import type { LevelsSettings } from "./levels-options.ts";
import type { LevelsMeasures } from "./levels-tables.ts";
import { UpperPool } from "./upper-pool.ts";
import { WideCalls } from "./wide-calls.ts";
import { type KeyPool, WideKeys } from "./wide-keys.ts";
import { identityAbove, signerAbove } from "./zone-identity.ts";

/** Longest time that a leaving bridge takes to relay events, and time between two checks: ms. */
const RELAY_MS = 5000;
const RELAY_CHECK_MS = 50;
/** Time between two attempts to look up the names of seeds: ms. */
const LOOK_UP_EVERY_MS = 60_000;

export interface NodeLevelsOptions {
  /** Of the node. */
  readonly settings: AllSettings;
  readonly levels: LevelsSettings;
  readonly platform: Platform;
  readonly keyring: Keyring | undefined;
  readonly logger: Logger | undefined;
  /** Undefined: claims are not signed. */
  readonly signer: Signer | undefined;
  /** The node's protocol machine. */
  readonly machine: Facade;
  /** Runs a command in it, then drains it. */
  run<T>(command: (now: number) => T): T;
  emit<K extends ZoneEvent>(name: K, ...args: NodeEventMap[K]): void;
  /** @throws NodeError CLOSED, LEFT */
  requireOpen(): void;
  /** Whether the node encrypts all messages and accepts no others. */
  readonly isEncrypted: boolean;
  /** Runs a key operation in the zone. */
  changeKeys(operation: KeyOperation, key: Uint8Array | undefined, signal?: AbortSignal): Promise<KeyResult>;
  /** Receive the changes of shared keys. */
  readonly listeners: Readonly<Record<WideScope, SharedListener>>;
  /** Called when this node has become a bridge. */
  onBridge(): void;
  /** Called when a bridge of another zone requests a part of a file, or replies to such a request. */
  onFileEvent(event: Extract<ExtendedEvent, { readonly type: "file-request" | "file-reply" }>, pool: UpperPool): void;
  /** Called for each answer of another zone to a query of this node. */
  onResponse(response: { readonly handle: number; readonly from: string; readonly payload: Uint8Array }): void;
  /** Called with the events of the channels of all zones. */
  onChannelEvents(events: readonly ChannelEvent[]): void;
  /** Called when counters of all zones may have changed, which gives no event. */
  onCounters(): void;
  /** Called after `Levels` has thrown: a bug, so its state cannot be trusted. */
  onFailure(error: unknown): void;
}

type ZoneEvent = "remote-failed" | "remote-returned" | "zone-lost" | "zone-returned";

export class NodeLevels {
  /** Shared keys and counters. Those of the region are missing if this node has none. */
  readonly shared: Readonly<Partial<Record<WideScope, WideCalls>>>;
  /** Changes the encryption keys of all zones. */
  readonly keys: WideKeys;
  readonly #options: NodeLevelsOptions;
  readonly #lower: KeyPool;
  readonly #logger: Logger | undefined;
  readonly #conditions: ConditionLog;
  readonly #levels: Levels;
  readonly #timer: TimerHandle;
  readonly #lookUpTimer: TimerHandle;
  /** Aborted when this node leaves its zone or closes. */
  readonly #lifetime = new AbortController();
  /** From the opening of its sockets until they are closed. */
  #pool: UpperPool | undefined;
  /** The settings of signed claims in the pool of the bridges, if they have changed since the start. */
  #trustAbove: TrustSettings | undefined;
  /** Whether `Levels` may use the pool: not while this node leaves it. */
  #isOpen = false;
  /** The latest request to open the pool. Undefined while this node is no bridge. */
  #request: UpperRequest | undefined;
  /** The openings and closings of the pool, one after another. */
  #changes: Promise<void> = Promise.resolve();
  #handedOver: Promise<void> | undefined;
  #keepsProcess = true;
  #isStarted = false;
  /** Number of times that this node has opened the pool. */
  #entries = 0;
  /** Bytes that earlier pools have sent and received. */
  #sentBefore = 0;
  #receivedBefore = 0;

  constructor(options: NodeLevelsOptions) {
    const { settings, levels, platform, machine, run, logger } = options;
    const { scheduler } = platform;
    this.#options = options;
    this.#logger = logger && aboutZones(logger);
    this.#conditions = new ConditionLog(this.#logger, () => scheduler.time.now());
    const upper = () => (this.#isOpen ? this.#pool : undefined);
    const host = {
      lower: machine,
      get upper() {
        return upper()?.machine;
      },
      run: <T>(of: ExtendedSerf, command: (now: number) => T) =>
        of === machine ? run(command) : upper()!.run(command),
      openUpper: (request: UpperRequest) => this.#openPool(request),
      closeUpper: () => this.#closePool(),
      onEvent: (event: LevelsEvent) => this.#onEvent(event),
    };
    const { zone, region, bridges } = levels;
    this.#levels = new Levels({ name: settings.name, zone, region, bridges, host }, platform.newRng());
    const sharedIn = (scope: WideScope) =>
      new WideCalls({
        levels: this.#levels,
        scope,
        settings: settings.state!,
        maxValueBytes: machine.state.config.maxValueBytes,
        time: scheduler.time,
        disk: platform.disk,
        logger: this.#logger,
        listener: options.listeners[scope],
        requireOpen: () => {
          options.requireOpen();
          // Throws REENTRANT while the machine runs.
          run(() => {});
        },
        onCommand: () => this.#onCalled(),
      });
    this.shared = { all: sharedIn("all"), ...(region === undefined ? {} : { region: sharedIn("region") }) };
    this.#lower = { machine, run };
    this.keys = new WideKeys({
      ...{ levels: this.#levels, lower: this.#lower, upper, time: scheduler.time, logger: this.#logger },
      isEncrypted: options.isEncrypted,
      newRng: () => platform.newRng(),
      changeKeys: options.changeKeys,
      requireOpen: options.requireOpen,
    });
    this.#timer = scheduler.add(() => this.#enter((now) => this.#levels.handleTimeout(now)));
    this.#lookUpTimer = scheduler.add(() => void this.#findOwnSeed());
  }

  /** To be called after the start of the node's protocol machine. */
  start(): void {
    this.#isStarted = true;
    this.#enter((now) => this.#levels.start(now));
    void this.#findOwnSeed();
  }

  /** Handles an event of the node's protocol machine. */
  onLowerEvent(event: ExtendedEvent): void {
    if (event.type === "member-join" || event.type === "member-update") this.#checkZone(event.member);
    if (this.#isStarted && !this.keys.onEvent(event as PoolEvent, this.#lower))
      this.#enter((now) => this.#levels.onLowerEvent(event, now));
  }

  /** Warns of a member that has joined the pool of another zone. */
  #checkZone({ name, tags }: SerfMember): void {
    const { zone } = this.#options.levels;
    if (!Object.hasOwn(tags, "zone") || tags.zone === zone) return;
    const text = `${name} of the zone ${tags.zone} is in the pool of the zone ${zone}: one of its seeds, or of this node's, belongs to the other zone; each zone needs a pool of its own`;
    this.#conditions.warn("mixed-zones", name, { member: name }, text);
  }

  /** Sends a user event to the members of all zones in the scope. Throws the errors of `Facade.userEvent`. */
  userEvent({ name, payload, coalesce }: EventToSend, scope: WideScope): void {
    this.#levels.userEvent(name, payload, coalesce, scope);
    this.#setTimer();
  }

  /** Sends a query of this node to the other zones in the scope, too. */
  query(request: QueryRequest, ticket: QueryTicket, scope: WideScope): void {
    this.#enter((now) => this.#levels.query(request, ticket, now, scope));
  }

  /** Opens an aggregate over the members of all zones in the scope. */
  openAggregate(
    name: string,
    source: () => number | undefined,
    settings: Partial<AggregateSettings>,
    scope: WideScope,
  ): void {
    const { machine, run } = this.#options;
    run((now) => machine.openAggregate(name, source, now, settings));
    this.#levels.addAggregate(name, scope, (now) => machine.estimate(name, now));
    this.#setTimer();
  }

  closeAggregate(name: string): void {
    this.#levels.removeAggregate(name);
    this.#options.machine.closeAggregate(name);
  }

  /** The latest value of an aggregate over several zones. Undefined before the first. */
  estimate(aggregate: string): AggregateSummary | undefined {
    return this.#levels.estimate(aggregate);
  }

  /** The channels of all zones. The first use starts them. */
  get channels(): ChannelMachine {
    const channels = this.#levels.useScope("all").get(ChannelsExtension);
    return {
      publish: (...args) => channels.publish(...args),
      subscribe: (channel, start, ageMs, now) => channels.subscribe(channel, now, start, ageMs),
      unsubscribe: (channel) => channels.unsubscribe(channel),
    };
  }

  /** Runs a command of `channels`, then sends its packets and reports its events. */
  runChannels<T>(command: (now: number) => T): T {
    const result = this.#levels.useScope("all").run(this.#now, command);
    this.#setTimer();
    return result;
  }

  /** The pool of the bridges. Undefined while this node is no bridge. */
  get bridges(): UpperPool | undefined {
    return this.#isOpen ? this.#pool : undefined;
  }

  overview(): ZoneOverview {
    const { zone: own, region, isBridge } = this.#levels;
    const known = this.#known;
    return {
      zone: own,
      ...(region === undefined ? {} : { region }),
      isBridge,
      zoneCount: known.zones,
      memberCount: known.members,
      zones: known.sizes.map((size) => ({
        name: size.zone,
        members: size.members,
        ...(size.region === undefined ? {} : { region: size.region }),
      })),
      regions: known.regions
        .map((size) => ({ name: size.region, zones: size.zones, members: size.members }))
        .sort((a, b) => (a.name < b.name ? -1 : 1)),
      lost: known.lost,
      failures: known.failures.flatMap(({ zone, name, wallMs, hasReturned }) =>
        hasReturned ? [] : { zone, name, time: new Date(wallMs) },
      ),
      bridges: this.#isOpen ? this.#pool!.bridges() : [],
    };
  }

  /** The zones that this node knows. Before the first notice of a bridge, only its own. */
  get #known() {
    const { zone, region } = this.#levels;
    const members = this.#options.machine.swim.aliveCount;
    return (
      this.#levels.overview() ?? {
        zones: 1,
        members,
        lost: [],
        failures: [],
        sizes: [{ zone, members, region }],
        regions: region === undefined ? [] : [{ region, zones: 1, members }],
      }
    );
  }

  measures(): LevelsMeasures {
    const { zones, members, lost, regions } = this.#known;
    const own = regions.find(({ region }) => region === this.#levels.region);
    const { bytesSent = 0, bytesReceived = 0 } = this.#pool?.traffic ?? {};
    return {
      zones,
      lostZones: lost.length,
      allMembers: members,
      regions: regions.length,
      regionMembers: own?.members ?? 0,
      isBridge: Number(this.#levels.isBridge),
      bridgeBytesSent: this.#sentBefore + bytesSent,
      bridgeBytesReceived: this.#receivedBefore + bytesReceived,
    };
  }

  /** Number of dropped messages by reason, without zeros. */
  drops(): Record<string, number> {
    const counts = Object.entries(this.#levels.drops).filter(([, count]) => count > 0);
    const drops = Object.fromEntries(counts.map(([reason, count]) => [`levels: ${reason}`, count]));
    for (const scope of ["all", "region"] as const)
      for (const [reason, count] of Object.entries(this.#levels.scope(scope)?.drops() ?? {}))
        drops[`levels ${reason}`] = (drops[`levels ${reason}`] ?? 0) + count;
    return drops;
  }

  keepProcess(keeps: boolean): void {
    this.#keepsProcess = keeps;
    this.#pool?.keepProcess(keeps);
  }

  /** Restores the shared keys and counters of an earlier run. To be called before the start. @throws NodeError STATE_FILE */
  restore(): Promise<void> {
    return this.#each((shared) => shared.restore());
  }

  /** Writes the shared keys and counters to their files now. */
  save(): Promise<void> {
    return this.#each((shared) => shared.save());
  }

  async #each(act: (shared: WideCalls) => Promise<void>): Promise<void> {
    await Promise.all(Object.values(this.shared).map(act));
  }

  /** Hands over the data of all zones that only this node may have. To be called before the zone learns of the leave. */
  handOver(): Promise<void> {
    this.#handedOver ??= this.#each((shared) => shared.handOver());
    return this.#handedOver;
  }

  /** Leaves the pool of the bridges. Resolves when that has spread. */
  async leave(): Promise<void> {
    await this.handOver();
    await this.#sendAll();
    this.#end();
    await this.#changes;
  }

  /** Waits until this bridge has relayed the events of its zone, but not for long. */
  async #sendAll(): Promise<void> {
    const { time } = this.#options.platform.scheduler;
    const { machine } = this.#options;
    const until = this.#now + RELAY_MS;
    const isWaiting = () => this.#levels.hasUnsentEvents || machine.hasUnsentUserEvents;
    while (this.#isOpen && !this.#lifetime.signal.aborted && isWaiting() && this.#now < until)
      await new Promise<void>((resolve) => void time.setTimer(resolve, RELAY_CHECK_MS, true));
  }

  /** Stops at once. */
  async close(): Promise<void> {
    this.#end();
    await Promise.all([this.#pool?.close(), this.#each((shared) => shared.close())]);
    await this.#changes;
  }

  #end(): void {
    if (this.#lifetime.signal.aborted) return;
    this.#lifetime.abort();
    this.#timer.close();
    this.#lookUpTimer.close();
    this.keys.close(closedError());
    this.#closePool();
  }

  get #now(): number {
    return this.#options.platform.scheduler.time.now();
  }

  /** Calls `Levels`, unless this node is leaving or closed. */
  #enter(act: (now: number) => void): void {
    if (this.#lifetime.signal.aborted) return;
    try {
      act(this.#now);
    } catch (error) {
      this.#options.onFailure(error);
      return;
    }
    this.#onCalled();
  }

  #onCalled(): void {
    if (this.#lifetime.signal.aborted) return;
    for (const shared of Object.values(this.shared)) {
      shared.reviewStore();
      if (shared.table) this.#options.onCounters();
    }
    this.#setTimer();
  }

  #setTimer(): void {
    this.#timer.set(this.#levels.nextDeadline());
  }

  #onEvent(event: LevelsEvent): void {
    const { emit } = this.#options;
    switch (event.type) {
      case "bridge":
        this.#logger?.info({}, event.isBridge ? "this node is a bridge now" : "this node is no bridge any more");
        break;
      case "remote-failed": {
        const { zone, name } = event;
        this.#logger?.info({ zone, member: name }, `${name} in the zone ${zone} has failed`);
        emit("remote-failed", { zone, name });
        break;
      }
      case "remote-returned": {
        const { zone, name } = event;
        this.#logger?.info({ zone, member: name }, `${name} in the zone ${zone} has returned`);
        emit("remote-returned", { zone, name });
        break;
      }
      case "zone-lost": {
        const { zone } = event;
        this.#logger?.warn(
          { zone },
          `the zone ${zone} cannot be reached: all its bridges have failed, or the link to them`,
        );
        emit("zone-lost", { zone });
        break;
      }
      case "zone-returned": {
        const { zone } = event;
        this.#logger?.info({ zone }, `the zone ${zone} can be reached again`);
        emit("zone-returned", { zone });
        break;
      }
      case "other-region": {
        const { bridge, region = "none" } = event;
        const own = this.#options.levels.region ?? "none";
        const text = `the region of this node (${own}) differs from that of the bridge ${bridge} (${region}): all members of a zone need the same region`;
        this.#conditions.warn("mixed-regions", bridge, { member: bridge }, text);
        break;
      }
      case "remote-response":
        this.#options.onResponse(event);
        break;
      case "scope-events":
        for (const one of event.events) this.shared[event.scope]?.onEvent(one as StateEvent);
        this.#options.onChannelEvents(event.events as ChannelEvent[]);
        break;
      case "zones":
    }
  }

  // The pool of the bridges

  #openPool(request: UpperRequest): void {
    this.#request = request;
    this.#change(async () => {
      if (this.#request !== request) return;
      try {
        await this.#startPool(request);
      } catch (error) {
        this.#onFailure(request, error);
      }
    });
  }

  async #startPool(request: UpperRequest): Promise<void> {
    const { signer, machine } = this.#options;
    const pool = await UpperPool.open({
      ...this.#options,
      request,
      signer: signer && signerAbove(signer, this.#entries++),
      revocations: machine.revocations(),
      logger: this.#logger,
      signal: this.#lifetime.signal,
      onEvent: (event) => {
        if (this.#pool && this.keys.onEvent(event as PoolEvent, this.#pool)) return;
        if (event.type !== "file-request" && event.type !== "file-reply")
          this.#enter((now) => this.#levels.onUpperEvent(event, now));
        else if (this.#pool) this.#options.onFileEvent(event, this.#pool);
      },
      onFailure: (error) => this.#onFailure(request, error),
    });
    if (this.#request !== request) return pool.close();
    this.#pool = pool;
    pool.keepProcess(this.#keepsProcess);
    pool.start();
    this.#isOpen = true;
    this.#applyTrust();
    this.#enter((now) => this.#levels.onUpperOpened(now));
    this.#options.onBridge();
  }

  /** Replaces the lists of keys in the pool of the bridges, now and whenever this node enters it. */
  setTrust(signedClaims: SignedClaimSettings): void {
    this.#trustAbove = identityAbove(signedClaims).trust;
    this.#applyTrust();
  }

  #applyTrust(): void {
    const [pool, trust] = [this.#pool, this.#trustAbove];
    if (this.#isOpen && pool && trust)
      pool.run((now) => pool.machine.run(now, () => pool.machine.scope.find(Identity)?.setTrust(trust)));
  }

  #closePool(): void {
    this.#request = undefined;
    this.#isOpen = false;
    this.keys.onUpperClosed();
    this.#change(async () => {
      const pool = this.#pool;
      // After a close there is nothing to leave.
      await pool?.leave().catch(() => {});
      await pool?.close();
      this.#pool = undefined;
      this.#sentBefore += pool?.traffic.bytesSent ?? 0;
      this.#receivedBefore += pool?.traffic.bytesReceived ?? 0;
    });
  }

  /** This node cannot be a bridge: its port is taken, or the protocol machine has thrown. */
  #onFailure(request: UpperRequest, error: unknown): void {
    if (this.#request !== request) return;
    const isOfLevels = error instanceof NodeError && error.option !== "admissionTicket";
    const problem = error instanceof NodeError ? error.message : `internal error: ${error}`;
    this.#conditions.error(
      "no-bridge",
      problem,
      { err: error },
      `this node cannot be a bridge: ${isOfLevels ? "levels." : ""}${problem}`,
    );
    this.#closePool();
    this.#enter((now) => this.#levels.onUpperFailed(now));
  }

  #change(step: () => Promise<void>): void {
    this.#changes = this.#changes.then(step);
  }

  // Seeds

  /**
   * Finds out whether this node is a seed: whether the list has its address. A seed is always a bridge, so that zones find each
   * other. Names without an address are looked up again.
   */
  async #findOwnSeed(): Promise<void> {
    const { levels, platform, machine } = this.#options;
    const { seeds, bindHost, bindPort, advertiseHost, advertisePort = bindPort } = levels;
    const { signal } = this.#lifetime;
    const context = { resolver: platform.resolver, reach: "both", signal } as const;
    const host = advertiseHost ?? (isWildcard(bindHost) ? machine.swim.endpoint.address : bindHost);
    const ownHost = host.includes(":") ? `[${host}]` : host;
    const lookUps = await Promise.allSettled([
      resolveTarget(ownHost, { ...context, defaultPort: advertisePort }),
      ...seeds.map((seed) => resolveTarget(seed, { ...context, defaultPort: bindPort })),
    ]);
    if (signal.aborted) return;
    const [own = [], ...others] = lookUps.map((one) =>
      one.status === "fulfilled" ? one.value.map(formatEndpoint) : [],
    );
    const isSeed = others.flat().some((address) => own.includes(address));
    this.#enter((now) => this.#levels.setSeed(isSeed, now));
    if (lookUps.some(({ status }) => status === "rejected")) this.#lookUpTimer.set(this.#now + LOOK_UP_EVERY_MS);
  }
}

/** The logger of the pool of the bridges. Its events are none of the node, and have the level debug. */
function aboutZones(logger: Logger): Logger {
  const log =
    (level: keyof Logger) =>
    ({ event, ...fields }: { readonly event?: unknown }, message: string) =>
      logger[event !== undefined && level === "info" ? "debug" : level](fields, `levels: ${message}`);
  return { trace: log("trace"), debug: log("debug"), info: log("info"), warn: log("warn"), error: log("error") };
}
