/**
 * `createNode`, and the node that it returns, with or without `isolate`. The node checks the arguments of its methods and emits
 * its events. Its port runs the protocol machine, in this thread or in a worker.
 */

import type { Aggregate, AggregateOptions } from "@hearsay/features/aggregates/node/aggregate-api";
import type { Channel, ChannelOptions } from "@hearsay/features/channels/node/channel-api";
import { ChannelsImplementation } from "@hearsay/features/channels/node/index";
import type { Counter } from "@hearsay/features/counters/node/counter-api";
import type { FetchOptions, PoolFile, PublishOptions, RemoveOptions } from "@hearsay/features/files/node/file-api";
import { checkFetch, checkPublish, checkRemove } from "@hearsay/features/files/node/file-checks";
import type { NodeIdentity } from "@hearsay/features/identity/node/identity-api";
import { nodeIdentity } from "@hearsay/features/identity/node/node-identity";
import type { ZoneOverview } from "@hearsay/features/levels/node/levels-api";
import { requireScope } from "@hearsay/features/levels/node/scope";
import { clockQuery } from "@hearsay/features/rollouts/node/clock-check";
import { RolloutsImplementation } from "@hearsay/features/rollouts/node/index";
import type {
  DeviceOverview,
  RolloutOptions,
  RolloutPart,
  Rollouts,
} from "@hearsay/features/rollouts/node/rollout-api";
import type { NodeState, ScopeOptions, SharedState, StateValue } from "@hearsay/features/state/node/state-api";
import {
  changeFor,
  isReserved,
  StateApiImplementation,
  sharedChangeFor,
} from "@hearsay/features/state/node/state-api-implementation";
import { identityTag } from "@hearsay/mesh/key-tag";
import { distanceMs } from "@hearsay/serf";
import type { HearsayNode, NodeEventMap, NodeOptions } from "hearsay/api";
import { type AllSettings, allTables } from "./all-tables.ts";
import type {
  CallOptions,
  EventOptions,
  Explanation,
  Health,
  JoinResult,
  Logger,
  Member,
  MemberEvent,
  NodeStats,
  Replay,
  SelectOptions,
} from "./api.ts";
import {
  checkEventName,
  checkFlag,
  checkOwnedKey,
  checkOwnerCount,
  checkPayload,
  checkQuery,
  checkScope,
  checkTagLength,
  checkTargets,
  checkWantedTags,
  querySignal,
} from "./call-checks.ts";
import { callOptions, lenient } from "./call-options.ts";
import { debugLogger } from "./debug-logger.ts";
import { publishEvent, traced } from "./diagnostics.ts";
import {
  abortable,
  closedError,
  leftError,
  type NodeError,
  optionError,
  throwIfAborted,
  unlessAborted,
} from "./errors.ts";
import { summarize } from "./explain.ts";
import { countedFacts, judge } from "./health.ts";
import { LocalPort } from "./local-port.ts";
import { withPhi } from "./member.ts";
import { MemberSelector } from "./member-selector.ts";
import type { MetricFamily, MetricsOptions } from "./metrics/metric-api.ts";
import { nodeMetrics } from "./metrics/node-metrics.ts";
import type { MakePort, NodeListener, NodePort, PlainEvent, PortContext, PortEvent } from "./node-port.ts";
import { requireSupportedNode } from "./node-version.ts";
import { Observable } from "./observable.ts";
import { checkTags, nodeSettings } from "./options.ts";
import { pause } from "./pause.ts";
import type { Platform } from "./platform.ts";
import { poolKeys } from "./pool-keys.ts";
import { warnOfTakenName } from "./process-warning.ts";
import { quietLogger } from "./quiet-logger.ts";
import { type Reconfigurable, reconfigureMethod } from "./reconfigure.ts";
import type { Coordinate, PoolKeys, QueryCall, QueryOptions } from "./serf-api.ts";

