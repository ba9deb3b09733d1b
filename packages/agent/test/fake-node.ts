/**
 * A node without a network, for tests of the agent. Tests set its members, and it records all calls. Several can be linked into
 * a pool, in which events and queries reach all of them at once.
 */
import {
  type CallOptions,
  type Channel,
  type ChannelOptions,
  type Coordinate,
  type DeviceOverview,
  type EventOptions,
  type Explanation,
  type Health,
  type HearsayNode,
  type IncomingQuery,
  type JoinResult,
  type Member,
  type MemberEvent,
  type MetricFamily,
  NodeError,
  type NodeErrorCode,
  type NodeIdentity,
  type NodeStats,
  type PoolKeys,
  type QueryOptions,
  type RolloutStatus,
  type Rollouts,
  rendezvous,
  type SelectOptions,
  type StateValue,
  type ZoneOverview,
} from "@hearsay/node";
import { countedFacts, judge } from "@hearsay/node/health";
import { Pattern, SerfError, type SerfErrorCode } from "@hearsay/serf";
import { type MsgpackInput, Writer } from "@hearsay/wire";
import { FakeChannels } from "./fake-channels.ts";
import { FakeKeys } from "./fake-keys.ts";
import { FakeQueryCall } from "./fake-query.ts";
import { FakeStateNode } from "./fake-state.ts";

/** Serf's own limits: bytes. */
const EVENT_LIMIT = 512;
const QUERY_LIMIT = 1024;
const RESPONSE_LIMIT = 1024;
const NONE = new Uint8Array(0);

export function fakeMember(name: string, fields: Partial<Member> = {}): Member {
  return {
    name,
    address: "127.0.0.1",
    port: 7946,
    tags: {},
    reservedTags: {},
    capabilities: "",
    status: "alive",
    state: "alive",
    incarnation: 1,
    since: new Date(0),
    ...{ protocolMin: 1, protocolMax: 5, protocolCur: 2 },
    ...{ delegateMin: 2, delegateMax: 5, delegateCur: 5 },
    ...fields,
  };
}

export class FakeNode extends FakeStateNode implements HearsayNode {
  readonly name: string;
  readonly address: string;
  readonly port: number;
  readonly calls: (readonly unknown[])[] = [];
  table: Member[];
  explanations = new Map<string, Explanation>();
  /** Answers to joins, by address; others fail. */
  reachable = new Set<string>();
  /** Error of the next call, by method name. */
  failures = new Map<string, Error>();
  /** Automatic answers of members to queries, like those of event handlers. Key: `member query`. */
  scripts = new Map<string, string>();
  /** Members that do not answer. */
  silent = new Set<string>();
  coordinates = new Map<string, Coordinate>();
  /** Base64, primary first; undefined without encryption. For all members without a node. */
  ring: string[] | undefined;
  readonly keys: PoolKeys = new FakeKeys(this);
  readonly identity: NodeIdentity = {
    show: () => Promise.reject(new Error("signed claims are off")),
    revoke: (revocation) => this.record("identity.revoke", revocation),
    forget: (name) => this.record("identity.forget", name),
  };
  /** Result of `rollouts.status`. */
  rolloutStatus: RolloutStatus | undefined;
  readonly rollouts: Rollouts = {
    start: async (name, version, { signal: _, ...options } = {}) => {
      await this.record("rollouts.start", name, version, options);
      if (this.rolloutStatus?.name === name && this.rolloutStatus.version === version) return;
      this.rolloutStatus = {
        ...{
          name,
          version,
          phase: "running",
          time: new Date(0),
          stages: [1],
          stage: 0,
          healthy: 1,
          forMs: 0,
          atLeast: 1,
        },
        ...{ members: { healthy: 0, unhealthy: 0, pending: 0, failed: 0 }, versions: [], problems: [] },
      };
    },
    key: async () => ({ publicKey: "k".repeat(43), isKept: false }),
    status: async (name) => (this.rolloutStatus?.name === name ? this.rolloutStatus : undefined),
    names: async () => (this.rolloutStatus ? [this.rolloutStatus.name] : []),
    pause: (name) => this.record("rollouts.pause", name),
    resume: (name) => this.record("rollouts.resume", name),
    stop: (name) => this.record("rollouts.stop", name),
    back: (name) => this.record("rollouts.back", name),
  };
  /** Queries that this node has sent so far. */
  queries: FakeQueryCall[] = [];
  /** Factor on the timeout of queries. */
  timeScale = 1;
  /** The nodes that receive this node's events and queries. */
  pool: readonly FakeNode[] = [this];
  #eventTime = 1;
  #queryTime = 1;

  constructor(local: Member, others: readonly Member[] = []) {
    super(local.name);
    this.name = local.name;
    this.address = local.address;
    this.port = local.port;
    this.table = [local, ...others];
  }

  /** Links these nodes into one pool. */
  static link(nodes: readonly FakeNode[]): void {
    for (const node of nodes) node.pool = nodes;
    FakeStateNode.share(nodes);
  }

  /** Files are tested with real agents. */
  publishFile(): Promise<never> {
    throw new Error("a fake node has no files");
  }
  fetchFile = this.publishFile;
  removeFile = this.publishFile;
  files = async () => [];

