/** A program that uses the functions, options, events and types of members, user events, queries, keys, counters and raw pools. */
import {
  type Aggregate,
  type AggregateOptions,
  type AggregateReading,
  type CallOptions,
  type Coordinate,
  type Counter,
  createMemberlist,
  createNode,
  DEFAULT_PORT,
  type Explanation,
  type HearsayNode,
  type IncomingQuery,
  type JoinResult,
  type JsonValue,
  type KeyResult,
  type Logger,
  type Member,
  type MemberEvent,
  type MemberEventType,
  type Memberlist,
  type MemberlistDelegate,
  type MemberlistEventMap,
  type MemberlistOptions,
  type MemberlistStats,
  type MemberState,
  type MemberStatus,
  type NameVote,
  NodeError,
  type NodeErrorCode,
  type NodeEventMap,
  type NodeOptions,
  type NodeState,
  type NodeStats,
  type PoolKeys,
  type PoolOptions,
  type QueryAnswer,
  type QueryCall,
  type QueryOptions,
  type QueryRecord,
  type RawMember,
  type RawMemberEvent,
  type RawMemberEventType,
  type SerfNode,
  type SetOptions,
  type SharedChange,
  type SharedEntry,
  type SharedState,
  type StateApi,
  type StateChange,
  type StateEntry,
  type StateNodeOptions,
  type StateValue,
  type UserEvent,
  type WallEvidence,
  type Watched,
  type WatchOptions,
} from "hearsay";

const KEY = "HvY8ubRZMgafUOWvrOadwOckVa1wN3QWAo46FVKbVN8=";
const OTHER_KEY = "T9jncgl9mbLus+baTTa7q7nPSUrXwbDi2dhbtqir37s=";

/** Results of the program, for the caller to compare. */
export interface Findings {
  readonly members: readonly string[];
  readonly events: readonly string[];
  readonly answers: readonly string[];
  readonly changes: readonly string[];
  readonly codes: readonly string[];
  readonly raw: readonly string[];
}