/**
 * Starts a node and joins its pool. Resolves when a seed has answered, when all seeds have failed, or after three seconds. A
 * start without an answer from any seed is no error: the node runs alone and continues to try. Its sockets keep the process
 * alive until `leave`, `close` or `unref`.
 * @throws NodeError BAD_OPTION, BAD_KEY, TAGS_TOO_LARGE, ADDRESS_IN_USE, ADDRESS_NOT_AVAILABLE, BIND_FAILED, KEYRING_FILE,
 * SNAPSHOT, STATE_FILE, UNSUPPORTED (Node.js is too old), ABORTED
 */
export async function createNode(options: NodeOptions = {}): Promise<HearsayNode> {
  return startNode(options, async (settings, context) => {
    const kind = options.isolate ? (await import("./isolate/worker-port.ts")).WorkerPort : LocalPort;
    return kind.open(settings, context);
  });
}

/** As `createNode`, for a node in this thread on another platform, such as a simulated network. */
export function createNodeOn(platform: Platform, options: NodeOptions): Promise<HearsayNode> {
  return startNode(options, (settings, context) => LocalPort.open(settings, context, platform));
}

type OpenPort = (settings: AllSettings, context: PortContext) => Promise<MakePort>;

async function startNode(options: NodeOptions, open: OpenPort): Promise<HearsayNode> {
  requireSupportedNode();
  const settings = nodeSettings(options, allTables) as AllSettings;
  checkTagLength(settings.tags, settings.isExtended, settings.isSigning);
  const context = { logger: quietLogger(options.logger ?? debugLogger(settings.name)), signal: options.signal };
  throwIfAborted(context.signal, "starting");
  for (const feature of allTables) feature.warn?.(options, context.logger);
  return PublicNode.start(settings, await open(settings, context), context);
}

/** Interval at which `ready` reads the health, which has many sources and no event: ms. */
const READY_POLL_MS = 20;

class PublicNode extends Observable<NodeEventMap, MemberEvent> implements HearsayNode, Reconfigurable {
  readonly name: string;
  readonly keys: PoolKeys;
  readonly identity: NodeIdentity;
  protected readonly kind = "HearsayNode";
  readonly #port: NodePort;
  /** The zone and region of this node. Undefined: this node knows no other zones. */
  readonly #place: { readonly zone: string; readonly region: string | undefined } | undefined;
  readonly #logger: Logger | undefined;
  readonly #signal: AbortSignal | undefined;
  readonly #stateApi: StateApiImplementation;
  readonly #channels: ChannelsImplementation;
  readonly #rollouts: RolloutsImplementation;
  #selector: MemberSelector<Member> | undefined;
  #leaving: Promise<void> | undefined;
  #closing: Promise<void> | undefined;
  /** Aborted when the node closes. */
  readonly #ended = new AbortController();
  #isUnhealthy = false;
  #isStarted = false;
  /** The internal error with which the node has stopped. */
  #failure: NodeError | undefined;