  /** Result of `zones`. */
  overview: ZoneOverview | undefined;
  async zones(): Promise<ZoneOverview> {
    if (this.overview === undefined) throw new Error("this node knows no other zones");
    return this.overview;
  }

  /** Result of `devices`. */
  deviceOverview: DeviceOverview = { gateways: 0, devices: 0, away: 0, rollouts: [] };
  async devices(): Promise<DeviceOverview> {
    return this.deviceOverview;
  }
  rollout(): Promise<never> {
    return Promise.reject(new Error("this node takes no part in roll-outs"));
  }

  local(): Member {
    return this.member(this.name)!;
  }
  members(): Member[] {
    return [...this.table].sort((a, b) => (a.name < b.name ? -1 : 1));
  }
  member(name: string): Member | undefined {
    return this.table.find((member) => member.name === name);
  }
  alive(tags?: Readonly<Record<string, string>>, options?: SelectOptions): Member[] {
    const found = this.#present(tags).filter(({ state }) => state === "alive");
    return options?.self ? found : found.filter(({ name }) => name !== this.name);
  }
  owner(key: string, tags?: Readonly<Record<string, string>>): Member | undefined {
    return this.owners(key, 1, tags)[0];
  }
  owners(key: string, count: number, tags?: Readonly<Record<string, string>>): Member[] {
    const names = this.#present(tags).map(({ name }) => name);
    return rendezvous(key, names, count).map((name) => this.member(name)!);
  }
  #present(tags: Readonly<Record<string, string>> = {}): Member[] {
    const has = (member: Member) => Object.entries(tags).every(([key, value]) => member.tags[key] === value);
    return this.members().filter((member) => ["alive", "suspect"].includes(member.state) && has(member));
  }
  why(name: string): Explanation | undefined {
    return this.explanations.get(name);
  }
  metrics(): readonly MetricFamily[] {
    return [];
  }
  /** Whether the node leaves the pool. */
  leaving = false;
  async ready(): Promise<void> {}
  health(): Health {
    return judge({ ...countedFacts(this.stats()), isLeaving: this.leaving });
  }
  drops: Record<string, number> = {};
  stats(): NodeStats {
    const count = (status: string) => this.table.filter((member) => member.status === status).length;
    return {
      members: this.table.length,
      alive: count("alive"),
      failed: count("failed"),
      left: count("left"),
      healthScore: 0,
      ...{ memberTime: 3, eventTime: this.#eventTime, queryTime: this.#queryTime },
      ...{ memberQueue: 0, intentQueue: 0, eventQueue: 0, queryQueue: 0 },
      encrypted: this.ring !== undefined,
      coordinateResets: 0,
      watchers: 3,
      ...{ packetsSent: 0, packetsReceived: 0, bytesSent: 0, bytesReceived: 0, streamsSent: 0, streamsReceived: 0 },
      ...{ statePacketsSent: 7, statePacketsReceived: 6, stateBytesSent: 700, stateBytesReceived: 600 },
      drops: this.drops,
    };
  }
  async *events(): AsyncIterable<MemberEvent & { readonly dropped: number }> {}

  async join(targets: readonly string[]): Promise<JoinResult> {
    await this.record("join", targets);
    const failures = targets
      .filter((target) => !this.reachable.has(target))
      .map((address) => ({ address, error: "connection refused" }));
    return { contacted: targets.length - failures.length, failures };
  }
  readonly channels = new FakeChannels(this);
  channel<T = StateValue>(name: string, options?: ChannelOptions): Channel<T> {
    return this.channels.channel(name, options?.scope ?? "zone") as Channel<T>;
  }
  leave(): Promise<void> {
    return this.record("leave");
  }
  forceLeave(name: string, options?: CallOptions & { readonly prune?: boolean }): Promise<void> {
    return this.record("forceLeave", name, options?.prune ?? false);
  }
  async setTags(tags: Readonly<Record<string, string>>): Promise<void> {
    await this.record("setTags", tags);
    this.table = this.table.map((member) => (member.name === this.name ? { ...member, tags } : member));
  }
  async userEvent(
    name: string,
    payload: Uint8Array | string = NONE,
    { coalesce = false, scope }: EventOptions = {},
  ): Promise<void> {
    const bytes = Buffer.from(payload);
    const isWide = scope === "region" || scope === "all";
    await this.record("userEvent", name, bytes.toString("latin1"), coalesce, ...(isWide ? [scope] : []));
    const lTime = this.#eventTime;
    const tooLarge = (message: string) => nodeError("EVENT_TOO_LARGE", "event-too-long", message);
    if (Buffer.byteLength(name) + bytes.length > EVENT_LIMIT) {
      throw tooLarge(`user event exceeds configured limit of ${EVENT_LIMIT} bytes before encoding`);
    }
    if (encodedBytes({ CC: coalesce, LTime: lTime, Name: name, Payload: bytes }) > EVENT_LIMIT) {
      throw tooLarge(`encoded user event exceeds configured limit of ${EVENT_LIMIT} bytes after encoding`);
    }
    for (const node of this.pool) {
      node.#eventTime = lTime + 1;
      const event = { name, payload: Uint8Array.from(bytes), lTime, coalesce };
      node.emit("user-event", isWide ? { ...event, zone: "eu-west" } : event);
    }
  }

  query(name: string, payload: Uint8Array | string = NONE, options: QueryOptions = {}): FakeQueryCall {
    const bytes = Uint8Array.from(Buffer.from(payload));
    this.calls.push(["query", name, Buffer.from(bytes).toString("latin1"), options]);
    const lTime = this.#queryTime;
    const timeoutMs = (options.timeout ?? 3200) * this.timeScale;
    const fields = { Addr: new Uint8Array(4), Flags: 1, ID: 0x7fff_ffff, LTime: lTime, Port: 7946, RelayFactor: 0 };
    const size = encodedBytes({
      ...fields,
      Filters: null,
      SourceNode: this.name,
      Timeout: 1,
      Name: name,
      Payload: bytes,
    });
    const failure =
      this.failures.get("query") ??
      (size > QUERY_LIMIT
        ? nodeError("QUERY_TOO_LARGE", "query-too-long", `query exceeds limit of ${QUERY_LIMIT} bytes`)
        : undefined);
    const call = new FakeQueryCall(lTime, timeoutMs, failure);
    this.queries.push(call);
    if (failure !== undefined) return call;
    for (const node of this.pool) node.#queryTime = lTime + 1;
    const asked = this.members().filter((member) => member.status === "alive" && passes(member, options));
    for (const { name: from } of asked) {
      if (this.silent.has(from)) continue;
      if (options.acks ?? true) call.ack(from);
      const script = this.scripts.get(`${from} ${name}`);
      if (script !== undefined) call.answer(from, Uint8Array.from(Buffer.from(script)));
      const node = this.pool.find((one) => one.name === from);
      if (node === undefined || name.startsWith("_serf_")) continue;
      node.emit("query", incoming(call, this.name, from, { name, payload: bytes, lTime, timeoutMs }));
    }
    if (options.endEarly) call.finish();
    return call;
  }

  ringOf(member: string): string[] | undefined {
    return (this.pool.find((node) => node.name === member) ?? this).ring;
  }

  rtt(a: string, b = this.name): number | undefined {
    const [from, to] = [this.coordinate(a), this.coordinate(b)];
    if (from === undefined || to === undefined) return undefined;
    const straight = Math.hypot(...from.vec.map((component, i) => component - to.vec[i]!));
    return (straight + from.height + to.height) * 1000;
  }
  coordinate(name = this.name): Coordinate | undefined {
    return this.coordinates.get(name);
  }

  setHealthy(): void {}
  close(): Promise<void> {
    return this.record("close");
  }
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Records a call. Rejects if the test has set an error for it. */
  async record(...call: readonly unknown[]): Promise<void> {
    this.calls.push(call);
    const failure = this.failures.get(String(call[0]));
    if (failure !== undefined) throw failure;
  }
}