/** @param folder for the files of the nodes */
export async function program(folder: string, isolate: boolean): Promise<Findings> {
  const lines: string[] = [];
  const line = (fields: object, message: string): void => void lines.push(`${Object.keys(fields).length} ${message}`);
  const logger: Logger = { trace: line, debug: line, info: line, warn: line, error: line };
  const stop = new AbortController();
  const call: CallOptions = { signal: stop.signal };
  const pool: PoolOptions = {
    bind: "127.0.0.1:0",
    seeds: [],
    lazySeeds: false,
    profile: "local",
    config: { probeIntervalMs: 200, probeTimeoutMs: 80, gossipIntervalMs: 500 },
    verifyIncoming: true,
    verifyOutgoing: true,
    label: "program",
    compression: true,
    logger,
    signal: stop.signal,
  };
  const state: StateNodeOptions = {
    state: { maxValueBytes: 10_000 },
    stateFile: `${folder}/state`,
    stateSaveIntervalMs: 60_000,
    detector: "swim",
    phi: { suspectPhi: 8 },
  };
  const options: NodeOptions = {
    ...pool,
    ...state,
    name: "a",
    keys: [KEY, Buffer.from(OTHER_KEY, "base64")],
    tags: { role: "web" },
    isolate,
    protocol: 5,
    broadcastTimeoutMs: 10_000,
    tombstoneTimeoutMs: 86_400_000,
    snapshotPath: `${folder}/snapshot`,
    rejoinAfterLeave: false,
    userEventSizeLimit: 512,
    querySizeLimit: 1024,
    queryResponseSizeLimit: 1024,
    coordinates: true,
  };
  const a: HearsayNode = await createNode(options);
  const b = await createNode({ ...pool, name: "b", keys: [KEY, OTHER_KEY], advertise: "127.0.0.1", isolate });

  const events: string[] = [];
  const follow = <K extends keyof NodeEventMap>(event: K, tell: (...args: NodeEventMap[K]) => string): void => {
    a.on(event, (...args) => void events.push(`${event} ${tell(...args)}`));
  };
  const types: readonly MemberEventType[] = ["member-join", "member-leave", "member-failed", "member-update"];
  for (const type of types) follow(type, (member: Member) => member.name);
  for (const type of ["member-reap", "member-suspect", "member-refuted"] as const) follow(type, ({ name }) => name);
  follow("user-event", ({ name, payload, lTime, coalesce }: UserEvent) =>
    // An event that comes with a state exchange has lost its `coalesce`.
    [name, text(payload), lTime > 0, typeof coalesce].join(),
  );
  a.on("conflict", ({ name, own, held, claimed }) => console.log(name, own, held, claimed));
  a.on("isolated", () => {}).on("reconnected", () => {});
  a.on("merge-refused", ({ peer, reason }) => console.log(peer, reason));
  a.on("dropped", ({ reason, peer, count }) => console.log(reason, peer, count));
  a.on("name-vote", ({ responses, matching, keep }: NameVote) => console.log(responses, matching, keep));
  a.on("error", (error: Error) => console.error(error));
  const listener = (member: Member): void => console.log(member);
  a.on("member-join", listener).off("member-join", listener);
  const reading = readEvents(a.events(call));

  const joined: JoinResult = await b.join([`127.0.0.1:${a.port}`], { ...call, replay: false });
  if (joined.contacted !== 1) throw new Error(joined.failures.map(({ address, error }) => address + error).join());
  await until(() => a.members().length === 2 && b.members().length === 2);

  // Members
  const status: MemberStatus | undefined = a.member("b")?.status;
  const { tags, reservedTags, capabilities, state: detected, incarnation, since }: Member = a.local();
  const explanation: Explanation | undefined = b.why("a");
  const evidence: readonly WallEvidence[] = explanation?.evidence ?? [];
  const stats: NodeStats = a.stats();
  const members = [
    ...a.members().map((member) => `${member.name} ${member.status}`),
    `${status} ${tags.role} ${detected} ${incarnation > 0} ${since instanceof Date} ${typeof reservedTags.hs}`,
    `${capabilities.includes("s")} ${typeof explanation?.summary} ${evidence.every(({ time }) => time instanceof Date)}`,
    `${stats.members} ${stats.encrypted} ${typeof stats.drops} ${a.address} ${a.name}`,
  ];
  const changed = once(a, "member-update");
  await b.setTags({ role: "db" }, call);
  await changed;
  await a.forceLeave("a stranger", { prune: true, ...call });
  b.setHealthy(true);

  // Events and queries
  const heard = once(a, "user-event");
  await b.userEvent("deploy", "v2", { coalesce: true, ...call });
  await heard;
  await b.userEvent("bytes", new TextEncoder().encode("v3"));
  b.on("query", (query: IncomingQuery) => {
    if (query.name === "load" && query.deadline > new Date())
      void query.respond(`${query.from}: ${text(query.payload)}`);
  });
  const asking: QueryOptions = {
    filterNodes: ["b"],
    uncheckedPatterns: false,
    acks: true,
    relayFactor: 0,
    timeout: 5000,
    endEarly: true,
    ...call,
  };
  const query: QueryCall = a.query("load", "now", asking);
  const { lTime, id, deadline } = await query.started;
  const answers: string[] = [`${lTime >= 0} ${id >= 0} ${deadline instanceof Date}`];
  for await (const { from, payload } of query as AsyncIterable<QueryAnswer>) answers.push(`${from} ${text(payload)}`);
  answers.push([...query.acks].join());
  const records: AsyncIterable<QueryRecord> = a
    .query("load", undefined, { filterTags: { role: "^db$" }, timeout: 3000 })
    .records();
  const kinds = new Set<QueryRecord["type"]>();
  for await (const record of records) kinds.add(record.type);
  answers.push([...kinds].sort().join());
  a.query("nobody reads this").close();

  // Keys and distances
  const keys: PoolKeys = a.keys;
  const results: KeyResult[] = [await keys.list(), await keys.use(OTHER_KEY, call), await keys.remove(KEY, call)];
  results.push(await keys.install(Buffer.from(KEY, "base64")));
  answers.push(results.map(({ ok, error, nodes }) => `${ok}${error}${nodes}`).join());
  const place: Coordinate | undefined = a.coordinate();
  answers.push(`${place?.vec.length} ${typeof a.rtt("a", "a")}`);

  // Replicated state
  const changes: string[] = [];
  const own: NodeState = a.state;
  const shared: SharedState = a.shared;
  const lasting: SetOptions = { ttl: 3_600_000, ...call };
  const watching: WatchOptions = { initial: true, ...call };
  const value: StateValue = { cpu: 0.5, jobs: [1, 2] };
  const json: JsonValue = [null, true, { a: "b" }];
  await own.set("load", value, lasting);
  await own.set("raw", new Uint8Array([1, 2]));
  await shared.set("mode", json);
  await shared.set("old", 1);
  for await (const change of own.watch("load", watching)) {
    const { member, key, after, dropped }: Watched<StateChange> = change;
    changes.push(`${member} ${key} ${JSON.stringify(after)} ${dropped}`);
    break;
  }
  for await (const change of shared.watch("mode", watching)) {
    const { writer, before, isLocal }: SharedChange = change;
    changes.push(`${writer} ${before} ${isLocal}`);
    break;
  }
  await until(() => b.state.of("a").get("load") !== undefined && b.shared.count() === 2);
  const seen: MemberState = b.state.of("a");
  const entries: StateEntry[] = seen.entries("l");
  const [mode]: SharedEntry[] = b.shared.entries("m");
  const load = seen.get("load") as { cpu: number } | undefined;
  const after: StateValue | undefined = b.shared.get("mode");
  changes.push(`${load?.cpu} ${entries.length} ${mode?.writer} ${JSON.stringify(after)} ${b.state.members().join()}`);
  changes.push(
    [...seen.scan()].map(({ key }) => key).join(),
    [...b.shared.scan("", "mode")].map(({ key }) => key).join(),
  );
  changes.push(`${await own.delete("load", call)} ${await shared.delete("nothing")} ${own.count()}`);
  const counter: Counter = a.counter("visits");
  await counter.add();
  await counter.add(41, call);
  changes.push(`${counter.name} ${counter.value()} ${counter.contribution() === 42n} ${a.counters().join()}`);
  const every: AggregateOptions = { roundMs: 50, epochRounds: 10, least: 0, greatest: 100, ...call };
  const aggregate: Aggregate = a.aggregate("load", () => 5, every);
  const reading1: AggregateReading | undefined = aggregate.read();
  changes.push(`${reading1?.mean} ${a.aggregates().join()} ${a.phi("a")}`);
  aggregate.close();
  await a.saveState(call);

  // Errors
  const codes: NodeErrorCode[] = [];
  const refused = async (act: () => unknown): Promise<void> => {
    try {
      await act();
    } catch (error) {
      if (error instanceof NodeError) codes.push(error.code);
    }
  };
  await refused(() => createNode({ bind: "nowhere:x" }));
  await refused(() => a.userEvent("x".repeat(2000)));
  await refused(() => a.state.set("", 1));
  await refused(() => b.join([], { signal: AbortSignal.abort() }));

  const serf: SerfNode = b;
  const api: StateApi = b;
  await serf.leave();
  await refused(() => api.shared.set("x", 1));
  await a.close();
  await refused(() => a.leave());
  const streamed = await reading;
  events.push(`streamed ${streamed.map(({ type }) => type).includes("member-join")}`, `${lines.length > 0}`);
  return { members, events, answers, changes, codes, raw: await rawPool(pool) };
}

