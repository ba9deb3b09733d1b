/** The agent's side of its servers, for a node of a test pool. Events are passed on one by one, without coalescing. */
import type {
  Health,
  HearsayNode,
  IncomingQuery,
  JoinResult,
  Logger,
  Member,
  MetricsOptions,
  UserEvent,
} from "hearsay";
import { AgentAggregates } from "../../fleet/src/aggregates/agent/agent-aggregates.ts";
import { statGroups } from "../src/agent/stats.ts";
import type { AgentEvent, MemberEventKind } from "../src/agent-event.ts";
import { HealthWatch } from "../src/health/health-watch.ts";
import { RecentConditions } from "../src/health/recent-conditions.ts";
import { LogRingBuffer } from "../src/log/log-ring-buffer.ts";
import type { RpcHost, StatGroups } from "../src/operations/host.ts";
import { type AgentConfig, DEFAULT_CONFIG, operations, parts } from "./composed.ts";
import { AgentPool, type MemberOptions } from "./pool.ts";

const MEMBER_KINDS: readonly MemberEventKind[] = [
  ...(["member-join", "member-leave", "member-failed", "member-update", "member-reap"] as const),
];

export class TestHost implements RpcHost {
  readonly pool: AgentPool;
  readonly node: HearsayNode;
  readonly aggregates: AgentAggregates;
  operations = operations;
  readonly logBuffer = new LogRingBuffer();
  readonly log: Logger;
  readonly logged: string[] = [];
  readonly #followers = new Set<(event: AgentEvent) => void>();
  ended = false;
  /** Joins wait for this promise. */
  gate: Promise<void> = Promise.resolve();

  config: AgentConfig = DEFAULT_CONFIG;
  readonly conditions = new RecentConditions();
  readonly watch: HealthWatch;

  /** @param members the first one is the agent's */
  static async start(...members: readonly MemberOptions[]): Promise<TestHost> {
    return new TestHost(await AgentPool.start(...members));
  }

  constructor(pool: AgentPool) {
    const { node } = pool;
    this.pool = pool;
    this.node = node;
    this.watch = new HealthWatch(node, this.conditions);
    this.aggregates = new AgentAggregates(node);
    const record = (_fields: object, message: string) => void this.logged.push(message);
    this.log = { trace: record, debug: () => {}, info: record, warn: record, error: record };
  }
  readonly #services = new Map<unknown, unknown>();

  service<T>(kind: new (node: never) => T): T {
    if ((kind as unknown) === AgentAggregates) return this.aggregates as T;
    if (!this.#services.has(kind)) this.#services.set(kind, new kind(this.node as never));
    return this.#services.get(kind) as T;
  }
  async join(targets: readonly string[]): Promise<JoinResult> {
    await this.gate;
    return this.node.join(targets);
  }
  forceLeave(name: string, prune: boolean): Promise<void> {
    return this.node.forceLeave(name, { prune });
  }
  leave(): Promise<void> {
    return this.node.leave();
  }
  afterLeave(): void {
    this.ended = true;
  }
  changeTags(set: Readonly<Record<string, string>>, remove: readonly string[]): Promise<void> {
    const kept = Object.entries(this.node.local().tags).filter(([key]) => !remove.includes(key));
    return this.node.setTags({ ...Object.fromEntries(kept), ...set });
  }
  wantMembers(): void {}

  follow(listener: (event: AgentEvent) => void): () => void {
    if (this.#followers.size === 0) for (const listen of this.#listeners) listen("on");
    this.#followers.add(listener);
    return () => {
      this.#followers.delete(listener);
      if (this.#followers.size === 0) for (const listen of this.#listeners) listen("off");
    };
  }
  /** Passes an event to all listeners, such as one about several members. */
  tell(event: AgentEvent): void {
    for (const follower of this.#followers) follower(event);
  }
  readonly #onUser = (event: UserEvent) => this.tell({ kind: "user", event });
  /** The agent compares a deadline with the clock of this machine, not with that of the pool. */
  readonly #onQuery = (query: IncomingQuery) => {
    const deadline = new Date(Date.now() + query.deadline.getTime() - this.pool.world.now());
    this.tell({ kind: "query", query: { ...query, deadline } });
  };
  readonly #listeners: readonly ((how: "on" | "off") => void)[] = [
    (how) => this.node[how]("user-event", this.#onUser),
    (how) => this.node[how]("query", this.#onQuery),
    ...MEMBER_KINDS.map((kind) => {
      const listener = (member: Member) => this.tell({ kind, members: [member] });
      return (how: "on" | "off") => this.node[how](kind, listener);
    }),
  ];
  /** The files of a debug report. */
  files: Readonly<Record<string, string>> = {};
  async debugFiles(): Promise<Readonly<Record<string, string>>> {
    return this.files;
  }
  health(): Health {
    return this.watch.health();
  }
  async metrics({ serfNames }: MetricsOptions): Promise<string> {
    return `# TYPE up gauge\nup{serf="${serfNames}"} 1\n`;
  }
  stats(): StatGroups {
    return statGroups(this.node, parts, { handlers: {}, lostEvents: 0, coordinates: true });
  }
}