  static async start(settings: AllSettings, makePort: MakePort, context: PortContext): Promise<PublicNode> {
    const { signal } = context;
    const node = new PublicNode(settings, makePort, context);
    try {
      await node.#port.start(signal);
      await node.#rollouts.start();
      throwIfAborted(signal, "starting");
    } catch (error) {
      await node.#end();
      throw node.#failure ?? error;
    }
    node.#isStarted = true;
    signal?.addEventListener("abort", node.#onAbort, { once: true });
    return node;
  }

  private constructor(settings: AllSettings, makePort: MakePort, { logger, signal }: PortContext) {
    super();
    const { name, levels } = settings;
    this.name = name;
    this.#place = levels && { zone: levels.zone, region: levels.region };
    this.#logger = logger;
    this.#signal = signal;
    this.#port = makePort(this.#listener);
    this.#stateApi = new StateApiImplementation(this.#port.state);
    this.#channels = new ChannelsImplementation(this.#port.state && this.#port);
    this.#rollouts = new RolloutsImplementation(this.#port, logger, settings);
    this.identity = nodeIdentity(this.#port);
    this.keys = poolKeys(async (operation, key, scope, keySignal) => {
      requireScope(scope, this.#place);
      return this.#port.changeKeys(operation, key, scope, keySignal);
    });
  }

  get address(): string {
    return this.#port.address;
  }

  get port(): number {
    return this.#port.port;
  }

  // Members

  local(): Member {
    return this.member(this.name)!;
  }

  members(): Member[] {
    return this.#membersByName().map((member) => withPhi(member, this.#port.state));
  }

  member(name: string): Member | undefined {
    const member = this.#port.member(name);
    return member && withPhi(member, this.#port.state);
  }

  alive(tags: Readonly<Record<string, string>> = {}, options?: SelectOptions): Member[] {
    const { self = false } = callOptions("alive", options, ["self"]);
    checkFlag("self", self);
    return this.#select.alive(checkWantedTags(tags), self);
  }

  owner(key: string, tags: Readonly<Record<string, string>> = {}): Member | undefined {
    return this.owners(key, 1, tags)[0];
  }

  owners(key: string, count: number, tags: Readonly<Record<string, string>> = {}): Member[] {
    const names = this.#select.owners(checkOwnedKey(key), checkOwnerCount(count), checkWantedTags(tags));
    return names.map((name) => this.member(name)!);
  }

  why(name: string): Explanation | undefined {
    const member = this.member(name);
    const evidence = this.#port.evidence(name);
    if (!member && evidence.length === 0) return undefined;
    const summary = summarize({ name, member, evidence, speaker: this.name, now: this.#port.date() });
    return { name, member, evidence, summary };
  }

  rtt(a: string, b: string = this.name): number | undefined {
    const from = this.coordinate(a);
    const to = this.coordinate(b);
    return from && to && distanceMs(from, to);
  }

  coordinate(name: string = this.name): Coordinate | undefined {
    return this.#port.coordinate(name);
  }

  stats(): NodeStats {
    return this.#port.stats();
  }

  health(): Health {
    const measures = this.#port.measures();
    return judge({
      ...countedFacts(this.stats()),
      isLeaving: this.#leaving !== undefined || this.#closing !== undefined,
      refusal: this.#port.refusal,
      reasons: allTables.flatMap((feature) => feature.health?.(measures) ?? []),
      isUnhealthy: this.#isUnhealthy,
      failure: this.#failure?.message,
      joinProblem: this.#port.joinProblem,
      isSyncing: this.#port.isSyncing,
    });
  }

  async ready(options?: CallOptions): Promise<void> {
    const { signal } = callOptions("ready", options);
    const stop = signal ? AbortSignal.any([signal, this.#ended.signal]) : this.#ended.signal;
    for (;;) {
      throwIfAborted(signal, "waiting for readiness");
      if (this.#leaving) throw leftError();
      if (this.#closing) throw closedError();
      if (this.health().ready) return;
      await pause(this.#port.scheduler.time, READY_POLL_MS, stop);
    }
  }

  metrics(options?: MetricsOptions): readonly MetricFamily[] {
    const { serfNames = false } = callOptions("metrics", options, ["serfNames"]);
    checkFlag("serfNames", serfNames);
    const port = this.#port;
    const numbers = { stats: port.stats(), measures: port.measures(), members: () => port.members() };
    return [...nodeMetrics(numbers, serfNames, allTables), ...this.#rollouts.metrics()];
  }

  // Calls

  async join(targets: readonly string[], options?: CallOptions & { readonly replay?: Replay }): Promise<JoinResult> {
    const { replay = false, signal } = callOptions("join", lenient(options), ["replay", "signal"]);
    const checked = checkTargets(targets);
    return traced(this.name, "join", () => this.#port.join(checked, replay, signal));
  }

  async forceLeave(name: string, options?: CallOptions & { readonly prune?: boolean }): Promise<void> {
    const { prune = false, signal } = callOptions("forceLeave", lenient(options), ["prune", "signal"]);
    if (typeof name !== "string" || name === "") throw optionError("name", name, "is no member's name");
    await traced(this.name, "forceLeave", () => this.#port.forceLeave(name, prune, signal));
  }

  async setTags(tags: Readonly<Record<string, string>>, options?: CallOptions): Promise<void> {
    const { signal } = callOptions("setTags", lenient(options));
    const isSigning = identityTag in this.local().reservedTags;
    const checked = checkTags("tags", tags, isSigning);
    checkTagLength(checked, this.#port.state !== undefined, isSigning);
    if (this.#place && checked.zone !== this.#place.zone)
      throw optionError(
        "tags.zone",
        checked.zone,
        `cannot replace ${this.#place.zone} while the node runs; start it in the other zone`,
      );
    await traced(this.name, "setTags", () => this.#port.setTags(checked, signal));
  }

  async userEvent(name: string, payload?: Uint8Array | string, options?: EventOptions): Promise<void> {
    const {
      coalesce = false,
      scope,
      signal,
    } = callOptions("userEvent", lenient(options), ["coalesce", "scope", "signal"]);
    checkFlag("coalesce", coalesce);
    const checked = checkScope(scope);
    requireScope(checked, this.#place);
    const event = { name: checkEventName(name), payload: checkPayload(payload), coalesce, scope: checked };
    await traced(this.name, "userEvent", () => this.#port.userEvent(event, signal));
  }

  query(name: string, payload?: Uint8Array | string, options: QueryOptions = {}): QueryCall {
    const request = () => {
      const query = checkQuery(name, payload, options);
      requireScope(query.scope, this.#place);
      return query;
    };
    return this.#port.query(request, querySignal(options));
  }

  async zones(options?: CallOptions): Promise<ZoneOverview> {
    const { signal } = callOptions("zones", options);
    return unlessAborted(signal, "zones", () => this.#port.showZones(signal));
  }

  [reconfigureMethod](options: NodeOptions): Promise<void> {
    const settings = nodeSettings(options, allTables) as AllSettings;
    this.#rollouts.reconfigure(settings);
    return this.#port.reconfigure(settings, undefined);
  }

  setHealthy(healthy: boolean): void {
    this.#port.setHealthy(healthy);
    this.#isUnhealthy = !healthy;
  }

  channel<T = StateValue>(name: string, options?: ChannelOptions): Channel<T> {
    const scope = checkScope(callOptions("channel", lenient(options), ["scope"]).scope);
    requireScope(scope, this.#place);
    return this.#channels.channel(name, scope, this.#place?.region) as Channel<T>;
  }

  // Files

  async publishFile(path: string, options?: PublishOptions): Promise<PoolFile> {
    const { path: from, name, version, scope, signal } = checkPublish(path, options);
    requireScope(scope, this.#place);
    const isWide = scope === "all";
    throwIfAborted(signal, "publishing");
    return traced(this.name, "publishFile", () => this.#port.publishFile(from, name, version, isWide, signal));
  }

  async fetchFile(name: string, options?: FetchOptions): Promise<PoolFile> {
    const { version, pin, signal } = checkFetch(name, options);
    throwIfAborted(signal, "fetching");
    return traced(this.name, "fetchFile", () => this.#port.fetchFile(name, version, pin, signal));
  }

  async files(options?: CallOptions): Promise<PoolFile[]> {
    const { signal } = callOptions("files", options);
    return unlessAborted(signal, "listing files", () => this.#port.listFiles(signal));
  }

  async removeFile(name: string, options?: RemoveOptions): Promise<void> {
    const { version, everywhere, signal } = checkRemove(name, options);
    await unlessAborted(signal, "removing the file", () => this.#port.removeFile(name, version, everywhere, signal));
  }

  // Replicated state

  get state(): NodeState {
    return this.#stateApi.state;
  }

  get shared(): SharedState {
    return this.#stateApi.shared;
  }

  counter(name: string, options?: ScopeOptions): Counter {
    return this.#stateApi.counter(name, options);
  }

  counters(options?: ScopeOptions): string[] {
    return this.#stateApi.counters(options);
  }

  aggregate(name: string, source: () => number | undefined, options?: AggregateOptions): Aggregate {
    requireScope(checkScope(options?.scope), this.#place);
    return this.#stateApi.aggregate(name, source, options);
  }

  aggregates(): string[] {
    return this.#stateApi.aggregates();
  }

  phi(member: string): number | undefined {
    return this.#stateApi.phi(member);
  }

  saveState(options?: CallOptions): Promise<void> {
    return this.#stateApi.saveState(options);
  }

  // Roll-outs

  get rollouts(): Rollouts {
    return this.#rollouts.rollouts;
  }

  rollout(name: string, options: RolloutOptions): Promise<RolloutPart> {
    return this.#rollouts.rollout(name, options);
  }

  devices(options?: CallOptions): Promise<DeviceOverview> {
    return this.#rollouts.devices(options);
  }

  // The end

  async leave(options?: CallOptions): Promise<void> {
    const { signal } = callOptions("leave", lenient(options));
    throwIfAborted(signal, "leave");
    // All callers share one leave, which continues when the signal of one caller fires. After a failure the next call tries
    // again.
    this.#leaving ??= traced(this.name, "leave", () => this.#leave()).catch((error: unknown) => {
      this.#leaving = undefined;
      throw error;
    });
    await abortable(this.#leaving, signal, "leave");
  }

  /** Waits for a leave under way, then closes the node. */
  async close(): Promise<void> {
    await this.#leaving?.catch(() => {});
    await this.#end();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  protected keepProcess(keeps: boolean): void {
    this.#port.keepProcess(keeps);
  }

  async #leave(): Promise<void> {
    this.ref();
    await this.#port.leave();
    await this.#end();
  }

  /** Closes the node at once, even during a leave. */
  #end(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#signal?.removeEventListener("abort", this.#onAbort);
    this.#ended.abort();
    const closed = this.#port.close();
    this.#stateApi.end();
    this.#channels.end();
    await Promise.all([this.#rollouts.end(), closed]);
    this.endEvents();
  }

  readonly #onAbort = (): void => void this.#end();

  // Events

  readonly #listener: NodeListener = {
    onEvent: (event) => this.#onEvent(event),
    onLost: (count) => this.skipEvents(count),
    onFailure: (error: NodeError) => {
      this.#failure = error;
      // Before `createNode` has resolved there are no listeners: it rejects with this error.
      if (this.#isStarted) this.emit("error", error);
      void this.#end();
    },
    // Values are only decoded if there is a listener.
    state: {
      changed: (change) => {
        this.#stateApi.changed(change);
        if (this.listenerCount("state-change") > 0) this.emit("state-change", changeFor(change));
      },
      sharedChanged: (change) => {
        this.#stateApi.sharedChanged(change);
        this.#rollouts.sharedChanged(change);
        if (!isReserved(change) && this.listenerCount("shared-change") > 0)
          this.emit("shared-change", sharedChangeFor(change));
      },
      lost: (count) => this.#stateApi.lost(count),
    },
    wide: {
      region: {
        sharedChanged: (change) => this.#stateApi.wideChanged("region", change),
        lost: (count) => this.#stateApi.wideLost("region", count),
      },
      all: {
        sharedChanged: (change) => this.#stateApi.wideChanged("all", change),
        lost: (count) => this.#stateApi.wideLost("all", count),
      },
    },
  };

  #onEvent(event: PortEvent): void {
    switch (event.kind) {
      case "member": {
        const { type, member } = event.event;
        withPhi(member, this.#port.state);
        this.stream(event.event);
        publishEvent(this.name, type, [member]);
        this.emit(type, member);
        break;
      }
      case "query": {
        const { lTime, id } = event.query;
        const respond = async (payload: Uint8Array | string) =>
          this.#port.respond(lTime, id, checkPayload(payload) ?? new Uint8Array(0), undefined);
        if (event.query.name === clockQuery) {
          respond(String(this.#port.date().getTime())).catch(() => {});
          break;
        }
        publishEvent(this.name, "query", [event.query]);
        this.emit("query", { ...event.query, respond });
        break;
      }
      case "channel":
        this.#channels.onMessage(event.message);
        break;
      case "plain": {
        const { name, args } = event.event;
        publishEvent(this.name, name, args);
        if (name === "conflict") warnOfTakenName(this, this.#logger, args[0]);
        this.emit(name as PlainEvent["name"], ...(args as never));
      }
    }
  }

  #membersByName(): Member[] {
    return this.#port.members().sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  get #select(): MemberSelector<Member> {
    this.#selector ??= new MemberSelector<Member>(this.name, {
      version: () => this.#port.membersVersion,
      members: () => this.#membersByName(),
    });
    return this.#selector;
  }
}