function passes({ name, tags }: Member, { filterNodes, filterTags }: QueryOptions): boolean {
  if (filterNodes !== undefined && !filterNodes.includes(name)) return false;
  // The pattern may match anywhere in the value. An invalid pattern matches no member.
  return Object.entries(filterTags ?? {}).every(([tag, text]) => Pattern.compile(text)?.test(tags[tag] ?? "") ?? false);
}

function incoming(
  call: FakeQueryCall,
  asker: string,
  self: string,
  query: { readonly name: string; readonly payload: Uint8Array; readonly lTime: number; readonly timeoutMs: number },
): IncomingQuery {
  const { timeoutMs, ...told } = query;
  const deadline = new Date(Date.now() + timeoutMs);
  let answered = false;
  return {
    ...told,
    id: query.lTime,
    from: asker,
    deadline,
    async respond(payload) {
      const bytes = Uint8Array.from(Buffer.from(payload));
      const size = encodedBytes({ Flags: 0, From: self, ID: 0x7fff_ffff, LTime: query.lTime, Payload: bytes });
      const problem = (code: NodeErrorCode, serf: SerfErrorCode, message: string) => nodeError(code, serf, message);
      if (size > RESPONSE_LIMIT) {
        throw problem("RESPONSE_TOO_LARGE", "response-too-long", `response exceeds limit of ${RESPONSE_LIMIT} bytes`);
      }
      if (answered) throw problem("ALREADY_ANSWERED", "response-sent", "response already sent");
      if (Date.now() > deadline.getTime()) throw problem("TOO_LATE", "response-late", "response is past the deadline");
      answered = true;
      call.answer(self, bytes);
    },
  };
}

/** As in a real node: its own message, with Serf's error as the cause. */
function nodeError(code: NodeErrorCode, serf: SerfErrorCode, message: string): NodeError {
  return new NodeError(code, `refused (${code})`, { cause: new SerfError(serf, message) });
}

/** Of a Serf message, its type byte included. */
function encodedBytes(fields: MsgpackInput): number {
  return 1 + new Writer({ dialect: "old" }).value(fields).length;
}