async function rawPool({ seeds: _, label: __, ...pool }: PoolOptions): Promise<string[]> {
  const messages: string[] = [];
  const delegate: MemberlistDelegate = {
    onMessage: (payload, from) => void messages.push(`${text(payload)} ${typeof from?.port}`),
    localState: (join) => Uint8Array.of(join ? 1 : 0),
    mergeRemoteState: (state, join) => void messages.push(`state ${state.length} ${join}`),
    acceptMerge: (members) => (members.some(({ name }) => name === "enemy") ? "no enemies" : undefined),
  };
  const options: MemberlistOptions = { ...pool, delegate, delegateVersions: [1, 3, 2], meta: Uint8Array.of(7) };
  const a: Memberlist = await createMemberlist({ ...options, name: "a" });
  const types: RawMemberEventType[] = [];
  a.on("member-leave", (...[{ state }]: MemberlistEventMap["member-leave"]) => {
    if (state === "left") types.push("member-leave");
  });
  const reading = readEvents<RawMemberEvent>(a.events());
  const b = await createMemberlist({ ...options, name: "b", seeds: [`127.0.0.1:${a.port}`] });
  await until(() => a.members().length === 2);
  const member: RawMember | undefined = a.member("b");
  const stats: MemberlistStats = a.stats();
  a.send("b", new TextEncoder().encode("hello"), { reliable: true });
  a.broadcast(new TextEncoder().encode("all"));
  await until(() => messages.some((one) => one.startsWith("hello")) && messages.some((one) => one.startsWith("all")));
  await b.setMeta(Uint8Array.of(8), {});
  b.setHealthy(true);
  const about = [`${member?.meta[0]} ${member?.state}`, `${stats.alive} ${stats.dead} ${stats.messageQueue >= 0}`];
  about.push(`${a.local().name} ${a.why("b")?.member?.name} ${DEFAULT_PORT}`);
  await b.leave({});
  await until(() => types.length > 0);
  await a.join([], {});
  await a.close();
  return [...about, (await reading).map(({ type }) => type).join()];
}

const text = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);

const once = (node: HearsayNode, event: "member-update" | "user-event"): Promise<void> =>
  new Promise((resolve) => void node.once(event, () => resolve()));

async function readEvents<T extends MemberEvent | RawMemberEvent>(
  events: AsyncIterable<T & { readonly dropped: number }>,
): Promise<T[]> {
  const seen: T[] = [];
  for await (const event of events) seen.push(event);
  return seen;
}

async function until(isDone: () => boolean): Promise<void> {
  for (const end = Date.now() + 20_000; !isDone(); await new Promise((resolve) => setTimeout(resolve, 10)))
    if (Date.now() > end) throw new Error(`waited in vain for ${isDone}`);
}
